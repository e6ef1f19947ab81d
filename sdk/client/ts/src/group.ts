import { WasmillError } from "./errors.js";
import { ConsumedRecord, type Fetched } from "./records.js";
import type { Transport } from "./transport.js";

const aliveEvery = 10_000; // milliseconds; a member that is silent for 45 s loses its partitions

/** How a consumer takes part in a group. */
export interface GroupOptions {
  /** Where the group begins in what it has not read yet: "earliest", which is the default, "latest", or a time in RFC 3339 form. */
  start?: string;
  /** The consumer's own name: one that comes back under it takes its place at once. */
  member?: string;
  /** How long a request waits for records, in milliseconds: 10,000 by default. */
  wait?: number;
  /** Ends the consumer: it throws the signal's reason. */
  signal?: AbortSignal;
}

interface Offset {
  topic: string;
  partition: number;
  offset: number;
}

interface Position {
  member: string;
  generation: number;
  offsets: Offset[];
}

interface Answer {
  partitions: { topic: string; partition: number; records: Fetched[] }[];
  position: Position;
}

/** What a member was answered, and how far it has come with that. */
interface Round {
  answer: Answer;
  /** Committed before the next fetch and at the end. While it has no offsets, the member goes on from what is committed. */
  done: Position;
}

/** The fetches of a member, which stays in its group until the iteration ends. */
export async function* fetchGroup(
  transport: Transport,
  group: string,
  topics: readonly string[],
  { start, member, wait = 10_000, signal }: GroupOptions,
): AsyncGenerator<Round, void, void> {
  const call = <T>(what: string, body: object, more = 0, end?: AbortSignal) =>
    transport.call<T>(`/v1/groups/${encodeURIComponent(group)}/${what}`, {
      method: "POST",
      body: JSON.stringify(body),
      headers: { "Content-Type": "application/json" },
      wait: more,
      signal: end,
    });
  /** A call after which nothing is left to do when the group has given the partitions to others. */
  const say = (what: string, body: Position) =>
    call<void>(what, body).catch((e: unknown) => {
      if (!isReplaced(e)) throw e;
    });
  const join = () => call<Position>("join", { topics, start, member }, 0, signal);

  let at = await join();
  const alive = setInterval(() => void say("commit", { ...at, offsets: [] }).catch(() => {}), aliveEvery);
  try {
    for (;;) {
      let answer: Answer;
      try {
        answer = await call<Answer>("fetch", { ...at, wait_ms: wait, text: true }, wait, signal);
      } catch (e) {
        if (!(e instanceof WasmillError && e.code === "UNKNOWN_MEMBER_ID")) throw e;
        at = await join(); // others have its partitions
        continue;
      }
      at = { ...answer.position, offsets: [] };
      yield { answer, done: at };
      if (at.offsets.length > 0) await say("commit", at);
    }
  } finally {
    clearInterval(alive);
    await say("commit", at);
    await say("leave", at);
  }
}

/**
 * Reads topics or views as a member of a consumer group, whose members share the partitions (docs/consuming.md). A record is done
 * when the next one is asked for: the one at which a consumer stops comes again. What is done is committed before more is fetched,
 * and when the iteration ends, which gives the partitions to the others.
 */
export async function* consumeGroup(
  transport: Transport,
  group: string,
  topics: readonly string[],
  options: GroupOptions,
): AsyncGenerator<ConsumedRecord, void, void> {
  for await (const { answer, done } of fetchGroup(transport, group, topics, options)) {
    const fetched = answer.partitions.filter((p) => p.records.length > 0);
    done.offsets = answer.position.offsets.map((o) => ({ ...o }));
    const place = (p: { topic: string; partition: number }) =>
      done.offsets.find((o) => o.topic === p.topic && o.partition === p.partition);
    for (const p of fetched) place(p)!.offset = p.records[0]!.offset;
    for (const p of fetched) {
      for (const r of p.records) {
        yield new ConsumedRecord(p.topic, r);
        place(p)!.offset = r.offset + 1;
      }
    }
    done.offsets = answer.position.offsets;
  }
}

function isReplaced(e: unknown): boolean {
  return e instanceof WasmillError && (e.code === "UNKNOWN_MEMBER_ID" || e.code === "ILLEGAL_GENERATION");
}
