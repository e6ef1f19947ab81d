import type { Int } from "../api";

export type ConnectorKind = "link" | "sink" | "source";

/** A setting of a spec, or a group of settings. The Go package core/api/settings explains the members. */
export interface Setting {
  /** The keys from the root of the spec, separated by dots. */
  path: string;
  type: "text" | "pem" | "number" | "boolean" | "list" | "map" | "group" | "optional" | "variant";
  label: string;
  hint: string;
  required?: boolean;
  more?: boolean;
  default?: string;
  options?: string[];
  ref?: "secret" | "input" | "output" | "subject" | "address" | "url";
  summary?: string;
  omits?: string[];
  fields?: Setting[];
}

interface Described<Kind extends ConnectorKind, Spec, Status> {
  kind: Kind;
  name: string;
  id: Int;
  version: Int;
  state: "running" | "paused" | "failing" | "halted";
  /** The reason of the states failing and halted; otherwise a past error. */
  last_error?: string;
  last_error_at?: string;
  warnings?: string[];
  problem_since?: string;
  creator: string;
  reads?: string[];
  writes?: string[];
  unreachable_brokers?: string[];
  updated_at: string;
  /** Absent without the permission describe_configs. */
  spec?: Spec;
  status?: Status;
}

/** Offsets and lags that are unknown are -1. */
export interface LinkedPartition {
  partition: number;
  next_offset: Int;
  source_end: Int;
  lag: Int;
  skipped_offsets?: Int;
  error?: string;
}

export interface LinkedTopic {
  name: string;
  lag: Int;
  stopped?: string;
  partitions: LinkedPartition[] | null;
}

export interface LinkStatus {
  lag: Int;
  topics: LinkedTopic[] | null;
  groups?: { name: string; state: string; checked_at: string }[];
  schemas?: number;
  problems?: { kind: string; name?: string; message: string }[];
}

export interface Promotion {
  topics: LinkedTopic[] | null;
  complete: boolean;
  warnings?: string[];
}

/** The variants among the generated settings describe the destinations. */
export interface SinkSpec {
  iceberg?: object;
  dead_letter_topic?: string;
}

interface SinkCounts {
  lag: Int;
  delivered: Int;
  filtered: Int;
  dead_lettered: Int;
  skipped: Int;
}

export interface SinkPartition extends SinkCounts {
  partition: number;
  next_offset: Int;
  error?: string;
}

export interface SinkStatus extends SinkCounts {
  partitions?: SinkPartition[];
}

export interface SourceStatus {
  path: string;
  stored: Int;
  duplicates: Int;
  filtered: Int;
  rejected: Int;
  failed: Int;
  unverified: Int;
  last_delivery?: string;
  last_refusal?: string;
  last_refusal_at?: string;
}

export type LinkConnector = Described<"link", { from: { brokers: string[] } }, LinkStatus>;
export type SinkConnector = Described<"sink", SinkSpec, SinkStatus>;
export type SourceConnector = Described<"source", { scheme: string }, SourceStatus>;
export type Connector = LinkConnector | SinkConnector | SourceConnector;
