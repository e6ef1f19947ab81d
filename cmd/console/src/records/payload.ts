// The bytes of keys, values and headers, and their text forms.
import type { HeaderOut } from "../api";

/** A key and value as the API sends them with `text`: UTF-8 as a string, other bytes as base64. */
export type KeyValue = Omit<HeaderOut, "key"> & { key?: string | null };

/** The beginning of a key or value. It refers to no part of the response, which can therefore be collected. */
export interface Payload {
  head: Uint8Array<ArrayBuffer>;
  size: number;
  /** The beginning of the JSON that its schema yields. */
  decoded?: Payload;
  decodeError?: string;
}

export const formats = { auto: "Automatic", json: "JSON", text: "Text", hex: "Hex", schema: "Schema" };
export type Format = keyof typeof formats;

const encoder = new TextEncoder();

export function fromText(text: string, maxBytes: number): Payload {
  const bytes = encoder.encode(text);
  return { head: bytes.length > maxBytes ? bytes.slice(0, maxBytes) : bytes, size: bytes.length };
}

export function payloadOf(pair: KeyValue, field: "key" | "value", maxBytes: number): Payload | null {
  const [text, base64] = [pair[field], pair[`${field}_b64`]];
  if (base64 === undefined) return text == null ? null : fromText(text, maxBytes);
  const head = Uint8Array.fromBase64(base64.slice(0, Math.ceil(maxBytes / 3) * 4)).subarray(0, maxBytes);
  return { head, size: (base64.length / 4) * 3 - (base64.endsWith("==") ? 2 : Number(base64.endsWith("="))) };
}

export function isTruncated({ head, size }: Payload): boolean {
  return head.length < size;
}

/** The id in the schema registry's wire format, or undefined for other data. */
export function schemaID({ head }: Payload): number | undefined {
  const id = head.length >= 5 && head[0] === 0 ? new DataView(head.buffer).getInt32(1) : 0;
  return id > 0 ? id : undefined;
}

/** Invalid UTF-8 becomes U+FFFD. Control and bidirectional characters are made visible. */
export function toText(payload: Payload): string {
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(payload.head, { stream: isTruncated(payload) });
  return text.replace(/[^\P{Cc}\t\n\r]|[\p{Bidi_Control}\ufeff]/gu, (c) => {
    const code = c.charCodeAt(0);
    return code < 0x20 ? String.fromCharCode(0x2400 + code) : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}

export function isBinary(payload: Payload): boolean {
  if (payload.head.some((byte) => byte < 9)) return true;
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(payload.head, { stream: isTruncated(payload) });
    return false;
  } catch {
    return true;
  }
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
}

/** Sixteen bytes per line, with their position and their ASCII characters. */
export function toHexDump(bytes: Uint8Array): string {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const line = bytes.subarray(at, at + 16);
    const ascii = String.fromCharCode(...line).replace(/[^ -~]/g, ".");
    lines.push(`${at.toString(16).padStart(8, "0")}  ${toHex(line).padEnd(47)}  ${ascii}`);
  }
  return lines.join("\n");
}

/** Returns undefined unless the text is pairs of hexadecimal digits, with any white space. */
export function parseHex(text: string): Uint8Array | undefined {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 === 1 || /[^\da-f]/i.test(digits)) return undefined;
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}
