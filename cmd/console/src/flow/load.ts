// Loads the flow graph with a bounded number of requests.
import {
  Loader,
  path,
  request,
  type Derivation,
  type Group,
  type Pipeline,
  type Queue,
  type ResourceProblem,
  type Table as LookupTable,
  type View,
} from "../api";
import type { Connector } from "../connectors/types";
import { plural } from "../ui";
import { buildGraph, type Graph, type Resources } from "./graph";
import { sample, type Sample } from "./rates";
import { select } from "./select";

/** The API has no list of pipelines, and its group list omits topics, so each of them takes a request. */
const maxDetails = 60;

export interface Snapshot {
  graph: Graph;
  sample: Sample;
  /** The ways in which the graph is incomplete. */
  gaps: string[];
  /** URLs that were denied. */
  forbidden: Set<string>;
  /** The time that loading took, in milliseconds. */
  elapsed: number;
}

/** Adds partitions to the groups with the most lag. */
async function describeGroups(loader: Loader, groups: Group[]): Promise<Group[]> {
  const urls = groups
    .toSorted((a, b) => Number(b.lag) - Number(a.lag))
    .slice(0, maxDetails)
    .map(({ group }) => path`/v1/groups/${group}`);
  const described = new Map((await loader.getAll<Group>(urls, "groups")).map((group) => [group.group, group]));
  if (groups.length > maxDetails) {
    loader.gaps.add(
      `Of ${plural(groups.length, "group")}, only the ${maxDetails} with the most lag are connected to their topics.`,
    );
  }
  return groups.map((group) => described.get(group.group) ?? group);
}

/** Loads the figures of the drawn pipelines first. */
async function addPipelines(loader: Loader, resources: Resources, focus: string): Promise<void> {
  const all = resources.topics.filter((topic) => topic.pipeline_version).map((topic) => topic.name);
  const drawn = select(buildGraph(resources), focus).nodes.filter((node) => node.kind === "pipeline");
  const wanted = drawn.map((node) => node.name).sort((a, b) => Number(b === focus) - Number(a === focus));
  const names = [...new Set([...wanted, ...all])].slice(0, maxDetails);
  resources.pipelines = await loader.getAll<Pipeline>(
    names.map((name) => path`/v1/topics/${name}/pipeline`),
    "pipelines",
  );
  if (all.length > maxDetails) {
    loader.gaps.add(`Rates and failures are loaded for only ${maxDetails} of ${plural(all.length, "pipeline")}.`);
  }
}

export async function loadFlow(focus: string, previous: Snapshot | undefined, signal: AbortSignal): Promise<Snapshot> {
  const start = performance.now();
  const loader = new Loader(signal, new Set(previous?.forbidden));
  const [{ topics }, { edges }, views, derivations, groups, queues, tables, connectors, problems] = await Promise.all([
    request<Pick<Resources, "topics">>("/v1/topics", { signal }),
    request<Pick<Resources, "edges">>("/v1/flow", { signal }),
    loader.list<View>("views"),
    loader.list<Derivation>("derivations"),
    loader.list<Group>("groups"),
    loader.list<Queue>("queues"),
    loader.list<LookupTable>("tables"),
    loader.list<Connector>("connectors"),
    loader.list<ResourceProblem>("problems"),
  ]);
  const resources: Resources = {
    edges,
    topics,
    views,
    derivations,
    queues,
    tables,
    connectors,
    problems,
    groups: await describeGroups(loader, groups),
    pipelines: [],
  };
  await addPipelines(loader, resources, focus);
  const graph = buildGraph(resources);
  return {
    graph,
    sample: sample(graph, start, previous?.sample),
    gaps: [...loader.gaps],
    forbidden: loader.forbidden,
    elapsed: performance.now() - start,
  };
}
