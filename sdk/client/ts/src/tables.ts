/** Anything but "ready" delays the stages that read the table. "unknown" is a broker that did not respond. */
export type TableState = "ready" | "loading" | "stale" | "over_quota" | "failed" | "unknown";

interface TableFigures {
  state: TableState;
  error?: string;
  keys: number;
  bytes: number;
  /** The offsets of the topic that are not loaded yet. */
  lag: number;
  /** Lookups that found their key, since the broker started. */
  hits: number;
  misses: number;
}

/** One broker's copy of a table. */
export interface TableCopy extends TableFigures {
  broker: string;
  max_bytes: number;
  /** Keys that are stored in several partitions. */
  conflicts: number;
}

/** A compacted topic that stages read by key. Hits and misses are the sums of the copies; the rest is their worst case. */
export interface Table extends TableFigures {
  name: string;
  used_by: { kind: "pipeline" | "view" | "derivation"; name: string }[];
  copies: TableCopy[];
}
