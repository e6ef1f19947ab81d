import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { Loader, path, queryClient, type Derivation, type Pipeline, type Topic, type View } from "../api";
import { needsAttention } from "../connectors/summary";
import type { Connector } from "../connectors/types";
import type { NamedTransform } from "../topics/ProblemNotices";
import { problemsOf } from "../topics/problems";

interface Troubled {
  transforms: NamedTransform[];
  connectors: Connector[];
  /** What could not be checked. */
  gaps: string[];
  forbidden: Set<string>;
  /** The time that loading took, in milliseconds. */
  elapsed: number;
}

async function load(loader: Loader): Promise<Troubled> {
  const start = performance.now();
  const [topics, views, derivations, connectors] = await Promise.all([
    loader.list<Topic>("topics"),
    loader.list<View>("views"),
    loader.list<Derivation>("derivations"),
    loader.list<Connector>("connectors"),
  ]);
  const urls = topics.filter((topic) => topic.pipeline_version).map(({ name }) => path`/v1/topics/${name}/pipeline`);
  const pipelines = await loader.getAll<Pipeline>(urls, "pipelines");
  const all = [
    ...derivations.map((transform): NamedTransform => ({ kind: "derivation", name: transform.name, transform })),
    ...views.map((transform): NamedTransform => ({ kind: "view", name: transform.name, transform })),
    ...pipelines.map((transform): NamedTransform => ({ kind: "pipeline", name: transform.topic, transform })),
  ];
  return {
    transforms: all.filter(({ transform }) => problemsOf(transform).length > 0),
    connectors: connectors.filter(needsAttention),
    gaps: [...loader.gaps],
    forbidden: loader.forbidden,
    elapsed: performance.now() - start,
  };
}

/** Polls all pipelines, views, derivations and connectors for problems. */
export function useTroubledTransforms(): UseQueryResult<Troubled> {
  return useQuery({
    queryKey: ["troubled transforms"],
    queryFn: ({ queryKey, signal }): Promise<Troubled> =>
      load(
        new Loader(
          AbortSignal.any([signal, AbortSignal.timeout(120_000)]),
          new Set(queryClient.getQueryData<Troubled>(queryKey)?.forbidden),
        ),
      ),
    // Each pipeline takes a request, so a large cluster is polled less often.
    refetchInterval: ({ state }) => Math.max(5000, 5 * (state.data?.elapsed ?? 0)),
    gcTime: 0,
  });
}
