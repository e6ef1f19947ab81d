import { type Authorization, type CredentialOptions, Credentials } from "./credentials.js";
import { errorOf, refusedEarly, WasmillError, type Problem } from "./errors.js";
import { type Outgoing, type Reply, type Send, sendByFetch, sendDirectly, sendWithTLS, type TLSOptions } from "./tls.js";
import { Watchdog } from "./watchdog.js";

export const firstPause = 50; // milliseconds between two attempts, at most
export const lastPause = 2000;
const hungAfter = 500; // milliseconds that a response must be overdue for an aborted call to count against its server
const maxRedirects = 10;
const connectErrors = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"];
const certificateErrors = /CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE|UNKNOWN_CA/;

/** As `expect`: the call has no response body. */
export const noContent = "204";

/** As `expect`: the body has this media type and is returned as an ArrayBuffer. */
export const binaryFetch = "application/vnd.wasmill.fetch";

/** What a call sends. */
export interface Call {
  method?: string;
  query?: Record<string, string>;
  body?: string | Uint8Array<ArrayBuffer>;
  headers?: Record<string, string>;
  /** How long the broker may take in addition to the timeout, in milliseconds. */
  wait?: number;
  signal?: AbortSignal | undefined;
  /** A field that the response must have, noContent or binaryFetch. It tells a result from the page of a proxy. */
  expect?: string;
  /** false: the call is retried only if the broker did not execute it. */
  repeatable?: boolean;
}

export function postJSON(body: object, expect: string): Call {
  return { method: "POST", body: JSON.stringify(body), headers: { "Content-Type": "application/json" }, expect };
}

