import { Play } from "lucide-react";
import { Link } from "wouter";
import { errorMessage, path, request, useAction } from "../api";
import { Button, Notice, toast } from "../ui";
import { workbenchHref } from "./links";
import { problemsOf, remedyOf } from "./problems";
import type { Derivation, Pipeline, TransformKind, View } from "./types";

export const kindLabels = { pipeline: "Pipeline", view: "View", derivation: "Derivation" };

export interface NamedTransform {
  kind: TransformKind;
  name: string;
  transform: Pipeline | View | Derivation;
}

export function ResumeButton({ name }: { name: string }) {
  const resume = useAction(
    () => request(path`/v1/derivations/${name}`, { method: "PATCH", json: { paused: false } }),
    () => toast(`Resumed derivation ${name}.`),
  );
  return (
    <>
      <Button small busy={resume.isPending} aria-label={`Resume derivation ${name}`} onClick={() => resume.mutate()}>
        <Play /> Resume
      </Button>
      {resume.error && <span className="account-reason">{errorMessage(resume.error)}</span>}
    </>
  );
}

/** One notice for each problem of a transform, with its remedy. */
export function ProblemNotices({ kind, name, transform }: NamedTransform) {
  return problemsOf(transform).map((problem, n) => (
    <Notice key={`${problem.state}/${n}`} tone="danger">
      <div className="row">
        <div className="grow">
          <Link href={workbenchHref(kind, name, transform.topic)}>
            {kindLabels[kind]} {name}
          </Link>
          : {problem.message}
          <div className="small">{remedyOf(kind, problem, transform.account)}</div>
        </div>
        {problem.state === "Paused" && <ResumeButton name={name} />}
      </div>
    </Notice>
  ));
}
