import type { Cluster } from "../api";
import { formatInt, Notice, plural, Stat, Stats } from "../ui";
import { problems, underReplicated } from "./health";

interface Props {
  cluster: Cluster;
  outdated: boolean;
  /** The health of the transforms, on a page that checks them. */
  transforms?: "Healthy" | "Degraded" | "Checking" | "Unknown";
}

export function ClusterSummary({ cluster, outdated, transforms = "Healthy" }: Props) {
  const found = problems(cluster);
  const health = outdated ? "Unknown" : found.length > 0 ? "Degraded" : transforms;
  const serving = cluster.brokers.filter((broker) => broker.state === "serving").length;
  const behind = underReplicated(cluster);
  const held = cluster.brokers.some((broker) => broker.held_format_version);
  const releases = new Set(cluster.brokers.map((broker) => broker.version).filter(Boolean));
  return (
    <>
      {found.length > 0 && <Notice tone="warning">{found.join(" ")}</Notice>}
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
    </>
  );
}
