import type { Candidate, TableUser } from "../api";

/** Stages with their statistics. The stages are empty for a user without describe_configs. */
export type Chain = Pick<Candidate, "stages" | "stats" | "failures">;

export type TransformKind = TableUser["kind"];
