// The fetch of Node.js has no TLS options, so requests that need them use node:https. The module is loaded on demand
// and its types are declared here, because this package also runs in browsers and has no dependencies.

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
  body: string | null;
  headers: Record<string, string>;
  signal: AbortSignal;
}

/** Sends a request without following redirects. */
export type Send = (url: string, request: Outgoing) => Promise<Response>;

interface Incoming extends AsyncIterable<Uint8Array<ArrayBuffer>> {
  statusCode: number;
  headers: Record<string, string>;
}

interface NodeModules {
  "fs/promises": { readFile(path: string): Promise<Uint8Array> };
  tls: { createSecureContext(options: object): object };
  https: {
    Agent: new (options: object) => object;
    request(url: string, options: object, respond: (response: Incoming) => void): {
      on(event: "error", listener: (error: Error) => void): void;
      end(body?: string): void;
    };
  };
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
  return async (url, request) => {
    if (!url.startsWith("https:")) return sendByFetch(url, request);
    const { body, ...options } = request;
    try {
      const response = await new Promise<Incoming>((resolve, reject) => {
        const sending = https.request(url, { ...options, agent }, resolve);
        sending.on("error", reject);
        sending.end(body ?? undefined);
      });
      const chunks = [];
      for await (const chunk of response) chunks.push(chunk);
      const { statusCode: status, headers } = response;
      return new Response(chunks.length > 0 ? new Blob(chunks) : null, { status, headers });
    } catch (cause) {
      throw new TypeError("request failed", { cause }); // as fetch does
    }
  };
}
