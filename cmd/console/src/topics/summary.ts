// Summarizes a pipeline, view or derivation for the topic page and the flow graph.
import type { Account, Derivation, Pipeline, View } from "../api";
import { sum } from "./sum";
import type { Chain } from "./types";

export interface Summary {
  /** The modules of the stages, in order. */
  modules: string;
  /** Records that the first stage received. */
  received: bigint;
  /** Records that a stage failed on. */
  failed: bigint;
  lag?: bigint;
  account?: Account;
  lastError?: string;
}

/** The stages that write records: the active ones and those of a canary, but not those of a shadow. */
export function activeChains(transform: Pipeline | View | Derivation): Chain[] {
  const candidate = "candidate" in transform ? transform.candidate : undefined;
  return candidate?.percent || candidate?.partitions?.length ? [transform, candidate] : [transform];
}

export function summarize(transform: Pipeline | View | Derivation): Summary {
  const chains = activeChains(transform);
  const failures = chains.flatMap((chain) => chain.failures ?? []);
  const progress = "progress" in transform ? (transform.progress ?? []) : undefined;
  const rollout = "candidate" in transform && (chains.length > 1 ? "canary" : "shadow");
  const modules = transform.stages?.map((stage) => stage.module).join(" → ");
  return {
    modules: [modules, rollout].filter(Boolean).join(" + ") || "Stages hidden",
    received: sum(chains, (chain) => chain.stats?.[0]?.records ?? 0),
    failed: sum(failures, (failure) => failure.records),
    lag: progress && sum(progress, (partition) => partition.lag),
    account: transform.account,
    lastError: failures[0]?.last_error,
  };
}
