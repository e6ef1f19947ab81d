import { useEffect } from "react";
import { useLocation } from "wouter";
import { errorMessage, hasStatus, useApi, useMetrics, type Metrics } from "../api";
import { ConnectorNotices } from "../connectors/ConnectorState";
import { ProblemNotices } from "../topics/ProblemNotices";
import { formatBytes, formatDuration, formatRate, LinkButton, Loaded, Notice, PageHeader, plural } from "../ui";
import { BrokerTable } from "./BrokerTable";
import { ClusterSummary } from "./ClusterSummary";
import { problems } from "./health";
import { Plot, type Chart } from "./Plot";
import { useReadings } from "./readings";
import type { Cluster } from "./types";
import { useTroubledTransforms } from "./useTroubledTransforms";

const latency = (title: string, phase: "produce" | "pipeline"): Chart => ({
  title,
  format: formatDuration,
  series: [
    { label: "Median", measure: `${phase}Median`, color: "accent" },
    { label: "p99", measure: `${phase}P99`, color: "warning" },
  ],
});

const charts: Chart[] = [
  {
    title: "Records",
    format: formatRate,
    series: [
      { label: "Produced", measure: "producedRecords", color: "accent" },
      { label: "Fetched", measure: "fetchedRecords", color: "success" },
      { label: "Diverted", measure: "divertedRecords", color: "warning" },
    ],
  },
  {
    title: "Throughput",
    steps: Array.from({ length: 50 }, (_, power) => 2 ** power),
    format: (bytes) => (bytes === undefined ? formatBytes(bytes) : `${formatBytes(bytes)}/s`),
    series: [
      { label: "Produced", measure: "producedBytes", color: "accent" },
      { label: "Fetched", measure: "fetchedBytes", color: "success" },
    ],
  },
  latency("Produce latency", "produce"),
  latency("Write pipeline latency", "pipeline"),
];

function Plots({ metrics }: { metrics: Metrics }) {
  const readings = useReadings(metrics);
  return (
    <div className="plots">
      {charts.map((chart) => (
        <Plot key={chart.title} chart={chart} readings={readings} />
      ))}
    </div>
  );
}

function Activity() {
  return (
    <>
      <div className="row spread">
        <h2>Activity</h2>
        <span className="muted small">Broker at {location.host} only, sampled while this page is open</span>
      </div>
      <Loaded query={useMetrics()}>{(metrics) => <Plots metrics={metrics} />}</Loaded>
    </>
  );
}

const maxListed = 20;

function Unlisted({ total, noun }: { total: number; noun: string }) {
  if (total <= maxListed) return null;
  return (
    <Notice tone="danger">
      {plural(total - maxListed, `more ${noun}`)} with problems. Run <code>wasmill status</code> to list all.
    </Notice>
  );
}

/** The cluster's summary, and the problems of its pipelines, views, derivations and connectors. */
function Health({ cluster, outdated }: { cluster: Cluster; outdated: boolean }) {
  const { data, error } = useTroubledTransforms();
  const troubled = data?.transforms ?? [];
  const connectors = data?.connectors ?? [];
  const gaps = error ? [`Transforms could not be checked: ${errorMessage(error)}`] : (data?.gaps ?? []);
  const health =
    troubled.length + connectors.length > 0 ? "Degraded" : gaps.length > 0 ? "Unknown" : data ? "Healthy" : "Checking";
  return (
    <>
      <ClusterSummary cluster={cluster} outdated={outdated} transforms={health} />
      {troubled.slice(0, maxListed).map((t) => (
        <ProblemNotices key={`${t.kind}/${t.name}`} {...t} />
      ))}
      <Unlisted total={troubled.length} noun="transform" />
      {connectors.slice(0, maxListed).map((connector) => (
        <ConnectorNotices key={connector.id} connector={connector} linked />
      ))}
      <Unlisted total={connectors.length} noun="connector" />
      {gaps.length > 0 && !outdated && <Notice tone="neutral">{gaps.join(" ")}</Notice>}
    </>
  );
}

let firstVisit = true;

/** On the first visit, opens the welcome page if a healthy cluster has no topics, or the topics if it is forbidden. */
function useLandingPage(cluster: Cluster | undefined, forbidden: boolean): void {
  const [, navigate] = useLocation();
  useEffect(() => {
    if (!firstVisit || !(cluster || forbidden)) return;
    firstVisit = false;
    if (!cluster) navigate("/topics", { replace: true });
    else if (cluster.topics === 0 && problems(cluster).length === 0) navigate("/welcome", { replace: true });
  }, [cluster, forbidden, navigate]);
}

export default function Overview() {
  const query = useApi<Cluster>("/v1/cluster");
  const forbidden = hasStatus(query.error, 403);
  useLandingPage(query.data, forbidden);
  return (
    <>
      <PageHeader
        title="Overview"
        actions={
          query.data?.topics === 0 && (
            <LinkButton variant="primary" href="/welcome">
              Get started
            </LinkButton>
          )
        }
      />
      {forbidden && (
        <Notice>
          The overview needs the describe permission on the cluster. Other pages show the resources that you may access.
        </Notice>
      )}
      <Loaded query={query}>
        {(cluster) => (
          <>
            <Health cluster={cluster} outdated={query.isError} />
            <Activity />
            <BrokerTable brokers={cluster.brokers} />
          </>
        )}
      </Loaded>
    </>
  );
}
