import { Database, Pause, Play, Trash2 } from "lucide-react";
import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import { path, request, useAction } from "../api";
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
import { kindLabels, ProblemNotices, type NamedTransform } from "./ProblemNotices";
import { summarize, type Summary } from "./summary";

const deletionEffects = {
  pipeline: "New records will be stored without being transformed.",
  view: "Consumers of the view will fail. The topic keeps its records.",
  derivation: "Its progress and state are deleted. The output topic keeps its records.",
};

interface Row extends Summary, NamedTransform {
  url: string;
}

export function row(kind: Row["kind"], name: string, transform: Row["transform"]): Row {
  const url = kind === "pipeline" ? path`/v1/topics/${name}/pipeline` : path`/v1/${kind}s/${name}`;
  return { ...summarize(transform), kind, name, url, transform };
}

const isPaused = ({ transform }: Row) => "paused" in transform && transform.paused === true;

function Status(props: Row) {
  if (props.problem) return <Badge tone="danger">{props.problem.state}</Badge>;
  return isPaused(props) ? <Badge tone="warning">Paused</Badge> : <Badge tone="success">Active</Badge>;
}

function Destination({ kind, name, transform }: Row) {
  if ("output" in transform)
    return (
      <div className={transform.inputs ? "transform-inputs" : "truncate"}>
        <SourceLinks derivation={transform} /> → <TopicLink name={transform.output} />
      </div>
    );
  if (kind === "view") return <Link href={path`/topics/${name}/records`}>Read the view</Link>;
  const target = transform.stages?.find((stage) => stage.dead_letter_topic)?.dead_letter_topic;
  return (
    target && (
      <>
        Dead letters: <TopicLink name={target} />
      </>
    )
  );
}

const kindColumn: Column<Row> = { header: "Type", cell: (r) => kindLabels[r.kind], width: "100px" };

interface Props {
  rows: Row[];
  /** Lists derivations alone, with a filter. */
  derivations?: boolean;
  empty: ReactNode;
}

/** Transforms with their problems, warnings and actions. */
export function TransformTable({ rows, derivations, empty }: Props) {
  const [deleting, setDeleting] = useState<Row>();
  const toggle = useAction((r: Row) => request(r.url, { method: "PATCH", json: { paused: !isPaused(r) } }));

  async function remove({ url, kind, name, transform }: Row) {
    await request(url, { method: "DELETE", headers: { "If-Match": `"${transform.version}"` } });
    toast(`Deleted ${kind} ${name}.`);
  }

  return (
    <>
      <ErrorNotice error={toggle.error} />
      {rows.map((r) => (
        <ProblemNotices key={r.url} kind={r.kind} name={r.name} transform={r.transform} />
      ))}
      {[...new Set(rows.flatMap((r) => r.transform.warnings ?? []))].map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
      <Table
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
          {
            header: "Name",
            sort: (r) => r.name,
            cell: (r) => (
              <Link href={workbenchHref(r.kind, r.name, r.transform.topic)} title="Open in the workbench">
                {r.name}
              </Link>
            ),
          },
          {
            header: "Stages",
            cell: (r) => (
              <span className="mono" title={r.modules}>
                {r.modules}
              </span>
            ),
          },
          { header: "Output", cell: (r) => <Destination {...r} />, width: "18%" },
          { header: "Status", cell: (r) => <Status {...r} />, width: "105px" },
          { header: "Records", cell: (r) => <AccountSummary name={r.name} account={r.account} />, width: "22%" },
          {
            header: "Errors",
            cell: (r) => (
              <span className={r.failed ? "text-danger" : undefined} title={r.lastError}>
                {formatInt(r.failed)}
              </span>
            ),
            numeric: true,
            width: "75px",
          },
          { header: "Lag", cell: (r) => formatInt(r.lag), sort: (r) => r.lag ?? 0, numeric: true, width: "90px" },
          {
            header: "",
            numeric: true,
            width: "132px",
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
