import { RecordRejected, TransactionAborted, WasmillError } from "./errors.js";
import { Member, type GroupOptions } from "./group.js";
import { failures, type Answer } from "./produce.js";
import { encode, type ConsumedRecord, type RecordOptions, type Value } from "./records.js";
import { postJSON, sleep, type Transport } from "./transport.js";

const requestLength = 1 << 20;
const pause = 200; // milliseconds, before the records of an aborted transaction are fetched again

/** Takes records that readers get together or not at all. They are kept in memory until the commit. */
export interface Transaction {
  send(topic: string, value: Value, options?: RecordOptions): void;
}

type Work = (tx: Transaction) => void | Promise<void>;

/** Makes transactions, one at a time (docs/producing.md). Made by Client.transactionalProducer. */
export class TransactionalProducer {
  private current = { transaction: "" };
  private used = false; // the current transaction has been begun, and the next one is not known
  private last: Promise<unknown> = Promise.resolve(); // of those who take turns

  private constructor(
    private readonly transport: Transport,
    private readonly id: string,
  ) {}

  /** Takes a transactional id over. */
  static async init(transport: Transport, id: string, timeout: number): Promise<TransactionalProducer> {
    const producer = new TransactionalProducer(transport, id);
    await producer.next("init", { timeout_ms: timeout });
    return producer;
  }

  /**
   * Commits what `work` sends, unless that throws. After TransactionAborted nothing has taken effect. After a WasmillError all of it
   * has or none; PRODUCER_FENCED says that another producer has the id, and this one must stop.
   */
  async transact(work: Work): Promise<void> {
    const requests = await collect(work);
    await this.inTurn(() => this.commit(requests, {}));
  }

  /**
   * Hands records to `handle` as a member of a group, until that throws or the signal ends it. What it sends for the records of a
   * fetch is committed in one transaction with their offsets: it takes effect exactly once, although `handle` is called again for
   * those of an aborted transaction. A fetch that takes longer than a second is committed in several transactions.
   */
  async process(
    group: string,
    topics: readonly string[],
    handle: (tx: Transaction, record: ConsumedRecord) => void | Promise<void>,
    options: GroupOptions = {},
  ): Promise<void> {
    await this.inTurn(() => this.settle());
    const member = new Member(this.transport, group, topics, options);
    try {
      let fetch = await member.checkpoint(undefined, { transactional: true });
      for (;;) {
        const requests = await collect(async (tx) => {
          for (const record of fetch.untilCheckpoint(options.signal)) await handle(tx, record);
        });
        let committed = true;
        try {
          await this.inTurn(() => this.commit(requests, { group, position: fetch.position }));
        } catch (e) {
          if (!(e instanceof TransactionAborted && e.retriable)) throw e;
          committed = false;
          await sleep(pause, options.signal);
        }
        fetch = await member.checkpoint(committed ? fetch : undefined, { transactional: true });
      }
    } finally {
      await member.close();
    }
  }

  private inTurn(step: () => Promise<void>): Promise<void> {
    return (this.last = this.last.then(step, step));
  }

  private async commit(requests: Map<string, string[]>, offsets: object): Promise<void> {
    await this.settle();
    this.used = true;
    let written = false;
    try {
      for (const [topic, bodies] of requests) for (const body of bodies) await this.write(topic, body);
      written = true;
      await this.next("commit", { ...this.current, ...offsets });
    } catch (e) {
      if (written && !(e instanceof WasmillError && e.code === "TRANSACTION_ABORTABLE")) throw e;
      await this.settle();
      throw new TransactionAborted(e as Error);
    }
  }

  /** Retried only if nothing can have been written. A body that is too large for a proxy is sent in halves. */
  private async write(topic: string, body: string): Promise<void> {
    const headers = { "Content-Type": "application/x-ndjson" };
    const call = { method: "POST", query: this.current, body, headers, expect: "partitions", repeatable: false };
    let result: Answer;
    try {
      result = await this.transport.call<Answer>(`/v1/topics/${encodeURIComponent(topic)}/records`, call);
    } catch (e) {
      const lines = body.trimEnd().split("\n");
      if (!(e instanceof WasmillError && e.code === "HTTP_413") || lines.length < 2) throw e;
      await this.write(topic, lines.splice(0, lines.length >> 1).join("\n"));
      return this.write(topic, lines.join("\n"));
    }
    const [failure] = failures(result);
    if (failure) throw failure;
    const first = result.rejected?.[0];
    if (first) throw new RecordRejected(first.message, first.code, first.module ?? "");
  }

  /** Ends a transaction that has failed, or whose commit got no answer. */
  private async settle(): Promise<void> {
    if (!this.used) return;
    try {
      await this.next("abort", this.current);
    } catch (e) {
      if (!(e instanceof WasmillError && e.code === "INVALID_TXN_STATE")) throw e;
      await this.next("commit", this.current); // it is committed
    }
  }

  private async next(verb: string, body: object): Promise<void> {
    const path = `/v1/transactions/${encodeURIComponent(this.id)}/${verb}`;
    const { transaction } = await this.transport.call<{ transaction: string }>(path, postJSON(body, "transaction"));
    this.current = { transaction };
    this.used = false;
  }
}

/** What `work` sends, as the bodies of requests by topic. */
async function collect(work: Work): Promise<Map<string, string[]>> {
  const requests = new Map<string, string[]>();
  let over = false;
  const tx: Transaction = {
    send(topic, value, options) {
      if (over) throw new Error("the transaction is over");
      const line = encode(value, options);
      const bodies = requests.get(topic) ?? [];
      const fits = (bodies.at(-1)?.length ?? Infinity) + line.length <= requestLength;
      bodies.push(fits ? bodies.pop() + line : line);
      requests.set(topic, bodies);
    },
  };
  try {
    await work(tx);
  } finally {
    over = true;
  }
  return requests;
}
