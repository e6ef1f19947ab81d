import type { Broker, Cluster } from "../api";
import type { Tone } from "../ui";

export interface Status {
  label: string;
  tone: Tone;
}

/** The most severe condition of a broker. */
export function brokerStatus(broker: Broker): Status {
  if (broker.state !== "serving") return { label: "Unreachable", tone: "danger" };
  if (broker.fenced) return { label: "Fenced", tone: "danger" };
  if (broker.disk_problem) return { label: `Disk ${broker.disk_problem}`, tone: "danger" };
  if (broker.tier_error) return { label: "Tier store failing", tone: "danger" };
  if (broker.failing_partitions > 0) return { label: `${broker.failing_partitions} failing`, tone: "danger" };
  if (broker.catching_up_replicas) return { label: "Catching up", tone: "warning" };
  if (broker.copied) return { label: "Copy", tone: "warning" };
  if (broker.draining) return { label: "Draining", tone: "accent" };
  if (broker.maintenance) {
    return { label: broker.maintenance_status?.done ? "Maintenance" : "Entering maintenance", tone: "accent" };
  }
  return { label: "Serving", tone: "success" };
}

export function underReplicated(cluster: Cluster): number {
  return cluster.brokers.reduce((sum, broker) => sum + Number(broker.under_replicated), 0);
}
