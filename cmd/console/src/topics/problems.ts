// The problems of pipelines, views and derivations, by the rules of "wasmill status".
import type { Derivation, Pipeline, TransformKind, View } from "./types";

export interface Problem {
  state: "Paused" | "Failing" | "Discarding";
  message: string;
}

/** The problems of a transform, the most urgent first. */
export function problemsOf(transform: Pipeline | View | Derivation): Problem[] {
  const { pause_reason: pause, progress } = "progress" in transform ? transform : ({} as Partial<Derivation>);
  const open = transform.failures?.find((failure) => failure.breaker_open);
  // Every partition of a paused derivation repeats the reason.
  const errors = new Set(progress?.map(({ error }) => error).filter((error) => error !== pause));
  const found: [Problem["state"], string | undefined][] = [
    ["Paused", pause],
    ["Failing", transform.error ?? (open && `${open.module} fails on all records: ${open.last_error}`)],
    ...[...errors].map((error): ["Failing", string | undefined] => ["Failing", error]),
    ["Discarding", transform.account?.problem],
  ];
  return found.flatMap(([state, message]) => (message ? [{ state, message }] : []));
}

const discardRemedies: Record<TransformKind, string> = {
  pipeline: "Fix the stage. The on_error policies reject and dead_letter prevent such losses.",
  view: "The topic still has the records. Fix the stage and read them again.",
  derivation: "Fix the stage and replay the records. The on_error policies pause and dead_letter prevent such losses.",
};

export function remedyOf(kind: TransformKind, { state }: Problem): string | undefined {
  if (state === "Paused") return "The derivation has paused itself. Change its stages, or fix the cause and resume it.";
  return state === "Discarding" ? discardRemedies[kind] : undefined;
}
