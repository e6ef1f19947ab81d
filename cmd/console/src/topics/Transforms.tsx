import { hasStatus, path, useApi, type Derivation, type Pipeline, type Topic, type View } from "../api";
import { Empty, ErrorNotice, LinkButton, Loading, Notice } from "../ui";
import { workbenchHref } from "./links";
import { sourcesOf } from "./sources";
import { row, TransformTable } from "./TransformTable";

/** The pipeline and views of a topic, and the derivations that read or write it. */
export function Transforms({ topic: { name, pipeline_version } }: { topic: Topic }) {
  const piped = Boolean(pipeline_version);
  const pipeline = useApi<Pipeline | null>(path`/v1/topics/${name}/pipeline`, { enabled: piped, optional: true });
  const views = useApi<{ views: View[] }>("/v1/views");
  const derivations = useApi<{ derivations: Derivation[] }>("/v1/derivations");

  const queries = piped ? [pipeline, views, derivations] : [views, derivations];
  if (queries.some((query) => !query.isFetched)) return <Loading />;
  const forbidden = piped && hasStatus(pipeline.error, 403);
  const error = queries.find((query) => query.error && !hasStatus(query.error, 403))?.error;
  const rows = [
    ...(piped && pipeline.data && !forbidden ? [row("pipeline", name, pipeline.data)] : []),
    ...(views.data?.views ?? []).filter((v) => v.topic === name).map((v) => row("view", v.name, v)),
    ...(derivations.data?.derivations ?? [])
      .filter((d) => sourcesOf(d).includes(name) || d.output === name)
      .map((d) => row("derivation", d.name, d)),
  ];

  return (
    <>
      {forbidden && <Notice tone="neutral">This topic has a pipeline. You lack permission to describe it.</Notice>}
      <ErrorNotice error={error} />
      {(rows.length > 0 || !(forbidden || error)) && (
        <TransformTable
          rows={rows}
          empty={
            <Empty
              title="No transforms"
              action={<LinkButton href={workbenchHref("pipeline", name, name)}>Open the workbench</LinkButton>}
            >
              Filter, redact or route this topic's records with a pipeline, view or derivation.
            </Empty>
          }
        />
      )}
    </>
  );
}
