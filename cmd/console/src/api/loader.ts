import { WasmillError } from "@wasmill/client";
import { errorMessage, hasStatus, request } from "./request";

/** Leaves some of the browser's six connections to other requests. */
const parallelism = 4;

/** Loads many resources for one page. A failure is recorded as a gap, so that the page can show the rest. */
export class Loader {
  readonly gaps = new Set<string>();

  /** forbidden holds the URLs that were denied. They are not requested again, because the broker logs every denial. */
  constructor(
    private readonly signal: AbortSignal,
    readonly forbidden: Set<string>,
  ) {}

  async get<T>(url: string, what: string): Promise<T | undefined> {
    try {
      if (!this.forbidden.has(url)) return await request<T>(url, { signal: this.signal });
    } catch (error) {
      if (!(error instanceof WasmillError) || error.status === 0 || error.status === 401) throw error;
      if (hasStatus(error, 403)) this.forbidden.add(url);
      else if (!hasStatus(error, 404)) this.gaps.add(`Some ${what} could not be loaded: ${errorMessage(error)}`);
    }
    if (this.forbidden.has(url)) this.gaps.add(`You lack permission to describe some ${what}.`);
    return undefined;
  }

  /** Loads a collection, such as "views". */
  async list<T>(name: string): Promise<T[]> {
    return (await this.get<Record<string, T[]>>(`/v1/${name}`, name))?.[name] ?? [];
  }

  async getAll<T>(urls: string[], what: string): Promise<T[]> {
    const results: (T | undefined)[] = [];
    const pending = urls.entries();
    const work = async () => {
      for (const [n, url] of pending) results[n] = await this.get<T>(url, what);
    };
    await Promise.all(Array.from({ length: parallelism }, work));
    return results.filter((result) => result !== undefined);
  }
}
