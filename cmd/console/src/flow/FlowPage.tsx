import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { Link, useLocation } from "wouter";
import { path, queryClient } from "../api";
import { IncompleteNotice } from "../cluster/IncompleteNotice";
import { ProblemDetails } from "../problems/ProblemNotices";
import { TableList } from "../tables/TableList";
import { AccountSummary } from "../topics/Account";
import { NameInput } from "../topics/TopicInput";
import {
  Button,
  Empty,
  formatInt,
  formatRate,
  LinkButton,
  Loaded,
  Notice,
  PageHeader,
  plural,
  Table,
  useSearchParam,
  type Column,
} from "../ui";
import { Diagram } from "./Diagram";
import type { FlowNode } from "./graph";
import { loadFlow, type Snapshot } from "./load";
import { nodeHref, nodeLabel } from "./NodeCard";
import { failureKey } from "./rates";
import { select } from "./select";
import "./flow.css";

function useFlow(focus: string) {
  return useQuery({
    queryKey: ["flow", focus],
    queryFn: ({ queryKey, signal }): Promise<Snapshot> =>
      loadFlow(
        focus,
        queryClient.getQueryData<Snapshot>(queryKey),
        AbortSignal.any([signal, AbortSignal.timeout(60_000)]),
      ),
    // A large cluster is polled less often.
    refetchInterval: ({ state }) => Math.min(30_000, Math.max(2000, 5 * (state.data?.elapsed ?? 0))),
    placeholderData: keepPreviousData,
    structuralSharing: false,
    gcTime: 0,
  });
}

function FocusForm({ focus, nodes }: { focus: string; nodes: FlowNode[] }) {
  const [, navigate] = useLocation();
  const [name, setName] = useState(focus);
  const names = nodes.filter(({ kind }) => kind === "topic" || kind === "view").map((node) => node.name);
  return (
    <form
      className="row"
      onSubmit={(event) => {
        event.preventDefault();
        navigate(name.trim() ? path`/flow?topic=${name.trim()}` : "/flow");
      }}
    >
      <NameInput aria-label="Topic to focus on" placeholder="Topic" names={names} value={name} onChange={setName} />
      <Button type="submit">Focus</Button>
      {focus && <LinkButton href="/flow">Show all</LinkButton>}
    </form>
  );
}

const sourceColumn: Column<FlowNode> = {
  header: "Source",
  cell: (node) => <Link href={nodeHref(node)}>{nodeLabel(node)}</Link>,
  width: "25%",
};

function Failures({ nodes, rates }: { nodes: FlowNode[]; rates: Map<string, number> }) {
  const rows = nodes.filter((node) => node.problem ?? node.failed);
  if (rows.length === 0) return null;
  return (
    <>
      <h2>Failures</h2>
      <Table
        label="Failures"
        rows={rows}
        rowKey={(node) => node.id}
        columns={[
          sourceColumn,
          {
            header: "Last error",
            cell: ({ problem, lastError }) =>
              problem ? <ProblemDetails problem={problem} /> : <div className="account-reason">{lastError}</div>,
          },
          { header: "Failed records", cell: (node) => formatInt(node.failed), numeric: true, width: "140px" },
          { header: "Rate", cell: (node) => formatRate(rates.get(failureKey(node.id))), numeric: true, width: "100px" },
        ]}
      />
    </>
  );
}

function Tables({ nodes }: { nodes: FlowNode[] }) {
  const tables = nodes.flatMap((node) => node.table ?? []);
  if (tables.length === 0) return null;
  return (
    <>
      <h2>Lookup tables</h2>
      <TableList tables={tables} />
    </>
  );
}

function Accounts({ nodes }: { nodes: FlowNode[] }) {
  const rows = nodes.filter((node) => node.account);
  if (rows.length === 0) return null;
  return (
    <>
      <h2>Records by outcome</h2>
      <Table
        label="Records by outcome"
        rows={rows}
        rowKey={(node) => node.id}
        columns={[
          sourceColumn,
          { header: "Records", cell: (node) => <AccountSummary name={node.name} account={node.account} /> },
        ]}
      />
    </>
  );
}

function Flow({ snapshot: { graph, sample, gaps }, focus }: { snapshot: Snapshot; focus: string }) {
  const selection = useMemo(() => select(graph, focus), [graph, focus]);
  const { nodes, omitted, unconnected } = selection;
  const notes = [
    omitted > 0 && `Showing ${nodes.length} of ${plural(nodes.length + omitted, "node")}.`,
    unconnected > 0 && `${plural(unconnected, "unconnected resource")} not shown.`,
    ...gaps,
    !focus && omitted + unconnected > 0 && "Focus on a topic to see its flow.",
  ].filter(Boolean);
  return (
    <>
      {notes.length > 0 && <Notice tone="neutral">{notes.join(" ")}</Notice>}
      {nodes.length > 0 ? (
        <Diagram key={focus} graph={selection} rates={sample.rates} focus={focus} />
      ) : focus ? (
        <Empty title="Topic not found">The topic {focus} does not exist, or you may not describe it.</Empty>
      ) : (
        <Empty
          title="No flows"
          action={<LinkButton href={unconnected ? "/workbench" : "/welcome"}>Add a transform</LinkButton>}
        >
          The graph connects the topics, transforms and consumers that you may describe.
        </Empty>
      )}
      {nodes.length > 0 && (
        <p className="muted small">
          The rates of topics and groups count offsets, including gaps left by filtered records.
        </p>
      )}
      <Failures nodes={nodes} rates={sample.rates} />
      <Tables nodes={nodes} />
      <Accounts nodes={nodes} />
    </>
  );
}

export default function FlowPage() {
  const [focus] = useSearchParam("topic");
  const query = useFlow(focus);
  return (
    <>
      <PageHeader
        title="Flow"
        description={
          focus
            ? `Everything upstream and downstream of ${focus}.`
            : "How records move through topics, transforms, consumers and connectors."
        }
        actions={<FocusForm key={focus} focus={focus} nodes={query.data?.graph.nodes ?? []} />}
      />
      <IncompleteNotice />
      <Loaded query={query}>{(snapshot) => <Flow snapshot={snapshot} focus={focus} />}</Loaded>
    </>
  );
}
