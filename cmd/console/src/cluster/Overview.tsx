import { useEffect } from "react";
import { useLocation } from "wouter";
import { errorMessage, hasStatus, useApi, type Cluster } from "../api";
import { ConnectorNotices } from "../connectors/ConnectorState";
import { LaggingGroups } from "../groups/LaggingGroups";
import { ProblemNotices } from "../topics/ProblemNotices";
import { Command, LinkButton, Loaded, Notice, PageHeader, plural } from "../ui";
import { Activity } from "./Activity";
import { BrokerTable } from "./BrokerTable";
import { ClusterSummary } from "./ClusterSummary";
import { problems } from "./health";
import { useTroubledTransforms } from "./useTroubledTransforms";

const maxListed = 20;

function Unlisted({ total, noun }: { total: number; noun: string }) {
  if (total <= maxListed) return null;
  return (
    <Notice tone="danger">
      {plural(total - maxListed, `more ${noun}`)} with problems. Run <Command>status</Command> to list all.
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
            <LaggingGroups />
            <Activity />
            <BrokerTable brokers={cluster.brokers} />
          </>
        )}
      </Loaded>
    </>
  );
}
