import type { Int } from "../api";

export interface Cluster {
  cluster_id: string;
  version: string;
  metadata_leader: string;
  brokers: Broker[];
  topics: number;
  partitions: number;
  leaderless_partitions: number;
  views: number;
  modules: number;
  moves: Move[] | null;
  under_replicated_topics?: string[];
  format_version?: number;
}

export interface Broker {
  id: string;
  http: string;
  rack?: string;
  state: "serving" | "unreachable";
  draining?: boolean;
  metadata: string;
  version: string;
  started_at?: string;
  partitions: number;
  leads: number;
  failing_partitions: number;
  under_replicated: number;
  lagging_replicas?: LaggingReplica[];
  catching_up_replicas?: number;
  fenced?: boolean;
  disk_free_bytes?: Int;
  disk_problem?: string;
  held_format_version?: number;
  copied?: boolean;
  tier_error?: string;
}

interface Transfer {
  topic: string;
  partition: number;
  behind_bytes: Int;
  bytes_per_second: Int;
}

export interface LaggingReplica extends Transfer {
  broker: string;
  state: string;
}

export interface Move extends Transfer {
  from: string[];
  to: string[];
}
