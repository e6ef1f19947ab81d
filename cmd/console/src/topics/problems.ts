// The problems of pipelines, views and derivations, by the rules of "wasmill status".
import type { Account, Derivation, Pipeline, RecordPosition, View } from "../api";
import type { TransformKind } from "./types";

export interface Problem {
  state: "Paused" | "Failing" | "Discarding" | "Halted" | "Warning";
  message: string;
  /** When it began, if the brokers know. */
  since?: string;
  /** When it last affected a record. */
  last?: string;
  /** The record that it last affected, if the brokers know. */
  record?: RecordPosition;
}

/** The problem of an account, with the reason of the last discarded record. */
function discardsOf(account: Account | undefined): string | undefined {
  if (!account?.problem) return undefined;
  const reason = account.discarded.last_reason ?? "";
  return account.problem.includes(reason) ? account.problem : `${account.problem}: ${reason}`;
}

/** The problems of a transform, the most urgent first. */
export function problemsOf(transform: Pipeline | View | Derivation): Problem[] {
  const derivation: Partial<Derivation> = "progress" in transform ? transform : {};
  const { account } = transform;
  const error = "error" in transform ? transform.error : undefined;
  const open = transform.failures?.find((failure) => failure.breaker_open);
  // Every partition of a paused derivation repeats the reason.
  const errors = new Set(derivation.progress?.map((p) => p.error).filter((text) => text !== derivation.pause_reason));
  const found: (Omit<Problem, "message"> & { message?: string })[] = [
    {
      state: "Paused",
      message: derivation.pause_reason,
      since: derivation.updated_at,
      record: derivation.paused_record,
    },
    error || !open
      ? { state: "Failing", message: error }
      : {
          state: "Failing",
          message: `stage ${open.stage} (${open.module}) fails on all records: ${open.last_error}`,
          since: open.breaker_open_since,
          last: open.last_at,
        },
    ...[...errors].map((message) => ({ state: "Failing" as const, message, since: derivation.failing_since })),
    {
      state: "Discarding",
      message: discardsOf(account),
      since: account?.problem_since,
      last: account?.discarded.last_at,
      record: derivation.discarded_record,
    },
  ];
  return found.filter((problem): problem is Problem => Boolean(problem.message));
}

const discardRemedies: Record<TransformKind, string> = {
  pipeline: "Fix the stage. The on_error policies reject and dead_letter prevent such losses.",
  view: "The topic still has the records. Fix the stage and read them again.",
  derivation:
    "Fix the stage, and remove its on_error policy so that it pauses instead. The source still has the records. " +
    "To accept the loss, pause and resume the derivation.",
};

const missedRemedy =
  "The records were deleted before the derivation read them. Raise the source's retention, and watch the lag. " +
  "To accept the loss, pause and resume the derivation.";

/** Whether the last discarded records were missed, rather than lost by a stage. */
function lastMissed({ missed, discarded }: Account): boolean {
  return missed.last_at !== undefined && missed.last_at === discarded.last_at;
}

export function remedyOf(kind: TransformKind, { state }: Problem, account?: Account): string | undefined {
  if (state === "Paused") return "The derivation has paused itself. Change its stages, or fix the cause and resume it.";
  if (state !== "Discarding") return undefined;
  return account && lastMissed(account) ? missedRemedy : discardRemedies[kind];
}
