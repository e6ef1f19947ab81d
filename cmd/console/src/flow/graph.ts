// Converts API responses to the nodes and edges of the flow graph.
import { faultOf, summarize as summarizeConnector } from "../connectors/summary";
import type { Connector, ConnectorKind } from "../connectors/types";
import type { Group } from "../groups/types";
import type { Queue } from "../queues/types";
import type { LookupTable } from "../tables/types";
import type { Problem } from "../topics/problems";
import { sum } from "../topics/sum";
import { activeChains, summarize } from "../topics/summary";
import type { Account, Chain, Derivation, Pipeline, Stage, Topic, View } from "../topics/types";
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
  /** A condition that needs attention now. */
  problem?: Problem;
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
  connector?: Connector;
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

export interface Resources {
  topics: Topic[];
  pipelines: Pipeline[];
  views: View[];
  derivations: Derivation[];
  groups: Group[];
  queues: Queue[];
  tables: LookupTable[];
  connectors: Connector[];
}

export const nodeID = (kind: NodeKind, name: string) => `${kind}:${name}`;

/** The graph of everything in resources. An edge to a resource that the user may not see is omitted. */
export function buildGraph(resources: Resources): Graph {
  const builder = new Builder();
  for (const topic of resources.topics) builder.topic(topic);
  for (const view of resources.views) builder.view(view);
  for (const pipeline of resources.pipelines) builder.pipeline(pipeline);
  for (const derivation of resources.derivations) builder.derivation(derivation);
  for (const group of resources.groups) builder.group(group);
  for (const queue of resources.queues) builder.queue(queue);
  for (const table of resources.tables) builder.table(table);
  for (const connector of resources.connectors) builder.connector(connector);
  return { nodes: [...builder.nodes.values()], edges: [...builder.edges.values()] };
}

class Builder {
  readonly nodes = new Map<string, FlowNode>();
  readonly edges = new Map<string, FlowEdge>();

  topic(topic: Topic) {
    const partitions = topic.failing_partitions ?? 0;
    this.add("topic", topic.name, {
      detail: plural(topic.partitions, "partition"),
      counter: BigInt(topic.records),
      epoch: String(topic.id),
      problem: partitions > 0 ? failing(plural(partitions, "failing partition")) : undefined,
    });
    if (topic.pipeline_version) {
      // The topic list reveals the pipeline, even if its details are not loaded.
      const id = this.add("pipeline", topic.name, { detail: "Details not loaded", source: topic.name });
      this.connect(id, nodeID("topic", topic.name), "records");
    }
  }

  pipeline(pipeline: Pipeline) {
    this.outputs(this.add("pipeline", pipeline.topic, describe(pipeline)), activeChains(pipeline), pipeline.topic);
  }

  view(view: View) {
    this.connect(nodeID("topic", view.topic), this.add("view", view.name, describe(view)), "read");
  }

  derivation(derivation: Derivation) {
    const id = this.add("derivation", derivation.name, { ...describe(derivation), paused: derivation.paused });
    this.connect(this.source(derivation.topic), id, "read");
    this.outputs(id, [derivation], derivation.output);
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
    const id = this.add("queue", queue.queue, {
      detail: `${formatInt(backlog.leased)} leased`,
      lag: BigInt(backlog.total),
      problem: backlog.dead > 0 ? failing(`${plural(backlog.dead, "dead record")} not yet dead-lettered`) : undefined,
    });
    this.connect(this.source(queue.topic), id, "read");
    if (queue.dead_letter_topic) this.connect(id, nodeID("topic", queue.dead_letter_topic), "dead-letter");
  }

  table(table: LookupTable) {
    const node = this.nodes.get(nodeID("topic", table.name));
    if (!node) return;
    node.table = table;
    node.detail = plural(table.keys, "key");
    node.lag = BigInt(table.lag);
    if (table.state === "failed" || table.state === "over_quota")
      node.problem ??= failing(table.error ?? "The table is unavailable.");
    for (const { kind, name } of table.used_by ?? []) this.connect(node.id, nodeID(kind, name), "lookup");
  }

