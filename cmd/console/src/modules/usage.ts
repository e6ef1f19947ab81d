// Finds the transforms that use each module version.
import { useQuery } from "@tanstack/react-query";
import { Loader, path, queryClient, type Derivation, type Pipeline, type Topic, type View } from "../api";
import type { Chain, TransformKind } from "../topics/types";
import { plural } from "../ui";

/** The API has no list of pipelines, so each of them takes a request. */
const maxPipelines = 200;

/** A transform that has a module version in one of its stages. */
export interface Use {
  module: string;
  version: number | undefined;
  kind: TransformKind;
  name: string;
  /** The topic that the transform reads. */
  topic: string;
  /** The stage belongs to the candidate of a pipeline. */
  candidate: boolean;
}

export interface Usage {
  uses: Use[];
  /** The ways in which the uses are incomplete. */
  gaps: string[];
  /** URLs that were denied. */
  forbidden: Set<string>;
}

function usesOf(kind: TransformKind, name: string, transform: Pipeline | View | Derivation): Use[] {
  const of = (chain: Chain | undefined, candidate: boolean) =>
    (chain?.stages ?? []).map(({ module, version }) => ({
      module,
      version,
      kind,
      name,
      topic: transform.topic,
      candidate,
    }));
  return [...of(transform, false), ...of("candidate" in transform ? transform.candidate : undefined, true)];
}

async function loadUsage(previous: Usage | undefined, signal: AbortSignal): Promise<Usage> {
  const loader = new Loader(signal, new Set(previous?.forbidden));
  const [topics, views, derivations] = await Promise.all([
    loader.list<Topic>("topics"),
    loader.list<View>("views"),
    loader.list<Derivation>("derivations"),
  ]);
  const urls = topics.filter((t) => t.pipeline_version).map((t) => path`/v1/topics/${t.name}/pipeline`);
  const pipelines = await loader.getAll<Pipeline>(urls.slice(0, maxPipelines), "pipelines");
  if (urls.length > maxPipelines)
    loader.gaps.add(`Only ${maxPipelines} of ${plural(urls.length, "pipeline")} were searched.`);
  const uses = [
    ...pipelines.map((p) => usesOf("pipeline", p.topic, p)),
    ...views.map((v) => usesOf("view", v.name, v)),
    ...derivations.map((d) => usesOf("derivation", d.name, d)),
  ];
  // Every transform has a stage, so one without stages has been redacted.
  if (uses.some((list) => list.length === 0))
    loader.gaps.add("You lack permission to see the stages of some transforms.");
  return { uses: uses.flat(), gaps: [...loader.gaps], forbidden: loader.forbidden };
}

export function useUsage() {
  return useQuery({
    queryKey: ["module-usage"],
    queryFn: ({ queryKey, signal }): Promise<Usage> =>
      loadUsage(queryClient.getQueryData<Usage>(queryKey), AbortSignal.any([signal, AbortSignal.timeout(60_000)])),
    refetchInterval: 15_000,
  });
}
