import type * as api from "./api.gen.js";
import { errorOf, WasmillError, type Problem } from "./errors.js";
import { ConsumedRecord, decode, type Fetched } from "./records.js";
import { firstPause, lastPause, noContent, postJSON, randomID, sleep, type Transport } from "./transport.js";

const aliveEvery = 10_000; // milliseconds; a member that is silent for 45 s loses its partitions
const checkpointEvery = 1000; // milliseconds between commits while a fetch is being processed

/** How a consumer takes part in a group. */
export interface GroupOptions {
  /** Where the group begins in what it has not read yet: "earliest", which is the default, "latest", or a time in RFC 3339 form. */
  start?: string;
  /**
   * The consumer's own name: one that comes back under it takes its place at once. A named member does not leave when
   * it ends: its partitions wait for it until its session times out.
   */
  member?: string;
  /** How long a request waits for records, in milliseconds: 10,000 by default. */
  wait?: number;
  /** Ends the consumer: it throws the signal's reason. */
  signal?: AbortSignal;
}

type Position = Required<api.GroupPosition>;

interface Answer {
  partitions: { topic: string; partition: number; records: Fetched[]; error?: Problem }[];
  position: Position;
}

/** The records of one fetch, and the position up to which they have been processed. */
export class GroupFetch {
  readonly position: Position;
  finished = false;
  private readonly remaining: Iterator<{ record: Fetched; at: api.GroupOffset }>;

  constructor(private readonly response: Answer) {
    this.position = structuredClone(response.position);
    const records = response.partitions.flatMap((p, i) => {
      const at = this.position.offsets[i]!; // in the order of the partitions
      at.offset = p.records[0]?.offset ?? at.offset;
      return p.records.map((record) => ({ record, at }));
    });
    this.remaining = records.values();
  }

  /** Yields records until a commit is due. A record counts as processed when the next one is requested. */
  *untilCheckpoint(signal?: AbortSignal): Generator<ConsumedRecord, void, void> {
    const due = performance.now() + checkpointEvery;
    do {
      const next = this.remaining.next();
      if (next.done) {
        this.position.offsets = this.response.position.offsets;
        this.finished = true;
        return;
      }
      const { record, at } = next.value;
      yield new ConsumedRecord(at.topic, decode(record));
      at.offset = record.offset + 1;
    } while (performance.now() < due && !signal?.aborted);
  }
}

/** Holds the partition errors of a fetch back until the records of the other partitions have been processed. */
class PartitionErrors {
  private since: number | undefined; // the first of consecutive fetches with errors
  private fatal: WasmillError | undefined;
  private pause = 0;

  constructor(private readonly retryFor: number) {}

  observe({ partitions }: Answer): void {
    const errors = partitions.flatMap(({ topic, partition, error }) =>
      error ? [errorOf({ topic, partition, ...error })] : [],
    );
    this.pause = 0;
    if (errors.length === 0) {
      this.since = undefined;
      return;
    }
    this.since ??= performance.now();
    const elapsed = performance.now() - this.since;
    this.fatal = errors.find((e) => elapsed > this.retryFor || !e.retriable || e.code === "CORRUPT_MESSAGE");
    if (partitions.every((p) => p.records.length === 0)) this.pause = Math.min(firstPause + elapsed, lastPause);
  }

  async throwOrBackOff(signal?: AbortSignal): Promise<void> {
    if (this.fatal) throw this.fatal;
    if (this.pause > 0) await sleep(this.pause, signal);
  }
}

/** A member of a group, from its first checkpoint until it is closed. */
export class Member {
  private readonly path: string;
  private readonly errors: PartitionErrors;
  private at: Position; // what the member commits; without offsets it resumes from the committed ones
  private heartbeats: ReturnType<typeof setInterval> | undefined;
  private readonly closed = new AbortController();

