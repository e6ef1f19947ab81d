// Converts a key or value that a user has typed to the fields of a record.
import { errorMessage, request, type EncodeResult } from "../api";
import { isJSON } from "./json";
import { parseHex, type KeyValue } from "./payload";

export const encodings = { text: "Text", json: "JSON", hex: "Hex", schema: "Schema" };

export interface Input {
  text: string;
  encoding: string;
  /** Used by the encoding "schema". */
  subject: string;
}

/** Starts with the schema that the topic requires, if any. */
export function initialInput(field: "key" | "value", topic: string, config: Record<string, string>): Input {
  const required = config[`${field}.schema.subject`];
  return { text: "", encoding: required ? "schema" : "text", subject: required || `${topic}-${field}` };
}

/** Returns a message if the text is not valid in its encoding. */
export function inputError({ text, encoding }: Input): string | undefined {
  if (encoding === "json" && !isJSON(text)) return "Enter valid JSON, or select Text.";
  if (encoding === "schema" && !isJSON(text)) return "Enter JSON to encode with the schema.";
  return encoding === "hex" && !parseHex(text) ? "Enter pairs of hexadecimal digits." : undefined;
}

/** The input must be valid. JSON is sent as typed, which keeps its numbers exact. */
export async function encode(field: "key" | "value", { text, encoding, subject }: Input): Promise<KeyValue> {
  if (encoding === "hex") return { [`${field}_b64`]: parseHex(text)?.toBase64() ?? "" };
  if (encoding !== "schema") return { [field]: text };
  try {
    const { value_b64 } = await request<EncodeResult>("/v1/encode", { json: { subject, json: text } });
    return { [`${field}_b64`]: value_b64 };
  } catch (cause) {
    throw new Error(`${field === "key" ? "Key" : "Value"}: ${errorMessage(cause)}`, { cause });
  }
}
