// Reads the partitions of a topic into a bounded list of rows: live from the end, or in pages from a position.
import { path, request, WasmillError, type PartitionState, type SearchProgress, type Topic } from "../api";
import { decodeSchemas, fetchPage, timestampOf, withTimeout, type FetchedRecord, type Source } from "./fetch";
import { matcher, rowOf, type Row } from "./row";

export const maxRows = 1000;
const pageRows = 100;
const minFetchRows = 25;
/** The offsets that a live tail reads per round, and a search per request. A tail skips any more. */
const roundOffsets = 1000;
const roundInterval = 500;
const concurrentFetches = 4;

export interface Selection extends Source {
  partition?: number;
  /** "live", "earliest", an offset, or a time in RFC 3339 form. */
  start: string | bigint;
  filter: string;
  /** A condition that the broker applies before the filter. */
  where?: string;
  /** Selects only the dead letters of this topic. */
  origin?: string;
}

export interface Progress {
  /** Newest first in a live tail, otherwise oldest first. */
  rows: Row[];
  /** "more": a page is complete. "end": every partition is read to its end. */
  state: "starting" | "reading" | "more" | "end" | "failed";
  read: number;
  matched: number;
  /** The offsets that a live tail did not read. */
  skipped: bigint;
  /** Records per second, while a live tail is skipping. */
  samplingRate?: number;
  /** Values with a schema id that the filter could search only as bytes. */
  undecoded: number;
  /** Records for which the broker could not evaluate the condition, and a description of the first. */
  unevaluated: number;
  firstUnevaluated?: string;
  /** How far each partition has been read. */
  positions: Position[];
  /** Records were deleted before they were read. */
  deleted: boolean;
  error?: unknown;
}

export interface Position {
  partition: number;
  first: bigint;
  next: bigint;
  end: bigint;
  /** An open transaction hides the rest of the partition from a search. */
  blocked?: boolean;
}

export const initialProgress: Progress = {
  rows: [],
  state: "starting",
  read: 0,
  matched: 0,
  skipped: 0n,
  undecoded: 0,
  unevaluated: 0,
  positions: [],
  deleted: false,
};

interface Cursor {
  partition: number;
  /** A time until the first fetch resolves it. */
  next: bigint | string;
  /** Where a search began. */
  first?: bigint;
  end: bigint;
  blocked?: boolean;
  /** The latest timestamp that has been fetched. */
  reached: number;
  /** The fetched records that are not listed yet. */
  waiting: Fetched[];
}

interface Fetched {
  cursor: Cursor;
  /** The cursor's time at this record. It never decreases, so a partition stays in offset order. */
  reached: number;
  /** Absent if the record does not match. */
  row?: Row;
}

const backlogOf = ({ next, end }: Cursor) => (typeof next === "string" ? 1n : end > next ? end - next : 0n);
const timeOf = (timestamp: Row["timestamp"]) =>
  typeof timestamp === "string" ? Date.parse(timestamp) : Number(timestamp ?? 0);
const byTime = (a: Row, b: Row) => timeOf(a.timestamp) - timeOf(b.timestamp) || a.partition - b.partition;

/** A failed partition still serves reads. The offsets of a partition with another error are unknown. */
export function checkReadable({ partition, state, error }: PartitionState): WasmillError | undefined {
  if (!error || state === "failed") return undefined;
  return new WasmillError("PARTITION_UNAVAILABLE", `Partition ${partition} is ${state}: ${error}`, 503, true);
}

export class Reader {
  private progress = initialProgress;
  private readonly cursors = new Map<number, Cursor>();
  private readonly matches: (record: FetchedRecord) => boolean;
  private readonly live: boolean;
  private topicID: Topic["id"] | undefined;
  private lastRound = 0;
  private wanted = pageRows;

  constructor(
    private readonly selection: Selection,
    private readonly publish: (progress: Progress) => void,
  ) {
    const { start, filter, deadLetters, origin } = selection;
    const hasText = matcher(filter);
    this.live = start === "live";
    this.matches = (r) => (!deadLetters || (!!r.cause && (!origin || r.cause.topic === origin))) && hasText(r);
  }