/** Parses a comma-separated list. An address without a scheme means http, unless another address is https. */
export function baseURLs(list: string): string[] {
  const servers = list.split(",").map((s) => s.trim()).filter(Boolean);
  const scheme = servers.some((s) => /^https:\/\//i.test(s)) ? "https://" : "http://";
  const urls = servers.map((s) => (s.includes("://") ? s : scheme + s));
  if (urls.some((url) => /:\/\/[^/]*@/.test(url))) {
    throw new TypeError("a server address must not contain credentials; set username and password instead");
  }
  if (urls.length === 0 || !urls.every((url) => /^https?:\/\/[^?#]+$/i.test(url))) {
    throw new TypeError(`invalid server address "${list}": use http[s]://HOST:PORT[/PREFIX]`);
  }
  return urls.map((url) => new URL(url).href.replace(/\/+$/, ""));
}

/** Calls one of several brokers: the one that answered last, or the next when that cannot be reached. */
export class Transport {
  private current = 0;
  private readonly credentials: Credentials;
  private readonly tls: TLSOptions | undefined;
  private sender: Promise<Send> | undefined;
  private readonly tlsRefused = new Set<number>(); // servers whose last request failed because of a certificate
  private readonly watchdogs: readonly Watchdog[]; // none if there is no other address to go to

  constructor(
    private readonly servers: readonly string[],
    private readonly timeout: number,
    readonly retryFor: number,
    options: CredentialOptions,
  ) {
    this.credentials = new Credentials(servers, options);
    this.tls = options.tls;
    this.watchdogs = servers.length > 1 ? servers.map((url, n) => new Watchdog(url, () => this.leave(n))) : [];
  }

  /** Retries for `retryFor` milliseconds, and beyond that until every address has been tried once. */
  async retrying<T>(attempt: () => Promise<T>, signal?: AbortSignal, repeatable = true): Promise<T> {
    const until = performance.now() + this.retryFor;
    let untried = this.retryFor > 0 ? this.servers.length : 0;
    let refusal: WasmillError | undefined; // the latest error response
    for (let pause = firstPause; ; pause = Math.min(2 * pause, lastPause)) {
      try {
        return await attempt();
      } catch (e) {
        if (!(e instanceof WasmillError)) throw e;
        if (e.code !== "UNREACHABLE") refusal = e;
        else if (refusal) e.message += `, after the server had responded with ${refusal.message}`;
        if (!(e.retriable && (repeatable || refusedEarly(e)))) throw e;
        const longest = e.code === "THROTTLING_QUOTA_EXCEEDED" ? Infinity : this.retryFor / 2;
        const advised = Math.min(Number(e.fields["retry_after_ms"] ?? 0), longest);
        const rest = Math.max(pause * (0.5 + Math.random() / 2), advised);
        if (--untried <= 0 && performance.now() + rest > until) throw e;
        await sleep(rest, signal);
      }
    }
  }

  /** The body of once, which is retried. */
  async call<T>(path: string, call: Call = {}): Promise<T> {
    return (await this.retrying(() => this.once<T>(path, call), call.signal, call.repeatable)).body;
  }

  /** One attempt, and a second one if a 401 response leads to a new token. */
  async once<T>(path: string, call: Call): Promise<{ body: T; headers: Headers }> {
    const auth = await this.credentials.get(this.timeout, call.signal);
    try {
      return await this.send(path, call, auth);
    } catch (e) {
      if (!(e instanceof WasmillError && e.status === 401 && auth)) throw e;
      const renewed = await this.credentials.get(this.timeout, call.signal, auth);
      if (renewed?.value() === auth.value()) throw e;
      return this.send(path, call, renewed);
    }
  }

  private async send<T>(path: string, call: Call, auth?: Authorization): Promise<{ body: T; headers: Headers }> {
    const send = await this.loadTLS();
    const { method = "GET", query, body, headers, wait = 0, signal, expect } = call;
    const [server, start] = [this.current, performance.now()];
    const url = this.servers[server] + path + (query ? "?" + new URLSearchParams(query) : "");
    const limit = AbortSignal.timeout(this.timeout + wait);
    const watch = this.watchdogs[server]?.watch(send);
    const others = [signal, watch?.signal].filter((s) => s !== undefined);
    let responded = false;
    try {
      const response = await this.follow(expect === binaryFetch ? sendDirectly(send) : send, url, {
        method,
        body: body ?? null,
        headers: { ...headers, ...(auth && { Authorization: auth.value() }) },
        signal: others.length > 0 ? AbortSignal.any([...others, limit]) : limit,
      });
      this.tlsRefused.delete(server);
      responded = true;
      const binary = response.status === 200 && expect === binaryFetch && response.headers.get("Content-Type") === expect;
      const result = binary ? await response.arrayBuffer() : parse(response, await response.text(), expect, auth);
      return { body: result as T, headers: response.headers };
    } catch (e) {
      if (e instanceof WasmillError) {
        if (e.retriable && (e.status >= 500 || e.status < 300)) this.leave(server);
        throw e;
      }
      if (!signal?.aborted || performance.now() - start > wait + hungAfter) this.leave(server);
      signal?.throwIfAborted();
      const { cause } = e as { cause?: { code?: string } };
      const frozen = watch?.signal.aborted ? "the broker has stopped responding, also to /readyz" : undefined;
      const reason = frozen ?? (limit.aborted ? "timed out" : String(cause ?? e));
      const refused = certificateErrors.test(cause?.code ?? "");
      this.tlsRefused[refused ? "add" : "delete"](server);
      const unsent = refused || connectErrors.includes(cause?.code ?? "");
      const retriable = this.tlsRefused.size < this.servers.length;
      throw new WasmillError("UNREACHABLE", `${method} ${url}: ${reason}`, 0, retriable, { unsent });
    } finally {
      watch?.stop(responded);
    }
  }

  private async loadTLS(): Promise<Send> {
    if (!this.tls) return sendByFetch;
    try {
      return await (this.sender ??= sendWithTLS(this.tls));
    } catch (cause) {
      this.sender = undefined;
      throw new WasmillError("INVALID_TLS_OPTIONS", `cannot load the TLS files: ${String(cause)}`);
    }
  }

  /**
   * Follows a redirect unless it would turn a write into a GET, lead from https to http, or take credentials to an
   * origin that is not configured. Browsers hide the status and the target, so no redirect is followed there.
   */
  private async follow(send: Send, url: string, request: Outgoing, redirects = maxRedirects): Promise<Reply> {
    const response = await send(url, request);
    const location = response.headers.get("Location");
    const keepsMethod = (request.method === "GET" ? [301, 302, 303, 307, 308] : [307, 308]).includes(response.status);
    if (!keepsMethod || location === null || redirects === 0) return response;
    const target = new URL(location, url);
    if (target.protocol !== "https:" && target.protocol !== new URL(url).protocol) return response;
    if (this.credentials.configured && !this.servers.some((s) => new URL(s).origin === target.origin)) return response;
    await response.body?.cancel();
    return this.follow(send, target.href, request, redirects - 1);
  }

  /** Moves to the next address, unless a concurrent call has already done so. */
  private leave(server: number): void {
    if (this.current === server) this.current = (server + 1) % this.servers.length;
  }
}

/** The JSON of a broker's successful response. Throws a WasmillError for anything else. */
function parse({ ok, status, headers }: Reply, text: string, expect?: string, auth?: Authorization): unknown {
  if (auth && !ok) text = auth.redact(text);
  if (status === 204 && (!expect || expect === noContent)) return undefined;
  const body = parseObject(text);
  if (body && ok && expect !== noContent && (!expect || expect in body)) return body;
  const delay = 1000 * (Number(headers.get("Retry-After")) || 0);
  if (body && status >= 400 && "name" in body && "retriable" in body) {
    throw errorOf({ status, ...(status === 429 && { retry_after_ms: delay }), ...body });
  }
  let detail = text.slice(0, 160).replace(/\s+/g, " ").trim() || "empty body";
  if (ok) throw new WasmillError("INVALID_RESPONSE", `not a broker's response: ${detail}`, status, true);
  if (status < 400) {
    const target = headers.get("Location") ?? "another address";
    detail = `redirect to ${auth?.redact(target) ?? target} not followed; configure the final address`;
  }
  const retriable = status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 505);
  throw new WasmillError(`HTTP_${status}`, detail, status, retriable, { retry_after_ms: delay });
}

function parseObject(text: string): Problem | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? (value as Problem | null) : null;
  } catch {
    return null;
  }
}

/** Unlike crypto.randomUUID, this also works on pages that are served over http. */
export function randomID(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join("");
}

/** Waits for so many milliseconds, or throws the signal's reason. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = () => {
      clearTimeout(timer);
      reject(signal?.reason);
    };
    const timer = setTimeout(() => {
      signal?.removeEventListener("abort", stop);
      resolve();
    }, ms);
    if (signal?.aborted) stop();
    signal?.addEventListener("abort", stop, { once: true });
  });
}