  connector(connector: Connector) {
    const { remote, topics, lag, records } = summarizeConnector(connector);
    const id = this.add(connector.kind, connector.name, {
      connector,
      detail: remote,
      counter: records === undefined ? undefined : BigInt(records),
      epoch: String(connector.id),
      lag: lag === undefined ? undefined : BigInt(lag),
      paused: connector.state === "paused",
      problem: connectorProblem(connector),
    });
    if (connector.kind !== "sink") {
      for (const topic of topics) this.connect(id, this.entrance(topic), "records");
      return;
    }
    for (const topic of topics) this.connect(this.source(topic), id, "read");
    for (const topic of connector.writes ?? []) {
      const dead = topic === connector.spec?.dead_letter_topic;
      if (dead) this.connect(id, nodeID("topic", topic), "dead-letter", BigInt(connector.status?.dead_lettered ?? 0));
      else this.connect(id, nodeID("topic", topic), "records");
    }
  }

  private outputs(id: string, chains: Chain[], output: string) {
    this.connect(id, nodeID("topic", output), "records");
    for (const { stages, stats } of chains) {
      const last = stats?.at(-1);
      if (last) this.connect(id, nodeID("topic", output), "records", BigInt(last.kept) + BigInt(last.emitted));
      stages.forEach((stage, n) => {
        const counted = stats?.find((s) => s.stage === n);
        const dead = BigInt(counted?.dead_lettered ?? 0);
        if (stage.dead_letter_topic) this.connect(id, nodeID("topic", stage.dead_letter_topic), "dead-letter", dead);
        const routes = routeCandidates(stage).filter(
          (name) => name !== output && this.nodes.has(nodeID("topic", name)),
        );
        // The broker counts routed records per stage, so only a sole destination has a known rate.
        const routed = routes.length === 1 ? BigInt(counted?.routed ?? 0) - dead : undefined;
        for (const name of routes) this.connect(id, nodeID("topic", name), "route", routed);
      });
    }
  }

  private add(kind: NodeKind, name: string, fields: Omit<FlowNode, "id" | "kind" | "name">): string {
    const id = nodeID(kind, name);
    this.nodes.set(id, { ...fields, id, kind, name });
    return id;
  }

  private source(name: string): string {
    return this.nodes.has(nodeID("view", name)) ? nodeID("view", name) : nodeID("topic", name);
  }

  /** The node that a topic's producers write to. */
  private entrance(topic: string): string {
    return this.nodes.has(nodeID("pipeline", topic)) ? nodeID("pipeline", topic) : nodeID("topic", topic);
  }

  /** Adds an edge, or adds counter to the existing one. */
  private connect(from: string, to: string, kind: EdgeKind, counter?: bigint) {
    const target = this.nodes.get(to);
    if (!target || !this.nodes.has(from)) return;
    if (kind === "dead-letter") target.deadLetters = true;
    const id = JSON.stringify([from, to, kind]);
    const edge = this.edges.get(id) ?? { id, from, to, kind };
    if (counter !== undefined) edge.counter = (edge.counter ?? 0n) + counter;
    this.edges.set(id, edge);
  }
}

const failing = (message: string): Problem => ({ state: "Failing", message });

function connectorProblem(connector: Connector): Problem | undefined {
  const fault = faultOf(connector);
  if (fault) return { state: connector.state === "halted" ? "Halted" : "Failing", message: fault };
  return connector.warnings?.length ? { state: "Warning", message: connector.warnings.join(" ") } : undefined;
}

function describe(transform: Pipeline | View | Derivation) {
  const { modules, received, ...health } = summarize(transform);
  return { ...health, detail: modules, counter: received, source: transform.topic, epoch: String(transform.version) };
}

/**
 * The names that a stage may route to, by the rule of the broker's bypass warnings: its routes and the strings of its
 * configuration, except its tables. A destination that a module computes is unknown.
 */
function routeCandidates({ routes, config, tables }: Stage): string[] {
  const allowed = (name: string) =>
    !routes || routes.some((route) => (route.endsWith("*") ? name.startsWith(route.slice(0, -1)) : name === route));
  const named = strings(config).filter((name) => !tables?.includes(name));
  return [...new Set([...(routes ?? []), ...named])].filter(allowed);
}

function strings(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(strings) : [];
}
