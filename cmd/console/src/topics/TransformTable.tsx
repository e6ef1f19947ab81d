import { Database, Pause, Play, Trash2 } from "lucide-react";
import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import { path, request, useAction, type Derivation, type Pipeline, type ResourceProblem, type View } from "../api";
import { RebuildButton, RebuildProgress } from "../derivations/Rebuild";
import { ProblemNotices, toneOf } from "../problems/ProblemNotices";
import { labelOf, resourceURL } from "../problems/resources";
import { problemsOf, useProblems } from "../problems/useProblems";
import {
  Badge,
  Button,
  ConfirmDialog,
  ErrorNotice,
  formatInt,
  LinkButton,
  Notice,
  Table,
  toast,
  type Column,
} from "../ui";
import { AccountSummary } from "./Account";
import { SourceLinks, stateHref, TopicLink, workbenchHref } from "./links";
import { sourcesOf } from "./sources";
import { summarize, type Summary } from "./summary";
import type { TransformKind } from "./types";
import "./account.css";

const deletionEffects = {
  pipeline: "New records will be stored without being transformed.",
  view: "Consumers of the view will fail. The topic keeps its records.",
  derivation: "Its progress and state are deleted. The output topic keeps its records.",
};

interface Row extends Summary {
  kind: TransformKind;
  name: string;
  transform: Pipeline | View | Derivation;
  url: string;
}

export function row(kind: Row["kind"], name: string, transform: Row["transform"]): Row {
  return { ...summarize(transform), kind, name, url: resourceURL({ kind, name }), transform };
}

const isPaused = ({ transform }: Row) => "paused" in transform && transform.paused === true;

function Status({ of, problems }: { of: Row; problems: ResourceProblem[] }) {
  const problem = problems.find(({ kind, name }) => kind === of.kind && name === of.name);
  if (problem) return <Badge tone={toneOf(problem)}>{labelOf(problem.condition)}</Badge>;
  return isPaused(of) ? <Badge tone="warning">Paused</Badge> : <Badge tone="success">Active</Badge>;
}

function Name({ kind, name, transform, modules }: Row) {
  return (
    <div className="transform-names">
      <Link href={workbenchHref(kind, name, transform.topic)} title="Open in the workbench">
        {name}
      </Link>
      <div className="mono small muted">{modules}</div>
    </div>
  );
}

function Destination({ kind, name, transform }: Row) {
  if ("output" in transform)
    return (
      <div className="transform-names">
        <SourceLinks derivation={transform} /> → <TopicLink name={transform.output} />
      </div>
    );
  if (kind === "view") return <Link href={path`/topics/${name}/records`}>Read the view</Link>;
  const target = transform.stages?.find((stage) => stage.dead_letter_topic)?.dead_letter_topic;
  return (
    target && (
      <div className="transform-names">
        Dead letters: <TopicLink name={target} />
      </div>
    )
  );
}

const kindColumn: Column<Row> = { header: "Type", cell: (r) => labelOf(r.kind) };

interface Props {
  rows: Row[];
  /** Lists derivations alone, with a filter. */
  derivations?: boolean;
  empty: ReactNode;
}

/** Transforms with their problems, warnings and actions. */
export function TransformTable({ rows, derivations, empty }: Props) {
  const [deleting, setDeleting] = useState<Row>();
  const problems = problemsOf(
    useProblems(derivations ? ["derivation"] : ["derivation", "view", "pipeline"]).data,
    rows,
  );
  const toggle = useAction((r: Row) => request(r.url, { method: "PATCH", json: { paused: !isPaused(r) } }));

  async function remove({ url, kind, name, transform }: Row) {
    await request(url, { method: "DELETE", headers: { "If-Match": `"${transform.version}"` } });
    toast(`Deleted ${kind} ${name}.`);
  }

  return (
    <>
      <ErrorNotice error={toggle.error} />
      <ProblemNotices problems={problems} />
      {[...new Set(rows.flatMap((r) => r.transform.warnings ?? []))].map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
      <Table
        fit
        label={derivations ? "Derivations" : "Transforms"}
        rows={rows}
        rowKey={(r) => r.url}
        filter={
          derivations
            ? ({ name, transform: t }) => [name, ...("output" in t ? [...sourcesOf(t), t.output] : [])].join(" ")
            : undefined
        }
        empty={empty}
        columns={[
          ...(derivations ? [] : [kindColumn]),
          { header: "Name", cell: (r) => <Name {...r} />, sort: (r) => r.name, width: "24%" },
          { header: "Output", cell: (r) => <Destination {...r} />, width: "24%" },
          {
            header: "Status",
            cell: (r) => (
              <>
                <Status of={r} problems={problems} />
                {"output" in r.transform && <RebuildProgress derivation={r.transform} />}
              </>
            ),
          },
          { header: "Records", cell: (r) => <AccountSummary name={r.name} account={r.account} />, width: "22%" },
          {
            header: "Errors",
            cell: (r) => (
              <span className={r.failed ? "text-danger" : undefined} title={r.lastError}>
                {formatInt(r.failed)}
              </span>
            ),
            numeric: true,
          },
          { header: "Lag", cell: (r) => formatInt(r.lag), sort: (r) => r.lag ?? 0, numeric: true },
          {
            header: "",
            numeric: true,
            cell: (r) => (
              <>
                {r.kind === "derivation" && (
                  <LinkButton small variant="ghost" href={stateHref(r.name)}>
                    <Database />
                    <span className="visually-hidden">State of {r.name}</span>
                  </LinkButton>
                )}
                {r.kind === "derivation" && (
                  <Button
                    small
                    variant="ghost"
                    title={isPaused(r) ? "Resume" : "Pause"}
                    aria-label={`${isPaused(r) ? "Resume" : "Pause"} ${r.name}`}
                    onClick={() => toggle.mutate(r)}
                  >
                    {isPaused(r) ? <Play /> : <Pause />}
                  </Button>
                )}
                {"output" in r.transform && <RebuildButton derivation={r.transform} />}
                <Button
                  small
                  variant="ghost"
                  title="Delete"
                  aria-label={`Delete ${r.kind} ${r.name}`}
                  onClick={() => setDeleting(r)}
                >
                  <Trash2 />
                </Button>
              </>
            ),
          },
        ]}
      />
      {deleting && (
        <ConfirmDialog
          title={`Delete ${deleting.kind}`}
          action="Delete"
          name={deleting.name}
          onSubmit={() => remove(deleting)}
          onClose={() => setDeleting(undefined)}
        >
          <p>{deletionEffects[deleting.kind]}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
