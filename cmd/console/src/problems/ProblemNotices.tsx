import type { ReactNode } from "react";
import { Link } from "wouter";
import type { ProblemAction, ProblemKind, ResourceProblem } from "../api";
import { recordHref } from "../topics/links";
import { Command, Notice, plural, When, type Tone } from "../ui";
import { ProblemActions } from "./ProblemActions";
import { labelOf, problemHref } from "./resources";
import { problemsOf, useProblems } from "./useProblems";
import "./problems.css";

const maxListed = 40;

export const toneOf = ({ condition }: ResourceProblem): Tone =>
  condition === "unknown" ? "neutral" : condition === "warning" ? "warning" : "danger";

/** A problem's cause, beginning, record, remedy and actions. children precede the cause. */
export function ProblemDetails({ problem, children }: { problem: ResourceProblem; children?: ReactNode }) {
  const { cause, since, last_at, record, topic, remedy } = problem;
  return (
    <div className="row problem">
      <div className="grow">
        {children}
        {cause}
        <div className="small">
          <When label={since ? "Since" : "Most recently at"} time={since ?? last_at} />
          {record && topic && (
            <>
              <Link href={recordHref(topic, record)}>Open the record</Link>.{" "}
            </>
          )}
          {remedy}
        </div>
      </div>
      <ProblemActions problem={problem} />
    </div>
  );
}

/** One notice for each problem. */
export function ProblemNotices({ problems }: { problems: ResourceProblem[] }) {
  const seen = new Map<string, number>();
  const notices = problems.slice(0, maxListed).map((problem) => {
    const { kind, name, part, condition } = problem;
    const id = JSON.stringify([kind, name, part, condition]); // an open dialog survives changes of other problems
    seen.set(id, (seen.get(id) ?? 0) + 1);
    return (
      <Notice key={`${id}${seen.get(id)}`} tone={toneOf(problem)}>
        <ProblemDetails problem={problem}>
          <Link href={problemHref(problem)}>{kind === "cluster" ? "Cluster" : `${labelOf(kind)} ${name}`}</Link>
          {part && `, ${part}`}:{" "}
        </ProblemDetails>
      </Notice>
    );
  });
  return (
    <>
      {notices}
      {problems.length > maxListed && (
        <Notice tone="danger">
          {plural(problems.length - maxListed, "more problem")}. Run <Command>status</Command> to list all.
        </Notice>
      )}
    </>
  );
}

/** The problems of one resource. omit lists the actions that the page has elsewhere. */
export function ResourceProblems({ kind, name, omit }: { kind: ProblemKind; name: string; omit?: ProblemAction[] }) {
  const problems = problemsOf(useProblems([kind]).data, [{ kind, name }]);
  return (
    <ProblemNotices problems={problems.map((p) => ({ ...p, actions: p.actions?.filter((a) => !omit?.includes(a)) }))} />
  );
}
