// The broker omits its own topics from the topic list, but describes them by name.
import { useQuery } from "@tanstack/react-query";
import { hasStatus, path, request, type Derivation, type Topic } from "../api";

const fixedNames = ["__consumer_groups", "__schema_registry", "__transactions", "__work_queues"];
const statePrefix = "__derivation_state_";

/** By Kafka's convention, the topics of tools such as Kafka Connect also begin with an underscore. */
export const isInternal = (name: string) => name.startsWith("_");

export const isBrokerOwned = (name: string) => fixedNames.includes(name) || name.startsWith(statePrefix);

async function load(signal: AbortSignal): Promise<Topic[]> {
  const { derivations } = await request<{ derivations: Derivation[] }>("/v1/derivations", { signal });
  const topics: Topic[] = [];
  for (const name of [...fixedNames, ...derivations.map(({ id }) => statePrefix + id)]) {
    try {
      topics.push(await request<Topic>(path`/v1/topics/${name}`, { signal }));
    } catch (error) {
      if (!hasStatus(error, 404) && !hasStatus(error, 403)) throw error;
    }
  }
  return topics;
}

/** The broker's own topics that exist and that the user may describe. */
export function useBrokerTopics(enabled: boolean) {
  return useQuery({
    queryKey: ["broker topics"],
    queryFn: ({ signal }) => load(signal),
    enabled,
    refetchInterval: 30_000,
  });
}
