import { useState, type ReactNode } from "react";
import { Button, Empty, formatCompact, Loading, Notice, plural } from "../ui";
import { OutcomeCard, tones } from "./OutcomeCard";
import { verdictOf, verdicts, type Preview, type Verdict } from "./preview";
import type { PreviewState } from "./usePreview";

interface Props {
  state: PreviewState;
  onRetry: () => void;
  /** Replaces the records, if there are none to show. */
  placeholder?: ReactNode;
}

export function PreviewPane({ state: { preview, error, pending }, onRetry, placeholder }: Props) {
  const [chosen, setChosen] = useState<Verdict>();
  const outcomes = (preview?.outcomes ?? []).map((outcome) => ({ outcome, verdict: verdictOf(outcome) }));
  const count = (verdict: Verdict) => outcomes.filter((o) => o.verdict === verdict).length;
  const filter = chosen && count(chosen) > 0 ? chosen : undefined;
  const fuel = outcomes.reduce((sum, { outcome }) => sum + outcome.fuel, 0);
  if (placeholder) return placeholder;
  return (
    <>
      <div className="row wb-summary" role="group" aria-label="Verdicts">
        <Button small aria-pressed={!filter} onClick={() => setChosen(undefined)}>
          {plural(outcomes.length, "record")}
        </Button>
        {verdicts.filter(count).map((verdict) => (
          <Button
            key={verdict}
            small
            aria-pressed={filter === verdict}
            onClick={() => setChosen(filter === verdict ? undefined : verdict)}
          >
            <span className={`wb-dot tone-${tones[verdict]}`} /> {count(verdict)} {verdict}
          </Button>
        ))}
        <span className="grow" />
        <span className="row muted small" role="status">
          {pending ? (
            <>
              <span className="spinner" /> Running…
            </>
          ) : (
            !error && fuel > 0 && `${formatCompact(fuel / outcomes.length)} fuel per record`
          )}
        </span>
      </div>
      {error && (
        <Notice tone="warning">
          Stage {error.stage} could not run. {preview && "The results below are from an earlier draft. "}
          {!error.invalid && (
            <Button small onClick={onRetry}>
              Retry
            </Button>
          )}
        </Notice>
      )}
      <div className="wb-row wb-sides muted small">
        <span>Before</span>
        <span>After</span>
      </div>
      <div
        className={error ? "wb-outcomes wb-stale" : "wb-outcomes"}
        role="group"
        aria-label="Results"
        aria-busy={pending}
        tabIndex={0}
      >
        {outcomes.length === 0 && (pending ? <Loading label="Running the stages…" /> : <Empty title="No results" />)}
        {outcomes.map(
          ({ outcome, verdict }) =>
            (!filter || filter === verdict) && <OutcomeCard key={outcome.sample.label} outcome={outcome} />,
        )}
      </div>
      {preview && <Logs preview={preview} />}
    </>
  );
}

function Logs({ preview }: { preview: Preview }) {
  const lines = preview.stages.flatMap((stage, i) => stage.logs.map((log) => ({ ...log, stage: i })));
  const omitted = preview.stages.reduce((sum, stage) => sum + stage.logsOmitted, 0);
  if (lines.length + omitted === 0) return null;
  return (
    <details className="wb-logs" open>
      <summary>
        Logs ({plural(lines.length, "line")}
        {omitted > 0 && `, ${omitted} omitted`})
      </summary>
      <div className="mono" role="group" aria-label="Logs" tabIndex={0}>
        {lines.map(({ stage, level, line }, i) => (
          <div key={i}>
            <span className={level === "error" ? "text-danger" : level === "warn" ? "text-warning" : "muted"}>
              stage {stage} {level}
            </span>{" "}
            {line}
          </div>
        ))}
      </div>
    </details>
  );
}
