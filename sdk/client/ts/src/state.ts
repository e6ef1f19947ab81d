/** Selects entries of a derivation's state. */
export interface StateQuery {
  /** One key. It excludes `prefix`. */
  key?: string | Uint8Array;
  prefix?: string | Uint8Array;
  /** Only greater keys, to continue a partition that reports `more`. */
  after?: string | Uint8Array;
  /** The source partition: all by default. */
  partition?: number;
  /** The module's name, if several stages keep state. */
  stage?: string;
  /** Entries per partition: 100 by default. */
  limit?: number;
}

export function percentEncode(value: string | number | Uint8Array): string {
  if (typeof value !== "object") return encodeURIComponent(value);
  return Array.from(value, (byte) => `%${byte.toString(16).padStart(2, "0")}`).join("");
}

export function statePath(derivation: string, query: StateQuery): string {
  const parameters = (["key", "prefix", "after", "partition", "stage", "limit"] as const).flatMap((name) => {
    const value = query[name];
    return value === undefined ? [] : [`${name}=${percentEncode(value)}`];
  });
  return `/v1/derivations/${encodeURIComponent(derivation)}/state?${parameters.join("&")}`;
}
