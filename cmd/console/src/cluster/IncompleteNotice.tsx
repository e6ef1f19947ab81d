import { useApi, type Cluster } from "../api";
import { Notice, plural } from "../ui";

/** Warns that totals omit the partitions whose offsets are unknown. Needs describe on the cluster. */
export function IncompleteNotice() {
  const cluster = useApi<Cluster>("/v1/cluster").data;
  if (!cluster) return null;
  const unreachable = cluster.brokers.filter((broker) => broker.state !== "serving").length;
  if (unreachable === 0 && cluster.leaderless_partitions === 0) return null;
  return (
    <Notice tone="warning">
      Counts and lag may be too low: {plural(unreachable, "unreachable broker")},{" "}
      {plural(cluster.leaderless_partitions, "partition")} without a leader.
    </Notice>
  );
}
