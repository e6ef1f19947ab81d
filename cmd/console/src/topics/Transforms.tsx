import { Database, Pause, Play, Trash2 } from "lucide-react";
import { useState } from "react";
import { Link } from "wouter";
import { hasStatus, path, request, useAction, useApi } from "../api";
import {
  Badge,
  Button,
  ConfirmDialog,
  Empty,
  ErrorNotice,
  formatInt,
  LinkButton,
  Loading,
  Notice,
  Table,
  toast,
} from "../ui";
import { AccountSummary } from "./Account";
import { stateHref, TopicLink, workbenchHref } from "./links";
import { kindLabels, ProblemNotices, type NamedTransform } from "./ProblemNotices";
import { summarize, type Summary } from "./summary";
import type { Derivation, Pipeline, Topic, View } from "./types";

const deletionEffects = {
  pipeline: "New records will be stored without being transformed.",
  view: "Consumers of the view will fail. The topic keeps its records.",
  derivation: "Its progress and state are deleted. The output topic keeps its records.",
};

interface Row extends Summary, NamedTransform {
  url: string;
}

function row(kind: Row["kind"], name: string, transform: Row["transform"]): Row {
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
      <>
        <TopicLink name={transform.topic} /> → <TopicLink name={transform.output} />
      </>
    );
  if (kind === "view") return <Link href={path`/topics/${name}/records`}>Read the view</Link>;
  const target = transform.stages.find((stage) => stage.dead_letter_topic)?.dead_letter_topic;
  return (
    target && (
      <>
        Dead letters: <TopicLink name={target} />
      </>
    )
  );
}

/** The pipeline and views of a topic, and the derivations that read or write it. */
export function Transforms({ topic: { name, pipeline_version } }: { topic: Topic }) {
  const piped = Boolean(pipeline_version);
  const pipeline = useApi<Pipeline | null>(path`/v1/topics/${name}/pipeline`, { enabled: piped, optional: true });
  const views = useApi<{ views: View[] }>("/v1/views");
  const derivations = useApi<{ derivations: Derivation[] }>("/v1/derivations");
  const [deleting, setDeleting] = useState<Row>();
  const toggle = useAction((r: Row) => request(r.url, { method: "PATCH", json: { paused: !isPaused(r) } }));

  const queries = piped ? [pipeline, views, derivations] : [views, derivations];
  if (queries.some((query) => !query.isFetched)) return <Loading />;
  const forbidden = piped && hasStatus(pipeline.error, 403);
  const error = queries.find((query) => query.error && !hasStatus(query.error, 403))?.error;
  const rows = [
    ...(piped && pipeline.data && !forbidden ? [row("pipeline", name, pipeline.data)] : []),
    ...(views.data?.views ?? []).filter((v) => v.topic === name).map((v) => row("view", v.name, v)),
    ...(derivations.data?.derivations ?? [])
      .filter((d) => d.topic === name || d.output === name)
      .map((d) => row("derivation", d.name, d)),
  ];

  async function remove({ url, kind, name, transform }: Row) {
    await request(url, { method: "DELETE", headers: { "If-Match": `"${transform.version}"` } });
    toast(`Deleted ${kind} ${name}.`);
  }

  return (
    <>
      {forbidden && <Notice tone="neutral">This topic has a pipeline. You lack permission to describe it.</Notice>}
      <ErrorNotice error={error ?? toggle.error} />
      {rows.map((r) => (
        <ProblemNotices key={r.url} kind={r.kind} name={r.name} transform={r.transform} />
      ))}
      {[...new Set(rows.flatMap((r) => r.transform.warnings ?? []))].map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
      {(rows.length > 0 || !(forbidden || error)) && (
        <Table
          label="Transforms"
          rows={rows}
          rowKey={(r) => r.url}
          empty={
            <Empty
              title="No transforms"
              action={<LinkButton href={workbenchHref("pipeline", name, name)}>Open the workbench</LinkButton>}
            >
              Filter, redact or route this topic's records with a pipeline, view or derivation.
            </Empty>
          }
          columns={[
            { header: "Type", cell: (r) => kindLabels[r.kind], width: "100px" },
            {
              header: "Name",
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
            { header: "Lag", cell: (r) => formatInt(r.lag), numeric: true, width: "90px" },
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
      )}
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
