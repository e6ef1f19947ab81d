import type { SearchProgress } from "./api.gen.js";
import { decodeFetch, type Page, type Progress } from "./batches.js";
import { errorOf, refusedEarly, WasmillError, type Problem } from "./errors.js";
import { ConsumedRecord, decode, type Fetched } from "./records.js";
import { binaryFetch, postJSON, type Transport } from "./transport.js";

const metadataMaxAge = 2000; // milliseconds
const maxURLPartitions = 100; // a position of more partitions may exceed the limit of a proxy on URLs or headers
const maxFetchPartitions = 1000; // per request; the broker accepts 1,024
const minPartitionBytes = 16 << 10;
const sharedWait = 100; // milliseconds that each of several requests waits for records

/** The response of GET /v1/topics/{topic}/records. */
interface TopicRecords {
  records: Fetched[];
  partitions: (Progress & { search?: SearchProgress })[];
}

interface Partition extends Progress {
  records: Fetched[];
  error?: Problem;
}

export function nextPosition(partitions: readonly Progress[]): string {
  return partitions.map((p) => `${p.partition}:${p.next_offset}`).join(",");
}

/**
 * Makes the requests of a consumer. A backlog is fetched as record batches, which are faster to decode. All other requests
 * use JSON, for which the broker resolves positions and decompresses.
 */
export class TopicReader {
  searched = 0;
  unevaluated = 0;
  openTransaction = false;
  private readonly path: string;
  private id: number | undefined;
  private partitions = 0;
  private refreshAt = 0;
  private last: readonly Progress[] = []; // of the previous page
  private jsonOnly = false; // from an unusable binary response to the next refresh

  constructor(
    private readonly transport: Transport,
    private readonly topic: string,
    private readonly wait: number,
    private readonly maxBytes: number,
    private readonly where: string | undefined,
  ) {
    this.path = `/v1/topics/${encodeURIComponent(topic)}`;
  }

  /** Refreshes stale metadata, and reports whether the name now belongs to another topic. */
  async topicWasRecreated(signal?: AbortSignal): Promise<boolean> {
    if (performance.now() < this.refreshAt) return false;
    const topic = await this.transport.call<{ id: number; partitions: number }>(this.path, {
      signal,
      expect: "partitions",
    });
    const recreated = this.id !== undefined && this.id !== topic.id;
    this.id = topic.id;
    this.partitions = topic.partitions;
    this.refreshAt = performance.now() + metadataMaxAge;
    this.jsonOnly = false;
    return recreated;
  }

  async read(position: string, signal?: AbortSignal): Promise<Page> {
    let page: Page | undefined;
    if (this.hasBacklog(position)) {
      page = await this.transport.retrying(() => this.readBatches(signal), signal);
      this.jsonOnly = !page;
    }
    if (!page) {
      const { partitions, records } = await this.readJSON(position, signal);
      if (this.where !== undefined) this.countSearched(partitions);
      page = { partitions, records: records.map((r) => new ConsumedRecord(this.topic, decode(r))) };
    }
    this.last = page.partitions;
    return page;
  }

  private countSearched(partitions: TopicRecords["partitions"]): void {
    for (const { search } of partitions) {
      if (!search) throw new WasmillError("UNSUPPORTED_VERSION", "the broker has not applied the condition; upgrade the broker");
      this.searched += search.searched;
      this.unevaluated += search.unevaluated;
    }
    this.openTransaction = partitions.some(({ search }) => search?.open_transaction);
  }

  /** Whether the position follows the previous page, which covered all partitions and left records behind. */
  private hasBacklog(position: string): boolean {
    const { last } = this;
    if (this.where !== undefined) return false;
    if (this.jsonOnly || last.length < this.partitions || last.length > maxFetchPartitions) return false;
    return last.some((p) => p.next_offset < p.high_watermark) && position === nextPosition(last);
  }

  /** The page after the previous one, or undefined if the request must be repeated as JSON. */
  private async readBatches(signal?: AbortSignal): Promise<Page | undefined> {
    const offsets = new Map(this.last.map((p) => [p.partition, p.next_offset]));
    const call = postJSON({ partitions: this.wanted(offsets) }, binaryFetch);
    const headers = { ...call.headers, Accept: binaryFetch };
    try {
      const { body } = await this.transport.once<ArrayBuffer>("/v1/fetch", { ...call, headers, signal });
      const page = decodeFetch(body, this.topic, offsets);
      return page && nextPosition(page.partitions) !== nextPosition(this.last) ? page : undefined;
    } catch (e) {
      if (!(e instanceof WasmillError) || refusedEarly(e)) throw e;
      return undefined;
    }
  }

  private wanted(offsets: ReadonlyMap<number, number | string | undefined>): object[] {
    const size = Math.max(Math.floor(this.maxBytes / offsets.size), Math.min(this.maxBytes, minPartitionBytes));
    return [...offsets].map(([partition, offset]) => ({ topic: this.topic, partition, offset, max_bytes: size }));
  }

  private readJSON(position: string, signal?: AbortSignal): Promise<TopicRecords> {
    if (Math.max(this.partitions, position.split(",").length) > maxURLPartitions) {
      return this.readPartitions(position, signal);
    }
    const query = { offset: position, text: "true", wait: String(this.wait), max_bytes: String(this.maxBytes) };
    if (this.where !== undefined) Object.assign(query, { where: this.where });
    return this.transport.call(this.path + "/records", { query, wait: this.wait, signal, expect: "next" });
  }

  /** Sends the position in request bodies. A partition that it does not name is read from the beginning. */
  private async readPartitions(position: string, signal?: AbortSignal): Promise<TopicRecords> {
    const pairs = /^\d+:-?\d+(,\d+:-?\d+)*$/.test(position) ? position.split(",").map((pair) => pair.split(":")) : [];
    const offsets = new Map<number, string | undefined>();
    for (let p = 0; p < this.partitions; p++) offsets.set(p, pairs.length > 0 ? "earliest" : position);
    for (const [partition, offset] of pairs) if (offset !== "-1") offsets.set(Number(partition), offset);
    const wanted = this.wanted(offsets);
    const wait = wanted.length <= maxFetchPartitions ? this.wait : Math.min(this.wait, sharedWait);
    const partitions: Partition[] = [];
    while (wanted.length > 0) partitions.push(...(await this.fetch(wanted.splice(0, maxFetchPartitions), wait, signal)));
    return { records: partitions.flatMap((p) => p.records), partitions };
  }

  private fetch(partitions: object[], wait: number, signal?: AbortSignal): Promise<Partition[]> {
    const call = { ...postJSON({ partitions, wait_ms: wait, text: true, where: this.where }, "partitions"), wait, signal };
    return this.transport.retrying(async () => {
      const { body } = await this.transport.once<{ partitions: Partition[] }>("/v1/fetch", call);
      for (const p of body.partitions) if (p.error) throw errorOf({ partition: p.partition, ...p.error });
      return body.partitions;
    }, signal);
  }
}
