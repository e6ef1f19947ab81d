// Chooses the part of a large graph that is drawn.
import { nodeID, type FlowNode, type Graph } from "./graph";

/** More nodes are unreadable, and take dagre too long. */
const maxNodes = 120;

/** An overview with more unconnected topics than this draws none of them. */
const maxUnconnected = 12;

export interface Selection extends Graph {
  /** Nodes that belong to the selection but exceed maxNodes. */
  omitted: number;
  /** Nodes without edges that an overview does not draw. */
  unconnected: number;
}

type Neighbors = Map<string, string[]>;

function neighbors(graph: Graph, direction: "downstream" | "upstream" | "both"): Neighbors {
  const map: Neighbors = new Map();
  const add = (a: string, b: string) => map.get(a)?.push(b) ?? map.set(a, [b]);
  for (const { from, to } of graph.edges) {
    if (direction !== "upstream") add(from, to);
    if (direction !== "downstream") add(to, from);
  }
  return map;
}

/** The distance of each node that is reachable from start, nearest first. */
function reach(start: string, next: Neighbors): Map<string, number> {
  const distances = new Map([[start, 0]]);
  for (const [id, distance] of distances) {
    for (const other of next.get(id) ?? []) if (!distances.has(other)) distances.set(other, distance + 1);
  }
  return distances;
}

/** The ids of the nodes upstream and downstream of a topic, nearest first. */
function lineage(graph: Graph, id: string): string[] {
  const downstream = neighbors(graph, "downstream");
  // Records that the topic's pipeline routes or dead-letters never reach the topic, but belong to its flow.
  const pipeline = id.replace(/^topic:/, "pipeline:");
  const found = [...reach(id, downstream), ...reach(id, neighbors(graph, "upstream"))];
  if (downstream.has(pipeline)) found.push(...reach(pipeline, downstream));
  // A downstream transform also depends on its tables.
  const distances = new Map(found);
  for (const { from, to, kind } of graph.edges) {
    const distance = distances.get(to);
    if (kind === "lookup" && distance !== undefined) found.push([from, distance + 1]);
  }
  return [...new Set(found.sort((a, b) => a[1] - b[1]).map(([other]) => other))];
}

/** The flow of the topic or view named focus, or an overview if focus is empty. */
export function select(graph: Graph, focus: string): Selection {
  if (!focus) return overview(graph);
  const view = nodeID("view", focus);
  const id = graph.nodes.some((node) => node.id === view) ? view : nodeID("topic", focus);
  return restrict(graph, lineage(graph, id), 0);
}

/** Connected flows: first those with a problem or with failures, then the largest. */
function overview(graph: Graph): Selection {
  const links = neighbors(graph, "both");
  const troubled = new Set(graph.nodes.filter((node) => node.problem ?? node.failed).map((node) => node.id));
  const seen = new Set<string>();
  const flows: { ids: string[]; troubled: boolean }[] = [];
  const alone: FlowNode[] = [];
  for (const node of graph.nodes) {
    if (!links.has(node.id) && !troubled.has(node.id)) alone.push(node);
    else if (!seen.has(node.id)) {
      const ids = [...reach(node.id, links).keys()];
      for (const id of ids) seen.add(id);
      flows.push({ ids, troubled: ids.some((id) => troubled.has(id)) });
    }
  }
  flows.sort((a, b) => Number(b.troubled) - Number(a.troubled) || b.ids.length - a.ids.length);
  const drawn = alone.length <= maxUnconnected ? alone : [];
  return restrict(
    graph,
    [...flows.flatMap((flow) => flow.ids), ...drawn.map((node) => node.id)],
    alone.length - drawn.length,
  );
}

function restrict(graph: Graph, ids: string[], unconnected: number): Selection {
  const kept = new Set(ids.slice(0, maxNodes));
  return {
    nodes: graph.nodes.filter((node) => kept.has(node.id)),
    edges: graph.edges.filter((edge) => kept.has(edge.from) && kept.has(edge.to)),
    omitted: ids.length - kept.size,
    unconnected,
  };
}

/** Splits a graph into its connected parts, the largest first. */
export function components(graph: Graph): Graph[] {
  const links = neighbors(graph, "both");
  const seen = new Set<string>();
  const parts: Graph[] = [];
  for (const { id } of graph.nodes) {
    if (seen.has(id)) continue;
    const ids = reach(id, links);
    for (const other of ids.keys()) seen.add(other);
    parts.push({ nodes: graph.nodes.filter((n) => ids.has(n.id)), edges: graph.edges.filter((e) => ids.has(e.from)) });
  }
  return parts.sort((a, b) => b.nodes.length - a.nodes.length);
}
