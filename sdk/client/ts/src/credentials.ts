import { WasmillError } from "./errors.js";
import type { TLSOptions } from "./tls.js";

/** How a client authenticates. Set either a token, or a user name and a password. */
export interface CredentialOptions {
  /**
   * A Wasmill or OIDC bearer token, or a function that returns one. The function is called before the first request,
   * and again after a 401 response.
   */
  token?: string | (() => string | Promise<string>) | undefined;
  /** With `password`: Basic authentication, which requires https or a loopback address. */
  username?: string | undefined;
  password?: string | undefined;
  /** CAs and a client certificate, in Node.js. Browsers use their own. */
  tls?: TLSOptions | undefined;
}

const shortestRedacted = 8; // a shorter credential could match the field names of a response

/** A value of the Authorization header. The field is private, so that console.log does not show it. */
export class Authorization {
  readonly #secret: string;

  constructor(private readonly scheme: string, secret: string) {
    this.#secret = secret;
  }

  value(): string {
    return `${this.scheme} ${this.#secret}`;
  }

  /** Removes the credential from an error response. Some proxies quote the request's headers. */
  redact(text: string): string {
    return this.#secret.length < shortestRedacted ? text : text.replaceAll(this.#secret, "[redacted]");
  }
}

/** Supplies the Authorization header. */
export class Credentials {
  /** Whether requests identify the caller. */
  readonly configured: boolean;
  readonly #source: (() => string | Promise<string>) | undefined;
  #header: Authorization | undefined;
  #calling: Promise<Authorization> | undefined;

  constructor(servers: readonly string[], { token, username, password, tls }: CredentialOptions) {
    if (username !== undefined || password !== undefined) {
      if (token !== undefined) throw new TypeError("set either a token, or a user name and a password");
      this.#header = basic(username, password, servers);
    } else if (typeof token === "function") {
      this.#source = token;
    } else if (token !== undefined) {
      this.#header = bearer(token);
    }
    this.configured = Boolean(this.#header ?? this.#source ?? tls?.certFile);
  }

  /**
   * The header, if any. The token source is called if there is no token yet, or if the current one is `refused`.
   * Requests that were refused with the same token share one call, which may take `limit` milliseconds.
   */
  async get(limit: number, signal?: AbortSignal, refused?: Authorization): Promise<Authorization | undefined> {
    if (!this.#source || (this.#header && this.#header !== refused)) return this.#header;
    signal?.throwIfAborted();
    this.#calling ??= call(this.#source, limit)
      .then((header) => (this.#header = header))
      .finally(() => (this.#calling = undefined));
    return unlessAborted(this.#calling, signal);
  }
}

async function call(source: () => string | Promise<string>, limit: number): Promise<Authorization> {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(new Error("timed out")), limit);
  try {
    return bearer(await unlessAborted(Promise.resolve(source()), late.signal));
  } catch (cause) {
    throw Object.assign(new WasmillError("TOKEN_UNAVAILABLE", `cannot get a token: ${String(cause)}`), { cause });
  } finally {
    clearTimeout(timer);
  }
}

function unlessAborted<T>(work: Promise<T>, signal?: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = () => reject(signal?.reason);
    signal?.addEventListener("abort", stop, { once: true });
    work.then(resolve, reject).finally(() => signal?.removeEventListener("abort", stop));
  });
}

function bearer(token: unknown): Authorization {
  if (typeof token !== "string" || !/^[!-~]+$/.test(token.trim())) {
    throw new TypeError("a token must be one word of printable ASCII characters");
  }
  return new Authorization("Bearer", token.trim());
}

function basic(username: string | undefined, password: string | undefined, servers: readonly string[]): Authorization {
  if (!username || !password || username.includes(":")) {
    throw new TypeError("set both a user name, without a colon, and a password");
  }
  for (const server of servers) {
    const { protocol, hostname } = new URL(server);
    if (protocol !== "https:" && !/^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)) {
      throw new TypeError(`a password is not sent unencrypted to ${server}; use an https address`);
    }
  }
  return new Authorization("Basic", new TextEncoder().encode(`${username}:${password}`).toBase64());
}
