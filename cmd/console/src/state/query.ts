// The selection of a derivation's state that the page keeps in its URL.
import { path, type StatePartition } from "../api";
import { payloadOf, toHex } from "../records/payload";

/** An empty field selects everything. */
export interface Selection {
  stage: string;
  key: string;
  /** Not empty if `key` is a whole key instead of a prefix. */
  exact: string;
  partition: string;
  /** Only greater keys. It is hexadecimal, because a key need not be text. */
  after: string;
}

function queryOf(fields: object): string {
  return new URLSearchParams(Object.entries(fields).filter(([, value]) => value !== "")).toString();
}

export function pageHref(derivation: string, selection: Selection): string {
  return path`/derivations/${derivation}/state?` + queryOf(selection);
}

export function stateURL(derivation: string, { stage, key, exact, partition, after }: Selection): string {
  const bound = /^([\da-f]{2})+$/.test(after) ? `after=${after.replace(/../g, "%$&")}` : "";
  const query = [queryOf({ stage, partition, [exact ? "key" : "prefix"]: key }), bound].filter(Boolean).join("&");
  return path`/v1/derivations/${derivation}/state` + (query && `?${query}`);
}

/** The selection of the entries that follow those of a partition. */
export function following(selection: Selection, { partition, entries }: StatePartition): Selection {
  const last = payloadOf(entries.at(-1) ?? {}, "key", Infinity);
  const after = last ? toHex(last.head).replaceAll(" ", "") : selection.after;
  return { ...selection, partition: String(partition), after };
}
