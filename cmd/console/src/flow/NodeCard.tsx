import {
  Boxes,
  Cable,
  Crosshair,
  Eye,
  Funnel,
  GitBranch,
  Layers,
  ListTodo,
  MailWarning,
  Send,
  Table2,
  Webhook,
} from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "wouter";
import { path } from "../api";
import { connectorHref } from "../connectors/summary";
import { toneOf } from "../problems/ProblemNotices";
import { labelOf } from "../problems/resources";
import { TableState } from "../tables/TableState";
import { workbenchHref } from "../topics/links";
import { Badge, formatCompact, formatInt, formatRate } from "../ui";
import type { FlowNode } from "./graph";
import { nodeHeight, nodeWidth, type Point } from "./layout";
import { failureKey } from "./rates";

const kinds = {
  topic: { label: "Topic", Icon: Layers, rate: "Offsets added per second, including gaps left by filtered records" },
  pipeline: { label: "Pipeline", Icon: Funnel, rate: "Records received per second" },
  view: { label: "View", Icon: Eye, rate: "Records read per second" },
  derivation: { label: "Derivation", Icon: GitBranch, rate: "Records read per second" },
  group: { label: "Group", Icon: Boxes, rate: "Offsets committed per second" },
  queue: { label: "Queue", Icon: ListTodo, rate: undefined },
  link: { label: "Link", Icon: Cable, rate: undefined },
  sink: { label: "Sink", Icon: Send, rate: "Records delivered per second" },
  source: { label: "Source", Icon: Webhook, rate: "Webhooks stored per second" },
};

export const nodeLabel = ({ kind, name }: FlowNode) => `${kinds[kind].label} ${name}`;

export function nodeHref({ kind, name, source = name, deadLetters }: FlowNode): string {
  if (kind === "topic") return deadLetters ? path`/topics/${name}/dead-letters?in=${name}` : path`/topics/${name}`;
  if (kind === "link" || kind === "sink" || kind === "source") return connectorHref({ kind, name });
  return kind === "group" || kind === "queue" ? path`/${kind}s/${name}` : workbenchHref(kind, name, source);
}

function Health({ node, failing }: { node: FlowNode; failing: boolean }) {
  const { problem, paused, failed, lag, lastError, table } = node;
  return (
    <>
      {problem && (
        <Badge tone={toneOf(problem)} title={problem.cause}>
          {labelOf(problem.condition)}
        </Badge>
      )}
      {table && table.state !== "ready" && !problem && <TableState table={table} />}
      {paused && !problem && <Badge tone="warning">Paused</Badge>}
      {Boolean(failed) && !problem && !paused && (
        <Badge tone={failing ? "danger" : "warning"} title={lastError}>
          {formatCompact(failed)} failed
        </Badge>
      )}
      {lag !== undefined && (
        <Badge tone={lag > 0 ? "warning" : "neutral"} title={formatInt(lag)}>
          {node.kind === "queue" ? "backlog" : "lag"} {formatCompact(lag)}
        </Badge>
      )}
    </>
  );
}

interface Props {
  node: FlowNode;
  at: Point | undefined;
  rates: Map<string, number>;
  focused: boolean;
  /** Describes the node's edges to screen readers. */
  children: ReactNode;
}

export function NodeCard({ node, at, rates, focused, children }: Props) {
  const { label, Icon, rate } = kinds[node.kind];
  const failing = node.problem !== undefined || Boolean(rates.get(failureKey(node.id)));
  return (
    <div
      role="group"
      aria-label={nodeLabel(node)}
      aria-current={focused || undefined}
      data-node={node.id}
      className={`flow-node flow-${node.deadLetters ? "dead-letter" : node.table ? "table" : node.kind} ${failing ? "flow-failing" : ""}`}
      style={{ left: at?.x, top: at?.y, width: nodeWidth, height: nodeHeight }}
    >
      <div className="flow-line">
        <Link className="flow-name grow truncate" href={nodeHref(node)} title={node.name}>
          {node.name}
        </Link>
        {(node.kind === "topic" || node.kind === "view") && !focused && (
          <Link
            className="flow-focus"
            href={path`/flow?topic=${node.name}`}
            aria-label={`Focus on ${node.name}`}
            title="Focus"
          >
            <Crosshair />
          </Link>
        )}
      </div>
      <div className="flow-line small">
        <span className="flow-kind flow-line">
          {node.deadLetters ? (
            <>
              <MailWarning /> Dead letters
            </>
          ) : node.table ? (
            <>
              <Table2 /> Table
            </>
          ) : (
            <>
              <Icon /> {label}
            </>
          )}
        </span>
        <span className="muted truncate" title={node.detail}>
          {node.detail}
        </span>
      </div>
      <div className="flow-line">
        <span className="flow-rate" title={rate}>
          {rate && formatRate(rates.get(node.id))}
        </span>
        <Health node={node} failing={failing} />
      </div>
      <span className="visually-hidden">{children}</span>
    </div>
  );
}
