import { Link } from "wouter";
import type { Derivation, Pipeline, View } from "../api";
import { Notice, When } from "../ui";
import { recordHref, workbenchHref } from "./links";
import { PauseActions } from "./PauseActions";
import { problemsOf, remedyOf } from "./problems";
import type { TransformKind } from "./types";
import "./account.css";

export const kindLabels = { pipeline: "Pipeline", view: "View", derivation: "Derivation" };

export interface NamedTransform {
  kind: TransformKind;
  name: string;
  transform: Pipeline | View | Derivation;
}

/** One notice for each problem of a transform, with its beginning and its remedy. */
export function ProblemNotices({ kind, name, transform }: NamedTransform) {
  return problemsOf(transform).map((problem, n) => {
    const paused = problem.state === "Paused" && "progress" in transform ? transform : undefined;
    const { record } = problem;
    return (
      <Notice key={`${problem.state}/${n}`} tone="danger">
        <div className="row problem">
          <div className="grow">
            <Link href={workbenchHref(kind, name, transform.topic)}>
              {kindLabels[kind]} {name}
            </Link>
            : {problem.message}
            <div className="small">
              <When label="Since" time={problem.since} />
              {!problem.since && <When label="Most recently at" time={problem.last} />}
              {record && (
                <>
                  <Link href={recordHref(transform.topic, record)}>Open the record</Link>.{" "}
                </>
              )}
              {remedyOf(kind, problem, transform.account)}
            </div>
          </div>
          {paused && <PauseActions derivation={paused} />}
        </div>
      </Notice>
    );
  });
}
