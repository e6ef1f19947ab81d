import { Badge, Button, formatInt, plural } from "../ui";
import { reference, type Candidate, type Pipeline, type Stage } from "./model";

export type RolloutKind = "promote" | "rollback" | "delete";

function Chain({ stages }: { stages: Stage[] }) {
  return <code className="wb-chain">{stages.map(reference).join(" → ") || "no stages"}</code>;
}

/** The deployed write pipeline and its candidate. */
export function Rollout({ pipeline, onAction }: { pipeline: Pipeline; onAction: (kind: RolloutKind) => void }) {
  const { candidate } = pipeline;
  const failures = [...(pipeline.failures ?? []), ...(candidate?.failures ?? [])];
  return (
    <section className="wb-rollout" aria-label="Deployed pipeline">
      <div className="row">
        <Badge tone="success">Active</Badge>
        <Chain stages={pipeline.stages} />
        <span className="muted small grow">
          version {pipeline.version}
          {pipeline.all_writes && ", all writes"}
        </span>
        {!candidate && (
          <Button small onClick={() => onAction("rollback")}>
            Roll back
          </Button>
        )}
        <Button small variant="ghost" onClick={() => onAction("delete")}>
          Delete pipeline
        </Button>
      </div>
      {candidate && (
        <div className="row">
          <Badge tone="warning">{shareOf(candidate)}</Badge>
          <Chain stages={candidate.stages} />
          <span className="muted small grow">{progressOf(candidate)}</span>
          <Button small onClick={() => onAction("rollback")}>
            Roll back
          </Button>
          <Button small variant="primary" onClick={() => onAction("promote")}>
            Promote
          </Button>
        </div>
      )}
      {candidate?.comparison?.samples && (
        <details className="small">
          <summary>Recent differences</summary>
          {candidate.comparison.samples.map(({ key, active, candidate, differs, message }, i) => (
            <div key={i}>
              <code>{key ?? "(no key)"}</code>: {active} now, {candidate} by the candidate; differs in{" "}
              {differs.join(", ")}. {message}
            </div>
          ))}
        </details>
      )}
      {[candidate?.comparison?.problem, ...(pipeline.warnings ?? [])].map(
        (text, i) =>
          text && (
            <p key={i} className="small text-warning">
              {text}
            </p>
          ),
      )}
      {failures.map(({ module, records, last_error }, i) => (
        <p key={i} className="small text-danger">
          {module} failed on {plural(records, "record")}: {last_error}
        </p>
      ))}
    </section>
  );
}

function shareOf({ percent, partitions }: Candidate): string {
  if (percent) return `Canary ${percent}%`;
  return partitions?.length ? `Canary on partitions ${partitions.join(", ")}` : "Shadow";
}

function progressOf({ comparison: c, stats }: Candidate): string {
  if (!c) return `${plural(stats?.[0]?.records ?? 0, "record")} processed`;
  return `${formatInt(c.compared)} compared, ${formatInt(c.differing)} different, ${formatInt(c.skipped)} skipped`;
}
