import { errorOf, WasmillError, type Problem } from "./errors.js";

const firstPause = 50; // milliseconds between two attempts, at most
const lastPause = 2000;

/** What a call sends. */
export interface Call {
  method?: string;
  query?: Record<string, string>;
  body?: string;
  headers?: Record<string, string>;
  /** How long the broker may take in addition to the timeout, in milliseconds. */
  wait?: number;
  signal?: AbortSignal | undefined;
}

/** Calls one of several brokers: the one that answered last, or the next when that cannot be reached. */
export class Transport {
  private current = 0;

  constructor(
    private readonly servers: readonly string[],
    private readonly timeout: number,
    private readonly retryFor: number,
  ) {}

  /** What the first attempt returns that does not fail with a retriable error. */
  async retrying<T>(attempt: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const until = Date.now() + this.retryFor;
    for (let pause = firstPause; ; pause = Math.min(2 * pause, lastPause)) {
      try {
        return await attempt();
      } catch (e) {
        const advised = e instanceof WasmillError ? Number(e.fields["retry_after_ms"] ?? 0) : 0;
        const rest = Math.max(pause * (0.5 + Math.random() / 2), advised);
        if (!(e instanceof WasmillError && e.retriable) || Date.now() + rest > until) throw e;
        await sleep(rest, signal);
      }
    }
  }

  /** once, and again while that fails with a retriable error. */
  call<T>(path: string, call: Call = {}): Promise<T> {
    return this.retrying(() => this.once<T>(path, call), call.signal);
  }

  /** The answer's JSON. */
  async once<T>(path: string, { method = "GET", query, body, headers, wait = 0, signal }: Call): Promise<T> {
    const url = this.servers[this.current] + path + (query ? "?" + new URLSearchParams(query) : "");
    const limit = AbortSignal.timeout(this.timeout + wait);
    let response: Response;
    let text: string;
    try {
      response = await fetch(url, {
        method,
        body: body ?? null,
        headers: headers ?? {},
        signal: signal ? AbortSignal.any([signal, limit]) : limit,
      });
      text = await response.text();
    } catch (e) {
      signal?.throwIfAborted();
      this.current = (this.current + 1) % this.servers.length;
      const reason = limit.aborted ? "no answer in time" : String((e as Error).cause ?? e);
      throw new WasmillError("UNREACHABLE", `${method} ${url}: ${reason}`, 0, true);
    }
    const answer: unknown = text ? JSON.parse(text) : undefined;
    if (!response.ok) throw errorOf({ status: response.status, ...(answer as Problem) });
    return answer as T;
  }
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
