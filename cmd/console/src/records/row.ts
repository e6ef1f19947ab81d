// A record as a table row. Its size is bounded, whatever the size of the record.
import type { DeadLetterCause, Int } from "../api";
import { fieldOf, timestampOf, type FetchedRecord } from "./fetch";
import { fromText, toText, type KeyValue, type Payload } from "./payload";

const previewBytes = 256;

export interface Row {
  /** The partition and offset, as in the URL. */
  id: string;
  partition: number;
  offset: bigint;
  timestamp: string | Int | undefined;
  key: Payload | null;
  value: Payload | null;
  headers: number;
  cause?: DeadLetterCause;
  /** The topics that a dead letter has been replayed to. */
  replayedTo: string[];
}

// A substring would keep the whole string in memory.
const shorten = (text = "") => toText(fromText(text, previewBytes));

export function rowOf(record: FetchedRecord): Row {
  const { partition, offset, cause } = record;
  return {
    id: `${partition}:${offset}`,
    partition,
    offset: BigInt(offset),
    timestamp: timestampOf(record),
    key: fieldOf(record, "key", previewBytes),
    value: fieldOf(record, "value", previewBytes),
    headers: record.headers?.length ?? 0,
    replayedTo: record.replayed_to ?? [],
    cause: cause && {
      ...cause,
      topic: shorten(cause.topic),
      message: shorten(cause.message) + (fromText(cause.message ?? "", previewBytes).size > previewBytes ? "…" : ""),
      module: shorten(cause.module),
      derivation: shorten(cause.derivation),
      queue: shorten(cause.queue),
      sink: shorten(cause.sink),
    },
  };
}

/** Resolves the escapes of JSON strings. */
const unescaped = (text: string) =>
  text.replace(/(?:\\(?:u[\da-fA-F]{4}|["\\/bfnrt]))+/g, (escapes) => JSON.parse(`"${escapes}"`) as string);

/** Searches the whole key, value, decoded JSON, headers and cause, ignoring case. Binary data is not searched. */
export function matcher(filter: string): (record: FetchedRecord) => boolean {
  const pattern = new RegExp(filter.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "i");
  const has = (text?: string | null) =>
    text != null && (pattern.test(text) || (text.includes("\\") && pattern.test(unescaped(text))));
  const pairHas = ({ key, value }: KeyValue) => has(key) || has(value);
  return ({ decoded, cause, headers = [], ...record }) =>
    filter === "" ||
    pairHas(record) ||
    headers.some(pairHas) ||
    [
      decoded?.key?.json,
      decoded?.value?.json,
      cause?.message,
      cause?.module,
      cause?.queue,
      cause?.sink,
      cause?.topic,
    ].some(has);
}
