// Adds figures and consumer groups to the broker's graph of the flow.
import type {
  Account,
  ConnectorKind,
  Derivation,
  FlowEdge as ServedEdge,
  Group,
  Pipeline,
  Queue,
  ResourceProblem,
  Table as LookupTable,
  Topic,
  View,
} from "../api";
import { summarize as summarizeConnector } from "../connectors/summary";
import type { Connector } from "../connectors/types";
import { sum } from "../topics/sum";
import { activeChains, summarize } from "../topics/summary";
import type { Chain } from "../topics/types";
import { formatInt, plural } from "../ui/format";

export type NodeKind = "topic" | "pipeline" | "view" | "derivation" | "group" | "queue" | ConnectorKind;
export type EdgeKind = "records" | "route" | "dead-letter" | "read" | "lookup";

export interface FlowNode {
  id: string;
  kind: NodeKind;
  name: string;
  /** A short description, such as the modules of a pipeline. */
  detail: string;
  /** Records that the node has stored, processed or consumed. The source of its rate. */
  counter?: bigint;
  /** Changes when the counters of the node and of its edges restart. */
  epoch?: string;
  /** Records that a stage failed on. */
  failed?: bigint;
  /** Lag, or the backlog of a queue. */
  lag?: bigint;
  /** The first of its problems. */
  problem?: ResourceProblem;
  account?: Account;
  paused?: boolean;
  /** The most recent error of a stage. */
  lastError?: string;
  /** The topic that a transform reads. */
  source?: string;
  /** The topic receives dead letters. */
  deadLetters?: boolean;
  /** Stages read the topic by key. */
  table?: LookupTable;
}

export interface FlowEdge {
  id: string;
  from: string;
  to: string;
  kind: EdgeKind;
  /** Records that have passed the edge, if the broker counts them. */
  counter?: bigint;
}

export interface Graph {
  nodes: FlowNode[];
  edges: FlowEdge[];
}

const edgeKinds = {
  read: "read",
  lookup: "lookup",
  records: "records",
  reply: "records",
  route: "route",
  dead_letter: "dead-letter",
} as const satisfies Record<string, EdgeKind>;

export interface Resources {
  edges: ServedEdge[];
  topics: Topic[];
  pipelines: Pipeline[];
  views: View[];
  derivations: Derivation[];
  groups: Group[];
  queues: Queue[];
  tables: LookupTable[];
  connectors: Connector[];
  problems: ResourceProblem[];
}

export const nodeID = (kind: NodeKind, name: string) => `${kind}:${name}`;

/** The graph of everything in resources. An edge to a resource that the user may not see is omitted. */
export function buildGraph(resources: Resources): Graph {
  const builder = new Builder();
  for (const topic of resources.topics) builder.topic(topic);
  for (const view of resources.views) builder.view(view);
  for (const pipeline of resources.pipelines) builder.pipeline(pipeline);
  for (const derivation of resources.derivations) builder.derivation(derivation);
  for (const queue of resources.queues) builder.queue(queue);
  for (const table of resources.tables) builder.table(table);
  for (const connector of resources.connectors) builder.connector(connector);
  for (const problem of resources.problems) builder.problem(problem);
  for (const edge of resources.edges) builder.edge(edge);
  for (const group of resources.groups) builder.group(group);
  for (const pipeline of resources.pipelines) {
    builder.countOutputs(nodeID("pipeline", pipeline.topic), activeChains(pipeline), pipeline.topic);
  }
  for (const derivation of resources.derivations) {
    builder.countOutputs(nodeID("derivation", derivation.name), [derivation], derivation.output);
  }
  for (const sink of resources.connectors.filter((connector) => connector.kind === "sink")) {
    const letters = BigInt(sink.status?.dead_lettered ?? 0);
    builder.count(nodeID("sink", sink.name), "dead-letter", sink.spec?.dead_letter_topic ?? "", letters);
  }
  return { nodes: [...builder.nodes.values()], edges: [...builder.edges.values()] };
}

class Builder {
  readonly nodes = new Map<string, FlowNode>();
  readonly edges = new Map<string, FlowEdge>();
  /** The route edges that leave each node. */
  private readonly routes = new Map<string, FlowEdge[]>();

  topic(topic: Topic) {
    this.add("topic", topic.name, {
      detail: plural(topic.partitions, "partition"),
      counter: BigInt(topic.records),
      epoch: String(topic.id),
    });
    if (topic.pipeline_version) {
      // The topic list reveals the pipeline, even if its details are not loaded.
      this.add("pipeline", topic.name, { detail: "Details not loaded", source: topic.name });
    }
  }

  pipeline(pipeline: Pipeline) {
    this.add("pipeline", pipeline.topic, describe(pipeline));
  }

  view(view: View) {
    this.add("view", view.name, describe(view));
  }

