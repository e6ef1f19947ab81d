// Topics and their transforms, as the HTTP API describes them.
import type { Int } from "../api";

export interface Topic {
  id: Int;
  name: string;
  partitions: number;
  replication: number;
  config: Record<string, string> | null;
  effective_config: Record<string, string>;
  created_at: string;
  records: Int;
  size_bytes: Int;
  failing_partitions?: number;
  remote_bytes?: Int;
  upload_lag_bytes?: Int;
  tier_failing_partitions?: number;
  pipeline_version?: Int;
  view_of?: string;
  /** The link that fills the topic, which is then read-only. */
  link?: string;
  partition_state?: PartitionState[];
  partition_replicas?: { partition: number; replicas: string[] | null; in_sync: string[] | null }[];
}

export interface PartitionState {
  partition: number;
  leader: string;
  log_start_offset: Int;
  high_watermark: Int;
  size_bytes: Int;
  state: string;
  error?: string;
  tier?: { local_start_offset: Int; remote_bytes: Int; upload_lag_bytes: Int; error?: string };
}

export interface Stage {
  /** Set on every stage that keeps state, except in derivations that predate stage ids. */
  id?: string;
  module: string;
  version?: number;
  config?: unknown;
  dead_letter_topic?: string;
  routes?: string[];
  tables?: string[];
}

/** Stages with their statistics. The stages are empty for a user without describe_configs. */
export interface Chain {
  stages: Stage[];
  stats?: { stage: number; records: Int; kept: Int; emitted: Int; routed: Int; dead_lettered: Int }[];
  failures?: {
    stage: number;
    module: string;
    records: Int;
    breaker_open: boolean;
    breaker_open_since?: string;
    last_at: string;
    last_error: string;
  }[];
}

export interface RecordOutcome {
  records: Int;
  last_at?: string;
  last_stage?: string;
  last_reason?: string;
}

/** Gives each input record of a transform one outcome. */
export interface Account {
  records: Int;
  stored: RecordOutcome;
  filtered: RecordOutcome;
  absorbed: RecordOutcome;
  rejected: RecordOutcome;
  failed: RecordOutcome;
  dead_lettered: RecordOutcome;
  missed: RecordOutcome;
  /** The rejected, failed and missed records that no producer was told of. */
  discarded: RecordOutcome;
  problem?: string;
  problem_since?: string;
  partial?: boolean;
}

export interface RecordPosition {
  partition: number;
  offset: Int;
}

export type TransformKind = "pipeline" | "view" | "derivation";

interface Transform extends Chain {
  account?: Account;
  topic: string;
  version: Int;
  error?: string;
  warnings?: string[];
}

export interface Pipeline extends Transform {
  candidate?: Chain & { percent?: number; partitions?: number[] };
}

export interface View extends Transform {
  name: string;
}

export interface Derivation extends Transform {
  id: Int;
  name: string;
  output: string;
  paused?: boolean;
  /** Set if the derivation has paused itself. */
  pause_reason?: string;
  /** The record of the source topic at which it has paused itself. */
  paused_record?: RecordPosition;
  /** When the oldest error of a partition began. */
  failing_since?: string;
  /** While it has paused itself, this is when it did. */
  updated_at: string;
  progress: { partition: number; lag: Int; error?: string }[] | null;
}
