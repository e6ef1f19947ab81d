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
export interface Fetched extends Place {
  timestamp: string | number | null;
  key?: string | null;
  key_b64?: string;
  value?: string | null;
  value_b64?: string;
  headers?: { key?: string; key_b64?: string; value?: string | null; value_b64?: string }[];
}

/** One record as it was read. Keys, values and headers are its bytes, null where there are none. */
export class ConsumedRecord implements Place {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: Date | null;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  /** In a name that is not UTF-8, bytes from 0x80 become U+DC80 to U+DCFF. Sending that name restores its bytes. */
  readonly headers: readonly (readonly [string, Uint8Array | null])[];

  constructor(readonly topic: string, r: Fetched) {
    this.partition = r.partition;
    this.offset = r.offset;
    const timestamp = new Date(r.timestamp ?? NaN);
    this.timestamp = Number.isNaN(timestamp.getTime()) ? null : timestamp;
    this.key = bytes(r.key, r.key_b64);
    this.value = bytes(r.value, r.value_b64);
    this.headers = (r.headers ?? []).map((h) => [h.key ?? escapeName(h.key_b64 ?? ""), bytes(h.value, h.value_b64)]);
  }

  /** The value as text. */
  text(): string {
    return this.value === null ? "" : new TextDecoder().decode(this.value);
  }

  /** The value, which is JSON. */
  json(): unknown {
    return JSON.parse(this.text() || "null");
  }
}

function bytes(text: string | null | undefined, base64: string | undefined): Uint8Array | null {
  if (base64 !== undefined) return Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
  return text === null || text === undefined ? null : new TextEncoder().encode(text);
}

const loneSurrogate = /\p{Surrogate}/u;

function escapeName(base64: string): string {
  return atob(base64).replace(/[\x80-\xff]/g, (c) => String.fromCharCode(0xdc00 + c.charCodeAt(0)));
}

function unescapeName(name: string): Value {
  const escaped = loneSurrogate.test(name) && /^[\0-\x7f\udc80-\udcff]*$/.test(name);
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
  if (typeof value === "string" && loneSurrogate.test(value)) {
    throw new TypeError(`${name} has an unpaired surrogate, which UTF-8 cannot represent`);
  }
  const view = value instanceof ArrayBuffer ? new Uint8Array(value) : value;
  if (!ArrayBuffer.isView(view)) return { [name]: value };
  const raw = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  try {
    return { [name]: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(raw) };
  } catch {
    return { [name + "_b64"]: btoa(Array.from(raw, (b) => String.fromCharCode(b)).join("")) };
  }
}