  derivation(derivation: Derivation) {
    this.add("derivation", derivation.name, { ...describe(derivation), paused: derivation.paused });
  }

  group(group: Group) {
    const partitions = group.partitions ?? [];
    const committed = partitions.filter((p) => p.offset >= 0);
    const id = this.add("group", group.group, {
      detail: group.state === "rebalancing" ? group.state : plural(group.member_count, "member"),
      lag: BigInt(group.lag),
      counter: group.partitions && sum(committed, (p) => p.offset),
      // A first commit adds the partition's whole offset to the counter.
      epoch: `${group.generation}/${committed.length}`,
    });
    for (const topic of new Set(partitions.map((p) => p.topic))) this.connect(this.source(topic), id, "read");
  }

  queue(queue: Queue) {
    const { backlog } = queue;
    this.add("queue", queue.queue, {
      detail: `${formatInt(backlog.leased)} leased`,
      lag: BigInt(backlog.total),
    });
  }

  table(table: LookupTable) {
    const node = this.nodes.get(nodeID("topic", table.name));
    if (!node) return;
    node.table = table;
    node.detail = plural(table.keys, "key");
    node.lag = BigInt(table.lag);
  }

  connector(connector: Connector) {
    const { remote, lag, records } = summarizeConnector(connector);
    this.add(connector.kind, connector.name, {
      detail: remote,
      counter: records === undefined ? undefined : BigInt(records),
      epoch: String(connector.id),
      lag: lag === undefined ? undefined : BigInt(lag),
      paused: connector.state === "paused",
    });
  }

  /** A problem of a partition, a table or the tier store belongs to its topic. */
  problem(problem: ResourceProblem) {
    const { kind, name, topic } = problem;
    const inTopic = kind === "partition" || kind === "table" || kind === "tier_store";
    const node = this.nodes.get(inTopic ? `topic:${topic ?? ""}` : `${kind}:${name}`);
    if (node) node.problem ??= problem;
  }

  edge({ from, to, kind }: ServedEdge) {
    if (kind === "route" && from.kind === "pipeline" && from.name === to.name) return; // it stays in its topic
    const topic = this.nodes.get(nodeID("topic", to.name));
    if (this.connect(nodeID(from.kind, from.name), nodeID(to.kind, to.name), edgeKinds[kind]) && topic) {
      topic.deadLetters ||= kind === "dead_letter";
    }
  }

  countOutputs(id: string, chains: Chain[], output: string) {
    let routed = 0n;
    for (const { stages, stats } of chains) {
      const last = stats?.at(-1);
      if (last) this.count(id, "records", output, BigInt(last.kept) + BigInt(last.emitted));
      stages?.forEach((stage, n) => {
        const counted = stats?.find((s) => s.stage === n);
        const dead = BigInt(counted?.dead_lettered ?? 0);
        if (stage.dead_letter_topic) this.count(id, "dead-letter", stage.dead_letter_topic, dead);
        routed += BigInt(counted?.routed ?? 0) - dead;
      });
    }
    // The broker counts routed records per stage, so only a sole destination has a known rate.
    const [route, ...others] = this.routes.get(id) ?? [];
    if (route && others.length === 0) route.counter = routed;
  }

  /** Adds to the counter of the edge to a topic, or to its pipeline. */
  count(from: string, kind: EdgeKind, topic: string, counter: bigint) {
    const edge =
      this.edges.get(edgeID(from, nodeID("topic", topic), kind)) ??
      this.edges.get(edgeID(from, nodeID("pipeline", topic), kind));
    if (edge) edge.counter = (edge.counter ?? 0n) + counter;
  }

  private add(kind: NodeKind, name: string, fields: Omit<FlowNode, "id" | "kind" | "name">): string {
    const id = nodeID(kind, name);
    this.nodes.set(id, { ...fields, id, kind, name });
    return id;
  }

  private source(name: string): string {
    return this.nodes.has(nodeID("view", name)) ? nodeID("view", name) : nodeID("topic", name);
  }

  /** Returns false if one of the nodes is not drawn. */
  private connect(from: string, to: string, kind: EdgeKind): boolean {
    if (!this.nodes.has(from) || !this.nodes.has(to)) return false;
    const edge = { id: edgeID(from, to, kind), from, to, kind };
    this.edges.set(edge.id, edge);
    if (kind === "route") this.routes.set(from, [...(this.routes.get(from) ?? []), edge]);
    return true;
  }
}

const edgeID = (from: string, to: string, kind: EdgeKind) => JSON.stringify([from, to, kind]);

function describe(transform: Pipeline | View | Derivation) {
  const { modules, received, ...health } = summarize(transform);
  return {
    ...health,
    detail: modules,
    counter: received,
    source: transform.topic,
    epoch: String(transform.version),
  };
}
