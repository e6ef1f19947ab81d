import { PartlyFailed } from "./errors.js";
import { produceBatch, type Outcome } from "./produce.js";
import { encodeBuffered, type Place, type RecordOptions, type Value } from "./records.js";
import type { Transport } from "./transport.js";

const maxRecords = 10_000; // of a request

/** How a producer gathers records. */
export interface ProducerOptions {
  /** How long a record may wait for others to be sent with, in milliseconds: 5 by default. */
  linger?: number;
  /** How many characters a request has at most: 1 Mi by default. A record may have more. */
  batchSize?: number;
  /** How many may wait to be written before `room` waits: 32 Mi by default. */
  bufferSize?: number;
}

interface Waiting {
  line: string;
  settle: (outcome: Outcome) => void;
}

/**
 * Gathers records into requests, which it sends one after the other: records of a partition keep their order. A request is
 * repeated until it is answered, and its records are written once. Made by Client.producer.
 */
export class Producer {
  private waiting: Waiting[] = [];
  private size = 0; // of what waits, and of what is being sent
  private sending: Promise<void> | undefined;
  private due = () => {}; // ends the linger
  private flushing = false; // no linger until everything is sent
  private failures: { count: number; first?: Error } = { count: 0 }; // since the last flush
  private wakeRoom: (() => void)[] = [];
  private readonly linger: number;
  private readonly batchSize: number;
  private readonly bufferSize: number;

  constructor(
    private readonly transport: Transport,
    private readonly topic: string,
    options: ProducerOptions,
  ) {
    this.linger = options.linger ?? 5;
    this.batchSize = options.batchSize ?? 1 << 20;
    this.bufferSize = options.bufferSize ?? 32 << 20;
  }

  /**
   * Hands over a record. The promise is where it is written, null if a transform dropped or routed it. It fails with
   * RecordRejected, or the WasmillError for which the record is not written; who does not look at it learns from flush.
   * Throws a TypeError for data that JSON would lose, such as NaN, undefined or a Map.
   */
  send(value: Value, options?: RecordOptions): Promise<Place | null> {
    const line = encodeBuffered(value, options);
    const written = new Promise<Place | null>((resolve, reject) => {
      const settle = (outcome: Outcome) => {
        if (!(outcome instanceof Error)) return resolve(outcome);
        this.failures.count++;
        this.failures.first ??= outcome;
        reject(outcome);
      };
      this.waiting.push({ line, settle });
    });
    written.catch(() => {}); // flush reports it
    this.size += line.length;
    if (this.isFull()) this.due();
    this.sending ??= this.sendAll();
    return written;
  }

  /** Waits while too much is not written yet. Who sends faster than the broker writes calls it before each record. */
  async room(): Promise<void> {
    while (this.size >= this.bufferSize) await new Promise<void>((resolve) => this.wakeRoom.push(resolve));
  }

  /** Returns when everything that was sent is written. Throws PartlyFailed if some of it is not. */
  async flush(): Promise<void> {
    const failures = this.failures; // shared by concurrent calls, which must all throw
    if (this.sending) {
      this.flushing = true;
      this.due();
      await this.sending;
    }
    if (!failures.first) return;
    if (this.failures === failures) this.failures = { count: 0 };
    throw new PartlyFailed(failures.count, failures.first);
  }

  /** A stream into the topic. Closing it flushes. After a record has failed, the next write fails. */
  writable(): WritableStream<Value> {
    return new WritableStream({
      write: async (value) => {
        await this.room();
        if (this.failures.first) await this.flush();
        void this.send(value);
      },
      close: () => this.flush(),
    });
  }

  private isFull(): boolean {
    return this.size >= this.batchSize || this.waiting.length >= maxRecords;
  }

  private async sendAll(): Promise<void> {
    while (this.waiting.length > 0) {
      if (!this.isFull() && !this.flushing) await this.pause();
      const batch = this.nextBatch();
      const outcomes = await produceBatch(this.transport, this.topic, batch.map((w) => w.line)).catch((e: Error) => e);
      batch.forEach((w, i) => w.settle(outcomes instanceof Error ? (outcomes as Outcome) : (outcomes[i] ?? null)));
      this.size -= batch.reduce((n, w) => n + w.line.length, 0);
      for (const wake of this.wakeRoom.splice(0)) wake();
    }
    this.sending = undefined;
    this.flushing = false;
  }

  /** Waits until the linger is over, or a request is full, or somebody flushes. */
  private pause(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.linger);
      this.due = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  private nextBatch(): Waiting[] {
    let size = 0;
    const end = this.waiting.findIndex((w, n) => (size += w.line.length) > this.batchSize && n > 0);
    return this.waiting.splice(0, Math.min(end < 0 ? this.waiting.length : end, maxRecords));
  }
}
