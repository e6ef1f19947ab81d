import type { Int } from "../api";
import type { TransformKind } from "../topics/types";

/** A compacted topic that stages read by key. Each broker has a copy. */
export interface LookupTable {
  name: string;
  /** The state of the worst copy. */
  state: "ready" | "loading" | "stale" | "over_quota" | "failed" | "unknown";
  error?: string;
  /** keys, bytes and lag are the maximum of the copies. */
  keys: Int;
  bytes: Int;
  lag: Int;
  /** hits and misses are the sum of the copies, since each broker started. */
  hits: Int;
  misses: Int;
  used_by: { kind: TransformKind; name: string }[] | null;
}
