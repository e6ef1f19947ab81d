import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { request, type ProblemKind, type ProblemList, type ResourceProblem } from "../api";

export const clusterKinds: ProblemKind[] = ["cluster", "broker", "topic", "partition", "tier_store"];

/** Polls the problems of some kinds of resources, or of all. */
export function useProblems(kinds?: ProblemKind[]): UseQueryResult<ResourceProblem[]> {
  const query = { kinds: kinds?.join(",") };
  return useQuery({
    queryKey: ["/v1/problems", query],
    queryFn: async () => {
      const start = performance.now();
      const { problems } = await request<ProblemList>("/v1/problems", { query });
      return { problems, elapsed: performance.now() - start };
    },
    select: ({ problems }) => problems,
    // A large cluster is polled less often.
    refetchInterval: ({ state }) => Math.min(15_000, Math.max(2000, 10 * (state.data?.elapsed ?? 0))),
    gcTime: 0,
  });
}

/** The problems of some resources, and those of checks that could not run. */
export function problemsOf(
  all: ResourceProblem[] = [],
  resources: { kind: string; name: string }[],
): ResourceProblem[] {
  const wanted = new Set(resources.map(({ kind, name }) => `${kind}/${name}`));
  return all.filter(({ kind, name, condition }) => condition === "unknown" || wanted.has(`${kind}/${name}`));
}
