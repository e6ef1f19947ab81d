import { ConsumedRecord, type Fetched } from "./records.js";
import type { Call, Transport } from "./transport.js";

/** The settings of a work queue. */
export interface QueueOptions {
  /** Where a new queue begins: "earliest", which is the default, "latest", or a time in RFC 3339 form. */
  start?: string;
  /** How long a consumer has for a record, in milliseconds: 30,000 by default. */
  lease?: number;
  /** Failed deliveries after which a record is dead: by default 5 with a dead-letter topic, and no limit without one. */
  maxDeliveries?: number;
  /** Gets the dead records; without one they are discarded. */
  deadLetterTopic?: string;
  /** Bounds the records that are delivered and not finished: 10,000 by default. */
  maxPending?: number;
}

/** How records are taken from a work queue. */
export interface ReceiveOptions {
  /** 1 by default, 1,000 at most. */
  maxRecords?: number;
  /** How long a request waits for the first record, in milliseconds: 10,000 by default. */
  wait?: number;
  /** In milliseconds: by default the queue's. */
  lease?: number;
  /** Ends the wait, which throws the signal's reason. */
  signal?: AbortSignal;
}

/** What the broker knows of a work queue. */
export interface QueueInfo {
  queue: string;
  topic: string;
  lease_ms: number;
  max_deliveries?: number;
  dead_letter_topic?: string;
  max_pending: number;
  backlog: { total: number; available: number; leased: number; delayed: number; dead: number };
}

type Received = Fetched & { deliveries: number; receipt: string };

/** A record that is leased to its receiver. */
export class Delivery extends ConsumedRecord {
  /** 1 the first time. */
  readonly deliveries: number;
  readonly receipt: string;

  constructor(topic: string, r: Received) {
    super(topic, r);
    this.deliveries = r.deliveries;
    this.receipt = r.receipt;
  }
}

type Deliveries = Delivery | readonly Delivery[];

/**
 * A work queue (docs/consuming.md): each record is leased to one consumer, and delivered again unless that one acknowledges it.
 * `ack`, `nack`, `reject` and `extend` throw INVALID_RECORD_STATE when records are no longer this consumer's; `fields.receipts` lists
 * them, the others are settled.
 */
export class Queue {
  constructor(private readonly transport: Transport, readonly name: string) {}

  /** Makes the queue over a topic or view, or replaces its settings. */
  set(topic: string, o: QueueOptions = {}): Promise<QueueInfo> {
    return this.call("", { method: "PUT" }, {
      topic,
      start: o.start,
      lease_ms: o.lease,
      max_deliveries: o.maxDeliveries,
      dead_letter_topic: o.deadLetterTopic,
      max_pending: o.maxPending,
    });
  }

  /** The settings and the backlog. */
  describe(): Promise<QueueInfo> {
    return this.call("", {});
  }

  /** Deletes the queue. Its topic keeps the records. */
  delete(): Promise<void> {
    return this.call("", { method: "DELETE" });
  }

  /** Leases records; none if none has come in time. */
  async receive({ maxRecords, wait = 10_000, lease, signal }: ReceiveOptions = {}): Promise<Delivery[]> {
    const body = { max_records: maxRecords, wait_ms: wait, lease_ms: lease, text: true };
    const got = await this.call<{ topic: string; records: Received[] }>("/receive", { method: "POST", wait, signal }, body);
    return got.records.map((r) => new Delivery(got.topic, r));
  }

  /** Receives without end: `for await (const job of queue.records())`. */
  async *records(options: ReceiveOptions = {}): AsyncGenerator<Delivery, void, void> {
    for (;;) yield* await this.receive(options);
  }

  /** Finishes records: they are never delivered again. */
  ack(records: Deliveries): Promise<void> {
    return this.settle("/ack", records);
  }

  /** Gives records back, to be delivered again after `delay` milliseconds. After their last delivery they are dead instead. */
  nack(records: Deliveries, { delay = 0 } = {}): Promise<void> {
    return this.settle("/nack", records, { delay_ms: delay });
  }

  /** Sends records to the dead-letter topic at once, or discards them if there is none. */
  reject(records: Deliveries): Promise<void> {
    return this.settle("/reject", records);
  }

  /** Has the leases last for `lease` milliseconds from now: by default the queue's setting. */
  extend(records: Deliveries, { lease = 0 } = {}): Promise<void> {
    return this.settle("/extend", records, { lease_ms: lease });
  }

  private settle(path: string, records: Deliveries, more = {}): Promise<void> {
    return this.call(path, { method: "POST" }, { receipts: [records].flat().map((r) => r.receipt), ...more });
  }

  private call<T>(path: string, call: Call, body?: object): Promise<T> {
    const json = body && { body: JSON.stringify(body), headers: { "Content-Type": "application/json" } };
    return this.transport.call(`/v1/queues/${encodeURIComponent(this.name)}${path}`, { ...call, ...json });
  }
}
