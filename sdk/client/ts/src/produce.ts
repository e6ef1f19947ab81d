import { errorOf, RecordRejected, WasmillError, type Problem } from "./errors.js";
import type { Place } from "./records.js";
import type { Transport } from "./transport.js";

/** What became of a record: where it is written, null if a transform dropped or routed it, or why it is not written. */
export type Outcome = Place | null | RecordRejected | WasmillError;

/** A record that a transform refused, as an answer has it. */
export interface Rejected {
  index: number;
  code: number;
  message: string;
  module?: string;
}

interface Answer {
  partitions: { error?: Problem }[];
  records: (Place | null)[];
  dropped?: number[];
  rejected?: Rejected[];
  routed?: { index: number }[];
}

/**
 * Writes encoded records in one request, which is repeated until every one is written, once, or refused. Throws a WasmillError
 * if none is written.
 */
export async function produce(transport: Transport, topic: string, lines: readonly string[]): Promise<Outcome[]> {
  const path = `/v1/topics/${encodeURIComponent(topic)}/records`;
  const call = {
    method: "POST",
    query: { offsets: "" },
    body: lines.join(""),
    headers: { "Content-Type": "application/x-ndjson", "Idempotency-Key": crypto.randomUUID() },
  };
  let partial: Answer | undefined;
  try {
    return outcomes(
      await transport.retrying(async () => {
        partial = undefined;
        const answer = await transport.once<Answer>(path, call);
        const failure = failures(answer).find((e) => e.retriable);
        if (!failure) return answer;
        partial = answer;
        throw failure;
      }),
    );
  } catch (e) {
    if (partial) return outcomes(partial);
    const rejected = e instanceof WasmillError ? (e.fields["rejected"] as Rejected[] | undefined) : undefined;
    if (!rejected) throw e;
    return outcomes({ partitions: [], records: lines.map(() => null), rejected }); // all of them
  }
}

function failures(answer: Answer): WasmillError[] {
  return answer.partitions.flatMap((p) => (p.error ? [errorOf(p.error)] : []));
}

function outcomes(answer: Answer): Outcome[] {
  const all: Outcome[] = [...answer.records];
  for (const r of answer.rejected ?? []) all[r.index] = new RecordRejected(r.message, r.code, r.module ?? "");
  const failure = failures(answer)[0];
  if (!failure) return all;
  // The records of a partition that failed have no place, and nothing else has become of them.
  const elsewhere = new Set([...(answer.dropped ?? []), ...(answer.routed ?? []).map((r) => r.index)]);
  return all.map((outcome, i) => (outcome === null && !elsewhere.has(i) ? failure : outcome));
}
