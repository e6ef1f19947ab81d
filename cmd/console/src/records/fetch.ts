// Reads records and dead letters, and decodes their schemas.
import {
  errorMessage,
  parseJSON,
  path,
  request,
  requestText,
  type DeadLetter,
  type DecodeResult,
  type DecodedValue,
  type FetchedRecord as ServedRecord,
  type Int,
  type SearchProgress,
} from "../api";
import { fromText, payloadOf, schemaID, type KeyValue, type Payload } from "./payload";

export interface FetchedRecord
  extends Omit<ServedRecord, keyof KeyValue>, KeyValue, Pick<DeadLetter, "cause" | "replayed_to"> {
  /** Set by decodeSchemas. */
  decoded?: Partial<Record<"key" | "value", DecodedValue>>;
}

export interface Source {
  topic: string;
  /** Reads the topic as dead letters, with their causes. */
  deadLetters?: boolean;
}

interface PageQuery {
  partition: number;
  /** An offset or a time in RFC 3339 form. */
  offset: Int | string;
  limit: number;
  /** A condition that the broker applies to records. */
  where?: string;
  signal: AbortSignal;
}

interface Page {
  records?: FetchedRecord[];
  dead_letters?: FetchedRecord[];
  next_offset: Int;
  search?: SearchProgress;
}

const fetchBytes = 256 << 10;
const searchBytes = 2 << 20;
const requestTimeout = 30_000;

export function withTimeout(signal: AbortSignal): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(requestTimeout)]);
}

export async function fetchPage({ topic, deadLetters }: Source, { partition, signal, ...wanted }: PageQuery) {
  const url = path`/v1/topics/${topic}/partitions/${partition}/${deadLetters ? "dead-letters" : "records"}`;
  const query = deadLetters ? wanted : { ...wanted, text: true, max_bytes: wanted.where ? searchBytes : fetchBytes };
  const text = await requestText(url, { query, signal: withTimeout(signal), headers: { Accept: "application/json" } });
  // Record contents are strings here, in which quotes are escaped. Digits in them do not need the slower exact parser.
  const parse = /[a-z]":-?\d{16}/.test(text) ? parseJSON : JSON.parse;
  const page = parse(text) as Page;
  if (wanted.where && !page.search) throw new Error("The broker has not applied the condition. Upgrade the broker.");
  return { records: page.records ?? page.dead_letters ?? [], next: BigInt(page.next_offset), search: page.search };
}

// These keep a request of POST /v1/decode below its limits.
const maxDecodeValues = 100;
const maxDecodeBytes = 512 << 10;

/** Sets `decoded` for the keys and values that are in the schema registry's wire format. */
export async function decodeSchemas(records: FetchedRecord[], signal: AbortSignal): Promise<void> {
  let batch: { base64: string; result: DecodedValue }[] = [];
  let bytes = 0;
  async function flush() {
    if (batch.length === 0) return;
    const json = { values_b64: batch.map(({ base64 }) => base64) };
    try {
      const { values } = await request<DecodeResult>("/v1/decode", { json, signal: withTimeout(signal) });
      batch.forEach(({ result }, i) => Object.assign(result, values[i]));
    } catch (error) {
      signal.throwIfAborted();
      for (const { result } of batch) result.error = errorMessage(error); // the bytes can still be shown
    }
    [batch, bytes] = [[], 0];
  }
  for (const record of records) {
    for (const field of ["key", "value"] as const) {
      if (!record[field]?.startsWith("\0") && !record[`${field}_b64`]?.startsWith("A")) continue;
      const payload = payloadOf(record, field, maxDecodeBytes);
      if (!payload || schemaID(payload) === undefined) continue;
      const result: DecodedValue = {};
      record.decoded = { ...record.decoded, [field]: result };
      if (payload.size > maxDecodeBytes) {
        result.error = "The console decodes up to 512 KiB. Use wasmill consume --decode.";
        continue;
      }
      if (batch.length === maxDecodeValues || bytes + payload.size > maxDecodeBytes) await flush();
      batch.push({ base64: payload.head.toBase64(), result });
      bytes += payload.size;
    }
  }
  await flush();
}

/** The first bytes of a record's key or value, and of its decoded form. */
export function fieldOf(record: FetchedRecord, field: "key" | "value", maxBytes: number): Payload | null {
  const payload = payloadOf(record, field, maxBytes);
  const { json, error } = record.decoded?.[field] ?? {};
  return payload && { ...payload, decoded: json ? fromText(json, maxBytes) : undefined, decodeError: error };
}

/** Returns undefined for a record without a timestamp. */
export function timestampOf({ timestamp }: FetchedRecord): string | Int | undefined {
  return timestamp === null || timestamp === -1 ? undefined : timestamp;
}