  /** Reads until the signal aborts, a page is complete or an error is permanent. A later call continues. */
  async run(signal: AbortSignal): Promise<void> {
    if (this.progress.state === "more" || this.progress.state === "end") return;
    while (!signal.aborted) {
      const began = performance.now();
      let error: unknown;
      await this.round(signal).catch((cause: unknown) => (error = cause));
      if (signal.aborted) return;
      const state = this.stateAfter(error);
      this.progress = { ...this.progress, state, error, positions: this.positions() };
      this.publish(this.progress);
      if (state !== "starting" && state !== "reading") return;
      if (error || this.live) {
        // A slow round is followed by an equally long pause, which keeps the page responsive.
        const pause = Math.min(Math.max(roundInterval, performance.now() - began), 4 * roundInterval);
        await new Promise((resolve) => setTimeout(resolve, pause));
      }
    }
  }

  /** Lets the next run read another page, or retry after an error. */
  extend(): void {
    this.wanted = this.progress.matched + pageRows;
    this.progress = { ...this.progress, state: "reading", error: undefined };
    this.publish(this.progress);
  }

  private positions(): Position[] {
    return [...this.cursors.values()].flatMap(({ partition, first, next, end, blocked }) =>
      typeof next === "string" ? [] : { partition, first: first ?? next, next, end, ...(blocked && { blocked }) },
    );
  }

  private stateAfter(error: unknown): Progress["state"] {
    if (error) return error instanceof WasmillError && error.retriable ? this.progress.state : "failed";
    if (this.live) return "reading";
    if ([...this.cursors.values()].every((cursor) => backlogOf(cursor) === 0n && cursor.waiting.length === 0))
      return "end";
    return this.progress.matched >= this.wanted ? "more" : "reading";
  }

  /** Reads each partition once. A partition that fails does not hold up the others. */
  private async round(signal: AbortSignal): Promise<void> {
    const topic = await request<Topic>(path`/v1/topics/${this.selection.topic}`, { signal: withTimeout(signal) });
    signal.throwIfAborted();
    const errors: unknown[] = this.updateCursors(topic);
    const behind = [...this.cursors.values()].filter((cursor) => backlogOf(cursor) > 0n || this.probes(cursor));
    if (this.live) this.skipBacklog(behind);
    const limit = this.fetchLimit(behind.length);
    const due = behind.filter((cursor) => cursor.waiting.length < limit);
    const failed = new Set<Cursor>();
    const work = async () => {
      for (let cursor; !signal.aborted && (cursor = due.pop());) {
        try {
          await this.readPartition(cursor, limit, signal);
        } catch (error) {
          errors.push(error);
          failed.add(cursor);
        }
      }
    };
    await Promise.all(Array.from({ length: concurrentFetches }, work));
    signal.throwIfAborted();
    this.list(behind.filter((cursor) => backlogOf(cursor) > 0n && !failed.has(cursor)));
    if (errors.length > 0) throw errors[0];
  }

  private fetchLimit(partitions: number): number {
    const { filter, deadLetters } = this.selection;
    if (this.live || filter || deadLetters) return roundOffsets;
    const missing = Math.max(1, this.wanted - this.progress.matched);
    const share = Math.ceil(missing / Math.max(partitions, 1));
    return this.selection.where ? share : Math.min(missing, Math.max(share, minFetchRows));
  }

  /** A search also asks a partition that seems to be read, because only the response shows an open transaction. */
  private probes({ first, next, end, blocked }: Cursor): boolean {
    return !!this.selection.where && !this.live && next === end && (first === undefined || blocked === true);
  }

  private updateCursors(topic: Topic): WasmillError[] {
    const { partition, start, filter, where } = this.selection;
    const states = (topic.partition_state ?? []).filter((p) => partition === undefined || p.partition === partition);
    if (states.length === 0) throw new Error(`${topic.name} has no partition ${partition}.`);
    if (this.topicID !== undefined && this.topicID !== topic.id) {
      this.cursors.clear(); // the topic was deleted and created again
      this.progress = initialProgress;
    }
    this.topicID = topic.id;
    const recent = BigInt(Math.ceil((filter || where ? roundOffsets / 2 : pageRows) / states.length));
    for (const state of states.filter((state) => !checkReadable(state))) {
      const [first, end] = [BigInt(state.log_start_offset), BigInt(state.high_watermark)];
      const newest = end - recent > first ? end - recent : first;
      const next = this.live ? newest : start === "earliest" ? first : start;
      const cursor = this.cursors.get(state.partition) ?? {
        partition: state.partition,
        next,
        end,
        reached: -Infinity,
        waiting: [],
      };
      if (typeof cursor.next === "bigint" && cursor.next < first) {
        cursor.next = first;
        this.progress = { ...this.progress, deleted: true };
      }
      this.cursors.set(state.partition, Object.assign(cursor, { end }));
    }
    return states.flatMap((state) => checkReadable(state) ?? []);
  }

