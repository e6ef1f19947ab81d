// The fetch of Node.js has no TLS options and is slow for large responses, so some requests use node:https or node:http.
// The modules are loaded on demand and their types are declared here, because this package also runs in browsers and has
// no dependencies.

/** Paths of PEM files. They are read at the first request. */
export interface TLSOptions {
  /** Replaces the default CAs. */
  caFile?: string | undefined;
  /** A client certificate. */
  certFile?: string | undefined;
  /** Its private key: by default in `certFile`. */
  keyFile?: string | undefined;
}

/** The part of a fetch request that the transport uses. */
export interface Outgoing {
  method: string;
  body: string | Uint8Array<ArrayBuffer> | null;
  headers: Record<string, string>;
  signal: AbortSignal;
}

/** The part of a fetch response that the transport uses. */
export type Reply = Pick<Response, "ok" | "status" | "headers" | "body" | "text" | "arrayBuffer">;

/** Sends a request without following redirects. */
export type Send = (url: string, request: Outgoing) => Promise<Reply>;

interface Incoming {
  statusCode: number;
  headers: Record<string, string>;
  on(event: "data", listener: (chunk: Uint8Array) => void): Incoming;
  on(event: "end" | "error", listener: (error?: Error) => void): Incoming;
}

interface HTTP {
  Agent: new (options: object) => object;
  request(url: string, options: object, respond: (response: Incoming) => void): {
    on(event: "error", listener: (error: Error) => void): void;
    end(body?: string | Uint8Array): void;
  };
}

interface NodeModules {
  "fs/promises": { readFile(path: string): Promise<Uint8Array> };
  tls: { createSecureContext(options: object): object };
  http: HTTP;
  https: HTTP;
}

const maxIdle = 4000; // milliseconds; the client must close an idle connection before the server does

function load<Name extends keyof NodeModules>(name: Name): Promise<NodeModules[Name]> {
  return import(/* webpackIgnore: true */ /* @vite-ignore */ `node:${name}`);
}

export const sendByFetch: Send = (url, request) => fetch(url, { ...request, redirect: "manual" });

/** A Send that applies the options to https addresses. */
export async function sendWithTLS({ caFile, certFile, keyFile = certFile }: TLSOptions): Promise<Send> {
  const [fs, tls, https] = await Promise.all([load("fs/promises"), load("tls"), load("https")]);
  if (keyFile && !certFile) throw new TypeError("keyFile requires certFile");
  const [ca, cert, key] = await Promise.all([caFile, certFile, keyFile].map((path) => path && fs.readFile(path)));
  const secureContext = tls.createSecureContext({ ca, cert, key });
  const agent = new https.Agent({ secureContext, keepAlive: true, timeout: maxIdle });
  return (url, request) => (url.startsWith("https:") ? sendByNode(https, url, request, agent) : sendByFetch(url, request));
}

/**
 * A Send that uses node:http for http addresses, and `otherwise` for the rest. It always uses `otherwise` outside Node.js,
 * and if the application has given fetch another kind of dispatcher, such as a proxy.
 */
export function sendDirectly(otherwise: Send): Send {
  const dispatcher = Reflect.get(globalThis, Symbol.for("undici.globalDispatcher.2")) as object | undefined;
  if (dispatcher?.constructor.name !== "Agent") return otherwise;
  return async (url, request) =>
    url.startsWith("http:") ? sendByNode(await load("http"), url, request) : otherwise(url, request);
}

function sendByNode(http: HTTP, url: string, { body, ...options }: Outgoing, agent?: object): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const fail = (cause: unknown) => reject(new TypeError("request failed", { cause })); // as fetch does
    const sending = http.request(url, { ...options, agent }, (response) => {
      const chunks: Uint8Array[] = [];
      response.on("data", (chunk) => chunks.push(chunk)).on("error", fail);
      response.on("end", () => resolve(reply(response, chunks)));
    });
    sending.on("error", fail);
    sending.end(body ?? undefined);
  });
}

/** Unlike a Response, it copies the body only once. */
async function reply({ statusCode: status, headers }: Incoming, chunks: readonly Uint8Array[]): Promise<Reply> {
  const bytes = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: new Headers(headers),
    body: null,
    text: async () => new TextDecoder().decode(bytes),
    arrayBuffer: async () => bytes.buffer,
  };
}
