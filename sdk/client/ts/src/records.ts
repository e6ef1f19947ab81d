import type * as api from "./api.gen.js";

/** What a key, value or header can be given as: bytes as they are, text in UTF-8, anything else as JSON, null for none. */
export type Value = Uint8Array | string | number | boolean | null | { readonly [member: string]: unknown } | readonly unknown[];

/** What a record can have besides its value. */
export interface RecordOptions {
  key?: Value;
  headers?: Readonly<Record<string, Value>>;
  timestamp?: Date;
  /** The topic's partition; without it the key decides. */
  partition?: number;
}

/** Where a record is in its topic. */
export interface Place {
  readonly partition: number;
  readonly offset: number;
}

/** A record as it comes in a fetch that asked for text. */
export interface Fetched extends Place, Omit<api.FetchedRecord, keyof Place | "key" | "value"> {
  key?: string | null;
  value?: string | null;
}

export type Header = readonly [string, Uint8Array | null];

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const exactDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The fields of a record, from either response format. */
interface Decoded extends Place, Pick<Fetched, "timestamp">, Pick<ConsumedRecord, "key" | "value" | "headers"> {}

/** One record as it was read. Keys, values and headers are its bytes, null where there are none. */
export class ConsumedRecord implements Place {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: Date | null;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** In a name that is not UTF-8, bytes from 0x80 become U+DC80 to U+DCFF. Sending that name restores its bytes. */
  readonly headers: readonly Header[];

  constructor(readonly topic: string, r: Decoded) {
    this.partition = r.partition;
    this.offset = r.offset;
    const timestamp = new Date(r.timestamp ?? NaN);
    this.timestamp = Number.isNaN(timestamp.getTime()) ? null : timestamp;
    this.key = r.key;
    this.value = r.value;
    this.headers = r.headers;
  }

  /** The value as text. */
  text(): string {
    return this.value === null ? "" : decoder.decode(this.value);
  }

  /** The value, which is JSON. */
  json(): unknown {
    return JSON.parse(this.text() || "null");
  }
}

/** Decodes a record of a JSON response. */
export function decode(r: Fetched): Decoded {
  return {
    partition: r.partition,
    offset: r.offset,
    timestamp: r.timestamp,
    key: bytes(r.key, r.key_b64),
    value: bytes(r.value, r.value_b64),
    headers: (r.headers ?? []).map((h) => [h.key ?? headerName(bytes(null, h.key_b64)), bytes(h.value, h.value_b64)]),
  };
}

function bytes(text: string | null | undefined, base64: string | undefined): Uint8Array | null {
  if (base64 !== undefined) return Uint8Array.fromBase64(base64);
  return text === null || text === undefined ? null : encoder.encode(text);
}

export function headerName(name: Uint8Array | null): string {
  if (!name) return "";
  try {
    return exactDecoder.decode(name);
  } catch {
    return Array.from(name, (b) => String.fromCharCode(b < 0x80 ? b : 0xdc00 + b)).join("");
  }
}

function unescapeName(name: string): Value {
  const escaped = !name.isWellFormed() && /^[\0-\x7f\udc80-\udcff]*$/.test(name);
  return escaped ? Uint8Array.from(name, (c) => c.charCodeAt(0) & 0xff) : name;
}

/** One line of a produce request. Throws a TypeError for data that JSON would lose. */
export function encode(value: Value, { key, headers, timestamp, partition }: RecordOptions = {}): string {
  const line: Record<string, unknown> = member("value", value);
  if (key !== undefined) Object.assign(line, member("key", key));
  if (headers) {
    checkJSON("headers", headers, false);
    line["headers"] = Object.entries(headers).map(([name, v]) => ({
      ...member("key", unescapeName(name)),
      ...member("value", v),
    }));
  }
  if (timestamp) line["timestamp"] = timestamp.getTime();
  if (partition !== undefined) line["partition"] = partition;
  const text = JSON.stringify(line); // first, because it detects cycles
  checkJSON("record", line);
  return text + "\n";
}

const maxBase64Bytes = 64 << 10; // a larger value could exceed the body limit of a proxy only because of base64

/**
 * encode for a producer, which chooses the size of its requests. A value of bytes is sent as base64, which is longer but
 * faster than decoding and escaping it.
 */
export function encodeBuffered(value: Value, options?: RecordOptions): string {
  if (!(value instanceof Uint8Array) || value.length > maxBase64Bytes) return encode(value, options);
  const rest = options ? encode(null, options).slice('{"value":null'.length) : "}\n";
  return `{"value_b64":"${value.toBase64()}"${rest}`;
}

/** Refuses what JSON.stringify turns into null or {}. Properties that are undefined or methods count as absent. */
function checkJSON(name: string, original: unknown, deep = true): void {
  const toJSON = (original as { toJSON?: unknown } | null | undefined)?.toJSON;
  let value = original;
  if (original instanceof Date) value = original.getTime();
  else if (typeof toJSON === "function") value = toJSON.call(original, name);
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return;
  if (Array.isArray(value)) {
    for (const element of value) checkJSON(name, element);
    return;
  }
  const entries = typeof value === "object" ? Object.entries(value) : undefined;
  if (!entries || (entries.length === 0 && Object.prototype.toString.call(value) !== "[object Object]")) {
    throw new TypeError(`${name}: JSON cannot represent ${String(original)}`);
  }
  if (deep) for (const [key, v] of entries) if (v !== undefined && typeof v !== "function") checkJSON(key, v);
}

/** The member by which a key or value goes into JSON so that the record gets exactly its bytes. */
function member(name: string, value: unknown): Record<string, unknown> {
  if (value === undefined || typeof value === "function") {
    throw new TypeError(`${name} has type ${typeof value}; use null for no ${name}`);
  }
  if (typeof value === "string" && !value.isWellFormed()) {
    throw new TypeError(`${name} has an unpaired surrogate, which UTF-8 cannot represent`);
  }
  const view = value instanceof ArrayBuffer ? new Uint8Array(value) : value;
  if (!ArrayBuffer.isView(view)) return { [name]: value };
  const raw = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  try {
    return { [name]: exactDecoder.decode(raw) };
  } catch {
    return { [name + "_b64"]: raw.toBase64() };
  }
}
