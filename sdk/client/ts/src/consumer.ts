import { detach, type Page } from "./batches.js";
import { nextPosition, TopicReader } from "./reader.js";
import type { ConsumedRecord } from "./records.js";
import type { Transport } from "./transport.js";

/** Where and how a consumer reads. */
export interface ConsumerOptions {
  /** "earliest", which is the default, "latest", a time in RFC 3339 form, or the position of an earlier consumer. */
  start?: string;
  /** Go on as records come, in place of ending where nothing more is there. */
  follow?: boolean;
  /** How long a request waits for records with follow, in milliseconds: 10,000 by default. */
  wait?: number;
  /** Bytes of record batches that a request reads: 1 MiB by default. At least one batch comes however large. */
  maxBytes?: number;
  /** The broker returns only the records that match this condition of the built-in filter. */
  where?: string;
  /** Ends the consumer: it throws the signal's reason. */
  signal?: AbortSignal;
}

/** Reads all partitions of a topic or view, records of each in their order. Made by Client.consume. */
export class Consumer implements AsyncIterable<ConsumedRecord> {
  private readonly reader: TopicReader;
  private start: string;
  private next = new Map<number, number>(); // by partition: the offset after the last record that was given out

  constructor(
    transport: Transport,
    topic: string,
    private readonly options: ConsumerOptions,
  ) {
    this.start = options.start ?? "earliest";
    const wait = options.follow ? (options.wait ?? 10_000) : 0;
    this.reader = new TopicReader(transport, topic, wait, options.maxBytes ?? 1 << 20, options.where);
  }

  /** Where to go on after the last record that was given out: `start` of a later consumer. */
  get position(): string {
    return [...this.next].map(([partition, offset]) => `${partition}:${offset}`).join(",") || this.start;
  }

  /** With `where`: the records that the broker has searched so far. */
  get searched(): number {
    return this.reader.searched;
  }

  /** With `where`: the records that were left out because the condition could not be evaluated for them. */
  get unevaluated(): number {
    return this.reader.unevaluated;
  }

  /** With `where`: an open transaction hides later records. The search is incomplete; continue at `position`. */
  get openTransaction(): boolean {
    return this.reader.openTransaction;
  }

  /** Goes on at another place. In a loop over the consumer, the next record comes from there. */
  seek(start: string): void {
    this.start = start;
    this.next = new Map();
  }

  /**
   * The records of one fetch; the position moves past all of them. Empty at the end, or with `follow` after `wait`.
   * Keys and values can be views of the whole response.
   */
  async poll(): Promise<ConsumedRecord[]> {
    for (let page; (page = await this.nextPage(this.options.signal)); ) {
      this.advance(page);
      if (page.records.length > 0 || this.options.follow) return page.records;
    }
    return [];
  }

  [Symbol.asyncIterator](): AsyncGenerator<ConsumedRecord, void, void> {
    return this.records(this.options.signal);
  }

  /** The records as a stream. It does not read ahead, which would advance the position. */
  readable(): ReadableStream<ConsumedRecord> {
    const cancelled = new AbortController();
    const { signal } = this.options;
    const records = this.records(signal ? AbortSignal.any([signal, cancelled.signal]) : cancelled.signal);
    return new ReadableStream(
      {
        async pull(controller) {
          const { done, value } = await records.next();
          if (done) controller.close();
          else controller.enqueue(value);
        },
        cancel: () => cancelled.abort(),
      },
      { highWaterMark: 0 },
    );
  }

  private async *records(signal?: AbortSignal): AsyncGenerator<ConsumedRecord, void, void> {
    for (let page; (page = await this.nextPage(signal)); ) {
      const offsets = this.next;
      this.advance(page);
      for (const r of page.records.toReversed()) offsets.set(r.partition, r.offset);
      for (const r of page.records) {
        signal?.throwIfAborted();
        offsets.set(r.partition, r.offset + 1);
        yield detach(r);
        if (this.next !== offsets) break;
      }
      if (this.next === offsets) this.advance(page);
    }
  }

  /** The result of one request, or undefined at the end. */
  private async nextPage(signal?: AbortSignal): Promise<Page | undefined> {
    for (;;) {
      if (await this.reader.topicWasRecreated(signal)) this.seek("earliest");
      const [offsets, before] = [this.next, this.position]; // a seek replaces this.next
      const page = await this.reader.read(before, signal);
      if (this.next === offsets) return this.options.follow || nextPosition(page.partitions) !== before ? page : undefined;
    }
  }

  private advance({ partitions }: Page): void {
    for (const p of partitions) this.next.set(p.partition, p.next_offset);
  }
}
