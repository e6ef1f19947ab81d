import type { Int } from "../api";

/** One version of a stored module. */
export interface Module {
  name: string;
  version: number;
  sha256: string;
  size: Int;
  abi: string;
  created_at: string;
}