  constructor(
    private readonly transport: Transport,
    group: string,
    private readonly topics: readonly string[],
    private readonly options: GroupOptions,
  ) {
    this.path = `/v1/groups/${encodeURIComponent(group)}/`;
    this.errors = new PartitionErrors(transport.retryFor);
    // The id is chosen here, so that a retried join replaces the member whose response was lost.
    this.at = { member: options.member || randomID(), generation: 0, offsets: [] };
  }

  /**
   * Commits, and returns the fetch to continue with. In a rebalance the rest of the current fetch is discarded, because
   * only a new fetch releases partitions. The offsets of a transactional fetch are left for its transaction to commit.
   */
  async checkpoint(current: GroupFetch | undefined, { transactional = false } = {}): Promise<GroupFetch> {
    const { signal } = this.options;
    if (this.heartbeats === undefined) await this.join();
    if (current && !current.finished) {
      if (await this.report("commit", this.at, signal)) return current;
    } else if (this.at.offsets.length > 0) {
      await this.report("commit", this.at, signal);
    }
    await this.errors.throwOrBackOff(signal);
    const response = await this.fetch();
    this.errors.observe(response);
    const fetch = new GroupFetch(response);
    this.at = transactional ? { ...fetch.position, offsets: [] } : fetch.position;
    return fetch;
  }

  /** Commits, and leaves the group unless the member is named. */
  async close(): Promise<void> {
    if (this.heartbeats === undefined) return;
    clearInterval(this.heartbeats);
    this.closed.abort();
    await this.report("commit", this.at);
    if (!this.options.member) await this.report("leave", this.at);
  }

  private async join(): Promise<void> {
    const { start, signal } = this.options;
    const call = postJSON({ topics: this.topics, start, member: this.at.member }, "generation");
    this.at = await this.transport.call(this.path + "join", { ...call, signal });
    this.heartbeats ??= setInterval(() => {
      // The next checkpoint meets the error, if it lasts.
      this.report("commit", { ...this.at, offsets: [] }, this.closed.signal).catch(() => {});
    }, aliveEvery);
  }

  private async fetch(): Promise<Answer> {
    const { member, wait = 10_000, signal } = this.options;
    for (;;) {
      try {
        const call = postJSON({ ...this.at, wait_ms: wait, text: true }, "position");
        return await this.transport.call(this.path + "fetch", { ...call, wait, signal });
      } catch (e) {
        // Only a delayed attempt of its own join can replace a member with a generated id.
        if (!isReplaced(e) || (member && e.code === "ILLEGAL_GENERATION")) throw e;
      }
      await this.join();
    }
  }

  /** Returns whether the member's assignment is unchanged. */
  private async report(verb: "commit" | "leave", position: Position, signal?: AbortSignal): Promise<boolean> {
    const call = { ...postJSON(position, noContent), signal };
    try {
      const { headers } = await this.transport.retrying(() => this.transport.once(this.path + verb, call), signal);
      return headers.get("Wasmill-Rebalance") !== "true";
    } catch (e) {
      if (!isReplaced(e)) throw e;
      return false;
    }
  }
}

/**
 * Reads topics or views as a member of a consumer group (docs/consuming.md). A record counts as processed when the next
 * one is requested. Processed records are committed every second, before each fetch, and when the iteration ends.
 * A partition that cannot be read throws: at once if the error is permanent, otherwise after `retryFor`.
 */
export async function* consumeGroup(
  transport: Transport,
  group: string,
  topics: readonly string[],
  options: GroupOptions,
): AsyncGenerator<ConsumedRecord, void, void> {
  const member = new Member(transport, group, topics, options);
  try {
    for (let fetch: GroupFetch | undefined; ; ) {
      fetch = await member.checkpoint(fetch);
      for (const record of fetch.untilCheckpoint(options.signal)) yield record;
    }
  } finally {
    await member.close();
  }
}

function isReplaced(e: unknown): e is WasmillError {
  return e instanceof WasmillError && (e.code === "UNKNOWN_MEMBER_ID" || e.code === "ILLEGAL_GENERATION");
}
