import { request, type DecodeResult } from "../api";
import type { Outcome } from "./preview";
import type { Contents } from "./samples";

const batchSize = 50;

/** The Base64 of a value that begins like the wire format of the schema registry: with a zero byte. */
function framed({ value, value_b64 }: Contents): string | undefined {
  if (value_b64 !== undefined) return /^A[A-P]/.test(value_b64) ? value_b64 : undefined;
  if (!value?.startsWith("\0")) return undefined;
  return new TextEncoder().encode(value).toBase64();
}

/** Adds the JSON of Avro, Protobuf and JSON Schema values. Values that cannot be decoded are shown as they are stored. */
export async function withDecodedValues(outcomes: Outcome[]): Promise<Outcome[]> {
  const records = outcomes.flatMap((o) => [o.sample.record, ...o.own, ...o.routed.map(({ record }) => record)]);
  const values = [...new Set(records.flatMap((record) => framed(record) ?? []))];
  const decoded = new Map<string | undefined, string | undefined>();
  for (let at = 0; at < values.length; at += batchSize) {
    const batch = values.slice(at, at + batchSize);
    const result = await request<DecodeResult>("/v1/decode", { json: { values_b64: batch } }).catch(() => undefined);
    if (!result) break;
    result.values.forEach(({ json }, i) => decoded.set(batch[i], json));
  }
  const decode = (record: Contents) => ({ ...record, decoded: decoded.get(framed(record)) });
  return outcomes.map((o) => ({
    ...o,
    sample: { ...o.sample, record: decode(o.sample.record) },
    own: o.own.map(decode),
    routed: o.routed.map((r) => ({ ...r, record: decode(r.record) })),
  }));
}
