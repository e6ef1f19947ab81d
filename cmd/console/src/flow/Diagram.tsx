import { Maximize, ZoomIn, ZoomOut } from "lucide-react";
import { useLayoutEffect, useMemo, useRef, useState, type KeyboardEvent } from "react";
import { Button, formatRate } from "../ui";
import type { EdgeKind, FlowEdge, Graph } from "./graph";
import { layOut, type Layout } from "./layout";
import { NodeCard, nodeLabel } from "./NodeCard";

const edgeKinds: Record<EdgeKind, { legend: string; verb: string }> = {
  records: { legend: "Writes", verb: "Writes to" },
  read: { legend: "Reads", verb: "Read by" },
  lookup: { legend: "Lookups", verb: "Looked up by" },
  route: { legend: "Possible route", verb: "May route to" },
  "dead-letter": { legend: "Dead letters", verb: "Sends dead letters to" },
};

/** Text is hard to read below this scale, so a wider graph scrolls. */
const minFit = 0.7;
/** Moves a label onto the horizontal part of its edge. */
const labelShift = 12;

/** Left and right follow edges, preferably to the main output. Up and down move to the nearest node in that direction. */
function neighbor(graph: Graph, layout: Layout, id: string, key: string): string | undefined {
  const here = layout.nodes.get(id) ?? { x: 0, y: 0 };
  const rise = (other: string) => (layout.nodes.get(other)?.y ?? 0) - here.y;
  const distance = (other: string) => Math.abs(rise(other)) + 4 * Math.abs((layout.nodes.get(other)?.x ?? 0) - here.x);
  const outgoing = graph.edges.filter((edge) => edge.from === id);
  const main = outgoing.filter((edge) => edge.kind === "records");
  const candidates: Record<string, string[]> = {
    ArrowRight: (main.length > 0 ? main : outgoing).map((edge) => edge.to),
    ArrowLeft: graph.edges.filter((edge) => edge.to === id).map((edge) => edge.from),
    ArrowDown: [...layout.nodes.keys()].filter((other) => rise(other) > 0),
    ArrowUp: [...layout.nodes.keys()].filter((other) => rise(other) < 0),
  };
  return candidates[key]?.sort((a, b) => distance(a) - distance(b))[0];
}

function useWidth() {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    observer.observe(element);
    setWidth(element.clientWidth);
    return () => observer.disconnect();
  }, []);
  return [ref, width] as const;
}

function Edges({
  edges,
  layout,
  rateOf,
}: {
  edges: FlowEdge[];
  layout: Layout;
  rateOf: (edge: FlowEdge) => number | undefined;
}) {
  return (
    <svg width={layout.width} height={layout.height} aria-hidden>
      {Object.keys(edgeKinds).map((kind) => (
        <marker
          key={kind}
          id={`flow-arrow-${kind}`}
          className={`flow-edge-${kind}`}
          viewBox="0 0 8 8"
          refX={8}
          refY={4}
          markerWidth={5}
          markerHeight={5}
          orient="auto"
        >
          <path d="M0,0 L8,4 L0,8 Z" fill="currentColor" />
        </marker>
      ))}
      {layout.frames.length > 1 &&
        layout.frames.map((frame, n) => <rect key={n} className="flow-frame" rx={14} {...frame} />)}
      {edges.map((edge) => {
        const { path, label } = layout.edges.get(edge.id) ?? {};
        const rate = rateOf(edge);
        return (
          <g key={edge.id} className={`flow-edge flow-edge-${edge.kind} ${rate ? "flow-active" : ""}`}>
            <path d={path} markerEnd={`url(#flow-arrow-${edge.kind})`} />
            {Boolean(rate) && (
              <text x={(label?.x ?? 0) + labelShift} y={label?.y} dy={-6}>
                {formatRate(rate)}
              </text>
            )}
          </g>
        );
      })}
    </svg>
  );
}

export function Diagram({ graph, rates, focus }: { graph: Graph; rates: Map<string, number>; focus: string }) {
  const shape = [...graph.nodes, ...graph.edges].map(({ id }) => id).join("\n");
  // eslint-disable-next-line react-hooks/exhaustive-deps -- new counters must not repeat the layout
  const layout = useMemo(() => layOut(graph), [shape]);
  const [viewport, width] = useWidth();
  const [zoom, setZoom] = useState<number>();
  const scale = zoom ?? Math.max(minFit, Math.min(1, width / layout.width));
  const labels = new Map(graph.nodes.map((node) => [node.id, nodeLabel(node)]));
  const position = (id: string) => layout.nodes.get(id) ?? { x: 0, y: 0 };

  function move(event: KeyboardEvent) {
    const from = (event.target as HTMLElement).closest<HTMLElement>("[data-node]")?.dataset["node"];
    const to = from && !event.altKey && !event.metaKey && neighbor(graph, layout, from, event.key);
    if (!to) return;
    event.preventDefault();
    viewport.current?.querySelector<HTMLElement>(`[data-node="${CSS.escape(to)}"] a`)?.focus();
  }

  function describe(edge: FlowEdge): string {
    const rate = rates.get(edge.id);
    return `${edgeKinds[edge.kind].verb} ${labels.get(edge.to)}${rate ? ` at ${formatRate(rate)}` : ""}. `;
  }

  return (
    <div className="flow">
      <div className="flow-toolbar row">
        {Object.entries(edgeKinds).map(([kind, { legend }]) => (
          <span key={kind} className="flow-line small muted">
            <svg width={28} height={8} aria-hidden className={`flow-edge flow-edge-${kind}`}>
              <path d="M0,4 H28" />
            </svg>
            {legend}
          </span>
        ))}
        <span className="grow" />
        <span className="small muted">Arrow keys move between nodes</span>
        <span>
          <Button small variant="ghost" aria-label="Zoom out" onClick={() => setZoom(Math.max(0.2, scale / 1.25))}>
            <ZoomOut />
          </Button>
          <Button small variant="ghost" aria-label="Zoom in" onClick={() => setZoom(Math.min(2, scale * 1.25))}>
            <ZoomIn />
          </Button>
          <Button
            small
            variant="ghost"
            aria-label="Fit to width"
            onClick={() => setZoom(Math.min(1, width / layout.width))}
          >
            <Maximize />
          </Button>
        </span>
      </div>
      <div ref={viewport} className="flow-viewport" role="region" aria-label="Flow graph" onKeyDown={move}>
        <div className="flow-extent" style={{ width: Math.floor(layout.width * scale), height: layout.height * scale }}>
          <div className="flow-canvas" style={{ scale: String(scale) }}>
            <Edges edges={graph.edges} layout={layout} rateOf={(edge) => rates.get(edge.id)} />
            {graph.nodes
              .toSorted((a, b) => position(a.id).y - position(b.id).y || position(a.id).x - position(b.id).x)
              .map((node) => (
                <NodeCard
                  key={node.id}
                  node={node}
                  at={position(node.id)}
                  rates={rates}
                  focused={node.name === focus && (node.kind === "topic" || node.kind === "view")}
                >
                  {graph.edges.filter((edge) => edge.from === node.id).map(describe)}
                </NodeCard>
              ))}
          </div>
        </div>
      </div>
    </div>
  );
}
