import type { UseQueryResult } from "@tanstack/react-query";
import { errorMessage, type Cluster, type ResourceProblem } from "../api";
import { ProblemNotices } from "../problems/ProblemNotices";
import { formatInt, Notice, plural, Stat, Stats } from "../ui";
import { underReplicated } from "./health";

interface Props {
  cluster: Cluster;
  outdated: boolean;
  problems: UseQueryResult<ResourceProblem[]>;
}

function healthOf({ outdated, problems: { data, error } }: Props): string {
  if (outdated || error) return "Unknown";
  if (!data) return "Checking";
  if (data.some(({ condition }) => condition !== "unknown")) return "Degraded";
  return data.length > 0 ? "Unknown" : "Healthy";
}

/** The cluster's figures and problems. */
export function ClusterSummary(props: Props) {
  const { cluster, outdated, problems } = props;
  const health = healthOf(props);
  const serving = cluster.brokers.filter((broker) => broker.state === "serving").length;
  const behind = underReplicated(cluster);
  const held = cluster.brokers.some((broker) => broker.held_format_version);
  const releases = new Set(cluster.brokers.map((broker) => broker.version).filter(Boolean));
  return (
    <>
      <Stats>
        <Stat
          label="Health"
          value={health}
          tone={health === "Healthy" ? "success" : health === "Checking" ? undefined : "warning"}
          hint={`${formatInt(cluster.leaderless_partitions)} leaderless, ${formatInt(behind)} under-replicated`}
        />
        <Stat
          label="Brokers serving"
          value={`${serving} of ${cluster.brokers.length}`}
          hint={`Metadata leader: ${cluster.metadata_leader || "none"}`}
        />
        <Stat
          label="Topics"
          value={formatInt(cluster.topics)}
          hint={`${plural(cluster.partitions, "partition")}; includes internal topics`}
        />
        <Stat label="Modules" value={formatInt(cluster.modules)} hint={plural(cluster.views, "view")} />
        <Stat
          label="Format version"
          value={String(cluster.format_version ?? "–")}
          hint={held ? "Held until the upgrade is finalized" : plural(releases.size, "release")}
        />
      </Stats>
      {problems.error && !outdated && (
        <Notice tone="neutral">The problems could not be checked: {errorMessage(problems.error)}</Notice>
      )}
      <ProblemNotices problems={problems.data ?? []} />
    </>
  );
}