  private skipBacklog(behind: Cursor[]): void {
    const total = behind.reduce((sum, cursor) => sum + backlogOf(cursor), 0n);
    const [now, sampling] = [performance.now(), total > roundOffsets && this.lastRound > 0];
    let { skipped } = this.progress;
    const share = BigInt(Math.ceil(roundOffsets / Math.max(behind.length, 1)));
    for (const cursor of sampling ? behind.filter((cursor) => backlogOf(cursor) > share) : []) {
      skipped += backlogOf(cursor) - share;
      cursor.next = cursor.end - share;
    }
    const samplingRate = skipped > this.progress.skipped ? (1000 * Number(total)) / (now - this.lastRound) : undefined;
    this.progress = { ...this.progress, skipped, samplingRate };
    this.lastRound = now;
  }

  private async readPartition(cursor: Cursor, limit: number, signal: AbortSignal): Promise<void> {
    const { where } = this.selection;
    const { partition, next: offset } = cursor;
    const page = await fetchPage(this.selection, { partition, offset, limit, where, signal });
    await decodeSchemas(page.records, signal);
    signal.throwIfAborted();
    if (page.next === cursor.next) cursor.end = page.next; // an open transaction holds back the rest
    cursor.next = page.next;
    let { undecoded } = this.progress;
    for (const record of page.records) {
      if (record.decoded?.value?.error) undecoded++;
      cursor.reached = Math.max(cursor.reached, timeOf(timestampOf(record)));
      cursor.waiting.push({ cursor, reached: cursor.reached, row: this.matches(record) ? rowOf(record) : undefined });
    }
    this.progress = { ...this.progress, undecoded };
    if (page.search) this.countSearched(cursor, page.search);
  }

  private countSearched(cursor: Cursor, search: SearchProgress): void {
    const { from, searched, unevaluated, first_unevaluated: first } = search;
    cursor.first ??= BigInt(from);
    cursor.blocked = search.open_transaction === true;
    this.progress = {
      ...this.progress,
      read: this.progress.read + Number(searched),
      unevaluated: this.progress.unevaluated + Number(unevaluated),
      firstUnevaluated:
        this.progress.firstUnevaluated ??
        (first && `partition ${cursor.partition}, offset ${first.offset}: ${first.reason}`),
    };
  }

  /**
   * Moves waiting records to the rows. A page takes only those that no record of an unfinished partition can precede. A
   * live tail and a search take all: their partitions may have no further match for a long time.
   */
  private list(unfinished: Cursor[]): void {
    const { where } = this.selection;
    const paged = !this.live && !where;
    const horizon = paged ? Math.min(...unfinished.map((cursor) => cursor.reached)) : Infinity;
    const cursors = [...this.cursors.values()];
    const ready = cursors.flatMap((cursor) => cursor.waiting).filter(({ reached }) => reached <= horizon);
    ready.sort((a, b) => a.reached - b.reached || a.cursor.partition - b.cursor.partition);
    const { rows, matched, read } = this.progress;
    const added: Row[] = [];
    let taken = 0;
    for (const { cursor, row } of ready) {
      if (paged && matched + added.length >= this.wanted) break;
      cursor.waiting.shift();
      taken++;
      if (row) added.push(row);
    }
    if (taken === 0) return;
    const all = this.live ? [...added.toReversed(), ...rows] : [...rows, ...added];
    if (where && !this.live && cursors.length > 1) all.sort(byTime);
    this.progress = {
      ...this.progress,
      rows: this.live ? all.slice(0, maxRows) : all.slice(-maxRows),
      matched: matched + added.length,
      read: where ? read : read + taken, // the broker counts for a search
    };
  }
}
