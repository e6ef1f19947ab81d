import type * as api from "./api.gen.js";
import { errorOf, RecordRejected, refusedEarly, WasmillError, type Problem } from "./errors.js";
import type { Place } from "./records.js";
import { randomID, type Transport } from "./transport.js";

/** What became of a record: where it is written, null if a transform dropped or routed it, or why it is not written. */
export type Outcome = Place | null | RecordRejected | WasmillError;

export interface Answer extends Pick<api.ProduceResult, "dropped" | "rejected" | "routed"> {
  partitions: { error?: Problem }[];
  records: (Place | null)[];
}

/** Errors with which a whole request is refused, before any write, because of its size or of single records. */
const splittable = ["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "HTTP_413", "INVALID_TIMESTAMP", "INVALID_JSON"];

/** A produce request whose attempts share an idempotency key. */
class ProduceRequest {
  private readonly topicPath: string;
  private readonly key = randomID();
  private response: Answer | undefined; // the latest; some of its partitions may have failed
  private maybeWritten = false; // by an attempt that failed

  constructor(
    private readonly transport: Transport,
    topic: string,
    private readonly lines: readonly string[],
  ) {
    this.topicPath = `/v1/topics/${encodeURIComponent(topic)}`;
  }

  async send(): Promise<Outcome[]> {
    try {
      return outcomes(await this.transport.retrying(() => this.attempt()));
    } catch (e) {
      const rejected = e instanceof WasmillError ? (e.fields["rejected"] as api.RejectedRecord[] | undefined) : undefined;
      if (rejected) return outcomes({ partitions: [], records: this.lines.map(() => null), rejected }); // all of them
      if (!this.response) throw e;
      return outcomes(this.response);
    }
  }

  /** Whether parts of the request may succeed. They get new keys, so no attempt may have been written. */
  async canSplit({ code }: WasmillError): Promise<boolean> {
    if (this.lines.length < 2 || this.maybeWritten) return false;
    if (code !== "UNKNOWN_TOPIC_OR_PARTITION") return splittable.includes(code);
    return this.transport.call<{ partitions: number }>(this.topicPath, { expect: "partitions" }).then(
      (topic) => this.lines.some((line) => ((JSON.parse(line) as Partial<Place>).partition ?? 0) >= topic.partitions),
      () => false,
    );
  }

  private async attempt(): Promise<Answer> {
    try {
      const { body } = await this.transport.once<Answer>(this.topicPath + "/records", {
        method: "POST",
        query: { offsets: "" },
        body: this.lines.join(""),
        headers: { "Content-Type": "application/x-ndjson", "Idempotency-Key": this.key },
        expect: "records",
      });
      if (body.records.length !== this.lines.length) {
        const detail = `${body.records.length} results for ${this.lines.length} records`;
        throw new WasmillError("INVALID_RESPONSE", detail, 0, true);
      }
      this.response = body;
      for (const failure of failures(body)) if (failure.retriable) throw failure;
      return body;
    } catch (e) {
      this.maybeWritten ||= e instanceof WasmillError && e.retriable && !e.fields["unsent"] && !refusedEarly(e);
      throw e;
    }
  }
}

/** Writes encoded records in one request, each once. Throws a WasmillError if none is acknowledged. */
export function produce(transport: Transport, topic: string, lines: readonly string[]): Promise<Outcome[]> {
  return new ProduceRequest(transport, topic, lines).send();
}

/** Writes unrelated records. A refused request is halved until only the offending records fail. */
export async function produceBatch(transport: Transport, topic: string, lines: readonly string[]): Promise<Outcome[]> {
  const request = new ProduceRequest(transport, topic, lines);
  try {
    return await request.send();
  } catch (e) {
    if (!(e instanceof WasmillError)) throw e;
    if (!(await request.canSplit(e))) return lines.map(() => e);
  }
  const first = await produceBatch(transport, topic, lines.slice(0, lines.length >> 1));
  return first.concat(await produceBatch(transport, topic, lines.slice(first.length)));
}

export function failures(answer: Answer): WasmillError[] {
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
