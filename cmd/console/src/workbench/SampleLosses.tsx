import { Notice, plural } from "../ui";
import { verdictOf, type Outcome, type Verdict } from "./preview";

const losses: Verdict[] = ["failed", "rejected", "dropped"];

/** Whether there are samples, and the stages fail on, reject or drop each of them. */
export const losesAll = (outcomes: Outcome[]) =>
  outcomes.length > 0 && outcomes.every((outcome) => losses.includes(verdictOf(outcome)));

/** Reports that no sample passes the stages, or that they fail on some. A filter may well drop some. */
export function SampleLosses({ outcomes }: { outcomes: Outcome[] }) {
  const having = (verdict: Verdict) => outcomes.filter((outcome) => verdictOf(outcome) === verdict);
  const [failed, all] = [having("failed"), losesAll(outcomes)];
  if (!all && failed.length === 0) return null;
  const counts = losses.filter((verdict) => having(verdict).length > 0).map((v) => `${having(v).length} ${v}`);
  const [note] = [...failed, ...outcomes].flatMap((outcome) => outcome.notes);
  return (
    <Notice tone={all ? "danger" : "warning"}>
      {all
        ? `The stages fail on or discard every sample: ${counts.join(", ")}.`
        : `The stages fail on ${failed.length} of ${plural(outcomes.length, "sample")}.`}{" "}
      {note && `Stage ${note.stage}: ${note.message}`}
    </Notice>
  );
}
