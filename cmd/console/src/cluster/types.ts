import type { Int } from "../api";

/** One broker's traffic since the previous sample. Counts are per second. A latency is absent without requests. */
export interface ActivitySample {
  time: string;
  produced_records: number;
  fetched_records: number;
  diverted_records: number;
  produced_bytes: number;
  fetched_bytes: number;
  produce_median_ms?: number;
  produce_p99_ms?: number;
  pipeline_median_ms?: number;
  pipeline_p99_ms?: number;
}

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
