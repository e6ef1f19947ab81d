import { useEffect } from "react";
import { useLocation } from "wouter";
import { hasStatus, useApi, type Cluster } from "../api";
import { LaggingGroups } from "../groups/LaggingGroups";
import { useProblems } from "../problems/useProblems";
import { LinkButton, Loaded, Notice, PageHeader } from "../ui";
import { Activity } from "./Activity";
import { BrokerTable } from "./BrokerTable";
import { ClusterSummary } from "./ClusterSummary";

let firstVisit = true;

/** On the first visit, opens the welcome page if a healthy cluster has no topics, or the topics if it is forbidden. */
function useLandingPage(cluster: Cluster | undefined, problems: number | undefined, forbidden: boolean): void {
  const [, navigate] = useLocation();
  useEffect(() => {
    if (!firstVisit || !((cluster && problems !== undefined) || forbidden)) return;
    firstVisit = false;
    if (!cluster) navigate("/topics", { replace: true });
    else if (cluster.topics === 0 && problems === 0) navigate("/welcome", { replace: true });
  }, [cluster, problems, forbidden, navigate]);
}

export default function Overview() {
  const query = useApi<Cluster>("/v1/cluster");
  const forbidden = hasStatus(query.error, 403);
  const problems = useProblems();
  useLandingPage(query.data, problems.data?.length, forbidden);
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
            <ClusterSummary cluster={cluster} outdated={query.isError} problems={problems} />
            <LaggingGroups />
            <Activity />
            <BrokerTable brokers={cluster.brokers} />
          </>
        )}
      </Loaded>
    </>
  );
}
