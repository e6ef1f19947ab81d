// Code generated from core/server/httpapi/openapi.json by "make generate". DO NOT EDIT.
import type { Int } from "./json";

/** The other fields of a fetch response are ignored, so a fetch response is a valid produce body. */
export interface RecordList {
  records: Record[];
  /** Ignored. */
  topic?: unknown;
  /** Ignored. */
  partition?: unknown;
  /** Ignored. */
  high_watermark?: unknown;
  /** Ignored. */
  log_start_offset?: unknown;
  /** Ignored. */
  next_offset?: unknown;
  /** Ignored. */
  search?: unknown;
  /** Ignored. */
  partitions?: unknown;
  /** Ignored. */
  next?: unknown;
}

export interface Record {
  /** Any JSON. A string stands for its bytes, null for no key, anything else for its compact JSON text. */
  key?: unknown;
  /** The key's bytes in base64; mutually exclusive with key. */
  key_b64?: string | null;
  /** Any JSON. A string stands for its bytes, null for no value, anything else for its compact JSON text. */
  value?: unknown;
  /** The value's bytes in base64; mutually exclusive with value. */
  value_b64?: string | null;
  /** An object {"name":value} or a list of headers; values are as in a record. */
  headers?: { [key: string]: unknown } | HeaderIn[] | null;
  /** RFC 3339 or milliseconds since 1970; the time of arrival when absent. */
  timestamp?: string | Int | null;
  /** By key when absent. */
  partition?: number | null;
  /** Ignored, as is topic, so a fetched record can be produced unchanged. */
  offset?: unknown;
  /** Ignored. */
  topic?: unknown;
}

export interface HeaderIn {
  /** As in a record, but not null. */
  key?: unknown;
  key_b64?: string;
  /** As in a record. */
  value?: unknown;
  value_b64?: string | null;
}

export interface HeaderOut {
  key?: string;
  key_b64?: string;
  value?: string | null;
  value_b64?: string;
}

export interface QueueReceived {
  /** Present if there are records. */
  topic?: string;
  /** Present if there are records. */
  lease_ms?: Int;
  records: Delivery[];
}

export interface Delivery {
  partition: number;
  offset: Int;
  /** RFC 3339 in UTC with millisecond precision; Unix milliseconds outside the range of RFC 3339; null if the producer set no timestamp. */
  timestamp: string | Int | null;
  /** A JSON object, array, number or boolean appears as JSON, and other UTF-8 as a string; null if the record has none. */
  key?: unknown;
  /** In place of key when its bytes are not UTF-8. */
  key_b64?: string;
  /** A JSON object, array, number or boolean appears as JSON, and other UTF-8 as a string; null if the record has none. */
  value?: unknown;
  /** In place of value when its bytes are not UTF-8. */
  value_b64?: string;
  headers?: HeaderOut[];
  /** The delivery count, starting at 1. */
  deliveries: Int;
  /** Identifies this delivery in ack, nack, reject and extend. */
  receipt: string;
}

export interface FetchedRecord {
  partition: number;
  offset: Int;
  /** RFC 3339 in UTC with millisecond precision; Unix milliseconds outside the range of RFC 3339; null if the producer set no timestamp. */
  timestamp: string | Int | null;
  /** A JSON object, array, number or boolean appears as JSON, and other UTF-8 as a string; null if the record has none. */
  key?: unknown;
  /** In place of key when its bytes are not UTF-8. */
  key_b64?: string;
  /** A JSON object, array, number or boolean appears as JSON, and other UTF-8 as a string; null if the record has none. */
  value?: unknown;
  /** In place of value when its bytes are not UTF-8. */
  value_b64?: string;
  headers?: HeaderOut[];
}

export interface FetchedRecords {
  topic: string;
  partition: number;
  records: FetchedRecord[];
  /** Exclusive. */
  high_watermark: Int;
  log_start_offset: Int;
  /** No leader was available, so the log may extend beyond the high watermark. */
  provisional?: boolean;
  search?: SearchProgress;
  /** The next offset to request. */
  next_offset: Int;
}

export interface FetchResult {
  position?: GroupPosition;
  partitions: {
    topic: string;
    partition: number;
    /** Exclusive. */
    high_watermark: Int;
    log_start_offset: Int;
    /** No leader was available, so the log may extend beyond the high watermark. */
    provisional?: boolean;
    search?: SearchProgress;
    /** The next offset to request. */
    next_offset: Int;
    error?: Error;
    records: FetchedRecord[];
  }[];
}

/** The header of an application/vnd.wasmill.fetch response. */
export interface FetchFrame {
  /** For a consumer group member: the first offset in each partition that it has not received. */
  from?: Int[];
  position?: GroupPosition;
  partitions: FetchedHead[];
}

export interface TopicRecords {
  topic: string;
  records: FetchedRecord[];
  partitions: {
    partition: number;
    /** Exclusive. */
    high_watermark: Int;
    log_start_offset: Int;
    search?: SearchProgress;
    next_offset: Int;
  }[];
  /** The resume position in every partition. Pass it as the offset parameter of the next request. */
  next: string;
}

export interface LinkList {
  links: Link[];
}

export interface SinkList {
  sinks: Sink[];
}

export interface SourceList {
  sources: Source[];
}

/** A non-negative integer, or earliest, latest, or a time in RFC 3339 form. */
export type FetchOffset = Int | string;

/** A number or a boolean stands for its text. */
export type TopicConfig = { [key: string]: string | number | boolean } | null;

/** null resets a key. A number or a boolean stands for its text. */
export type TopicConfigChange = { [key: string]: string | number | boolean | null } | null;

export interface DryRunOutput {
  topic: string;
  /** -1: by key. */
  partition: number;
  /** RFC 3339 in UTC with millisecond precision; Unix milliseconds outside the range of RFC 3339; null if the producer set no timestamp. */
  timestamp: string | Int | null;
  /** A JSON object, array, number or boolean appears as JSON, and other UTF-8 as a string; null if the record has none. */
  key?: unknown;
  /** In place of key when its bytes are not UTF-8. */
  key_b64?: string;
  /** A JSON object, array, number or boolean appears as JSON, and other UTF-8 as a string; null if the record has none. */
  value?: unknown;
  /** In place of value when its bytes are not UTF-8. */
  value_b64?: string;
  headers?: HeaderOut[];
}

/** An error within a response. Additional fields depend on the code. */
export interface Error {
  /** The Kafka error code if one exists. Wasmill's own codes start at 1000. */
  code: -1 | 1 | 2 | 3 | 6 | 7 | 10 | 15 | 17 | 18 | 22 | 24 | 25 | 26 | 29 | 30 | 31 | 32 | 35 | 36 | 37 | 38 | 39 | 40 | 42 | 43 | 45 | 46 | 47 | 48 | 49 | 50 | 51 | 53 | 56 | 58 | 59 | 68 | 69 | 74 | 76 | 81 | 87 | 89 | 90 | 101 | 102 | 104 | 105 | 120 | 121 | 1000 | 1001 | 1002 | 1003 | 1004 | 1005 | 1006 | 1010 | 1011 | 1012 | 1013 | 1014 | 1015 | 1016 | 1017 | 1018 | 1019 | 1020 | 1021 | 1022 | 1023 | 1024 | 1025 | 1026 | 1027 | 1028 | 1029 | 1030 | 1031 | 1032 | 1033 | 1034 | 1035 | 1036 | 1037 | 1038 | 1039 | 1040 | 1041 | 1042 | 1043 | 1044 | 1045 | 1046 | 1047 | 1048 | 1049;
  name: "UNKNOWN" | "OFFSET_OUT_OF_RANGE" | "CORRUPT_MESSAGE" | "UNKNOWN_TOPIC_OR_PARTITION" | "NOT_LEADER_OR_FOLLOWER" | "REQUEST_TIMED_OUT" | "MESSAGE_TOO_LARGE" | "COORDINATOR_NOT_AVAILABLE" | "INVALID_TOPIC" | "RECORD_LIST_TOO_LARGE" | "ILLEGAL_GENERATION" | "INVALID_GROUP_ID" | "UNKNOWN_MEMBER_ID" | "INVALID_SESSION_TIMEOUT" | "TOPIC_AUTHORIZATION_FAILED" | "GROUP_AUTHORIZATION_FAILED" | "CLUSTER_AUTHORIZATION_FAILED" | "INVALID_TIMESTAMP" | "UNSUPPORTED_VERSION" | "TOPIC_ALREADY_EXISTS" | "INVALID_PARTITIONS" | "INVALID_REPLICATION_FACTOR" | "INVALID_REPLICA_ASSIGNMENT" | "INVALID_CONFIG" | "INVALID_REQUEST" | "UNSUPPORTED_FOR_MESSAGE_FORMAT" | "OUT_OF_ORDER_SEQUENCE" | "DUPLICATE_SEQUENCE" | "INVALID_PRODUCER_EPOCH" | "INVALID_TXN_STATE" | "INVALID_PRODUCER_ID_MAPPING" | "INVALID_TRANSACTION_TIMEOUT" | "CONCURRENT_TRANSACTIONS" | "TRANSACTIONAL_ID_AUTHORIZATION_FAILED" | "STORAGE_FAILED" | "AUTHENTICATION_FAILED" | "UNKNOWN_PRODUCER_ID" | "NON_EMPTY_GROUP" | "GROUP_ID_NOT_FOUND" | "FENCED_LEADER_EPOCH" | "UNSUPPORTED_COMPRESSION_TYPE" | "GROUP_MAX_SIZE_REACHED" | "INVALID_RECORD" | "THROTTLING_QUOTA_EXCEEDED" | "PRODUCER_FENCED" | "DUPLICATE_BROKER_REGISTRATION" | "BROKER_ID_NOT_REGISTERED" | "INCONSISTENT_CLUSTER_ID" | "TRANSACTIONAL_ID_NOT_FOUND" | "TRANSACTION_ABORTABLE" | "INVALID_RECORD_STATE" | "INVALID_JSON" | "UNSUPPORTED_MEDIA_TYPE" | "NOT_ACCEPTABLE" | "DISK_FULL" | "OVERLOADED" | "SHUTTING_DOWN" | "REQUEST_INCOMPLETE" | "INVALID_MODULE" | "UNKNOWN_MODULE" | "MODULE_IN_USE" | "INVALID_PIPELINE" | "UNKNOWN_VIEW" | "UNKNOWN_DERIVATION" | "VIEW_READ_ONLY" | "ALREADY_EXISTS" | "TRANSFORM_FAILED" | "UNKNOWN_QUEUE" | "METHOD_NOT_ALLOWED" | "NOT_FOUND" | "DECOMPRESSION_TOO_LARGE" | "VERSION_CONFLICT" | "TOPIC_IN_USE" | "OVERLAPPING_SEQUENCE" | "DERIVATION_BUSY" | "ROUTING_CHANGED" | "ORIGIN_NOT_ALLOWED" | "IDEMPOTENCY_KEY_REUSED" | "TOO_MANY_OPEN_FILES" | "BROKER_IN_USE" | "MODULE_UNAVAILABLE" | "AUTHORIZATION_FAILED" | "AUTHENTICATION_UNAVAILABLE" | "SECRET_IN_USE" | "AUTHENTICATION_DISABLED" | "TABLE_UNAVAILABLE" | "OUTBOUND_NOT_ALLOWED" | "CONNECTOR_STOPPED" | "INVALID_SIGNATURE" | "TOPIC_READ_ONLY" | "REMOTE_FAILED" | "LINK_LAGGING" | "TIER_UNAVAILABLE" | "DIRECTORY_COPIED" | "TOPIC_RESTORING" | "DEPLOYMENT_BLOCKED" | "UNKNOWN_ROW" | "REBUILD_REQUIRED";
  /** The problem, the affected resource and the remedy. */
  detail: string;
  /** The same request may succeed later, unchanged. */
  retriable: boolean;
}

/** Problem details (RFC 9457). Additional fields depend on the code. */
export interface Problem {
  /** The URL of the error code's documentation. */
  type: string;
  title: string;
  /** The HTTP status. */
  status: number;
  /** The Kafka error code if one exists. Wasmill's own codes start at 1000. */
  code: -1 | 1 | 2 | 3 | 6 | 7 | 10 | 15 | 17 | 18 | 22 | 24 | 25 | 26 | 29 | 30 | 31 | 32 | 35 | 36 | 37 | 38 | 39 | 40 | 42 | 43 | 45 | 46 | 47 | 48 | 49 | 50 | 51 | 53 | 56 | 58 | 59 | 68 | 69 | 74 | 76 | 81 | 87 | 89 | 90 | 101 | 102 | 104 | 105 | 120 | 121 | 1000 | 1001 | 1002 | 1003 | 1004 | 1005 | 1006 | 1010 | 1011 | 1012 | 1013 | 1014 | 1015 | 1016 | 1017 | 1018 | 1019 | 1020 | 1021 | 1022 | 1023 | 1024 | 1025 | 1026 | 1027 | 1028 | 1029 | 1030 | 1031 | 1032 | 1033 | 1034 | 1035 | 1036 | 1037 | 1038 | 1039 | 1040 | 1041 | 1042 | 1043 | 1044 | 1045 | 1046 | 1047 | 1048 | 1049;
  name: "UNKNOWN" | "OFFSET_OUT_OF_RANGE" | "CORRUPT_MESSAGE" | "UNKNOWN_TOPIC_OR_PARTITION" | "NOT_LEADER_OR_FOLLOWER" | "REQUEST_TIMED_OUT" | "MESSAGE_TOO_LARGE" | "COORDINATOR_NOT_AVAILABLE" | "INVALID_TOPIC" | "RECORD_LIST_TOO_LARGE" | "ILLEGAL_GENERATION" | "INVALID_GROUP_ID" | "UNKNOWN_MEMBER_ID" | "INVALID_SESSION_TIMEOUT" | "TOPIC_AUTHORIZATION_FAILED" | "GROUP_AUTHORIZATION_FAILED" | "CLUSTER_AUTHORIZATION_FAILED" | "INVALID_TIMESTAMP" | "UNSUPPORTED_VERSION" | "TOPIC_ALREADY_EXISTS" | "INVALID_PARTITIONS" | "INVALID_REPLICATION_FACTOR" | "INVALID_REPLICA_ASSIGNMENT" | "INVALID_CONFIG" | "INVALID_REQUEST" | "UNSUPPORTED_FOR_MESSAGE_FORMAT" | "OUT_OF_ORDER_SEQUENCE" | "DUPLICATE_SEQUENCE" | "INVALID_PRODUCER_EPOCH" | "INVALID_TXN_STATE" | "INVALID_PRODUCER_ID_MAPPING" | "INVALID_TRANSACTION_TIMEOUT" | "CONCURRENT_TRANSACTIONS" | "TRANSACTIONAL_ID_AUTHORIZATION_FAILED" | "STORAGE_FAILED" | "AUTHENTICATION_FAILED" | "UNKNOWN_PRODUCER_ID" | "NON_EMPTY_GROUP" | "GROUP_ID_NOT_FOUND" | "FENCED_LEADER_EPOCH" | "UNSUPPORTED_COMPRESSION_TYPE" | "GROUP_MAX_SIZE_REACHED" | "INVALID_RECORD" | "THROTTLING_QUOTA_EXCEEDED" | "PRODUCER_FENCED" | "DUPLICATE_BROKER_REGISTRATION" | "BROKER_ID_NOT_REGISTERED" | "INCONSISTENT_CLUSTER_ID" | "TRANSACTIONAL_ID_NOT_FOUND" | "TRANSACTION_ABORTABLE" | "INVALID_RECORD_STATE" | "INVALID_JSON" | "UNSUPPORTED_MEDIA_TYPE" | "NOT_ACCEPTABLE" | "DISK_FULL" | "OVERLOADED" | "SHUTTING_DOWN" | "REQUEST_INCOMPLETE" | "INVALID_MODULE" | "UNKNOWN_MODULE" | "MODULE_IN_USE" | "INVALID_PIPELINE" | "UNKNOWN_VIEW" | "UNKNOWN_DERIVATION" | "VIEW_READ_ONLY" | "ALREADY_EXISTS" | "TRANSFORM_FAILED" | "UNKNOWN_QUEUE" | "METHOD_NOT_ALLOWED" | "NOT_FOUND" | "DECOMPRESSION_TOO_LARGE" | "VERSION_CONFLICT" | "TOPIC_IN_USE" | "OVERLAPPING_SEQUENCE" | "DERIVATION_BUSY" | "ROUTING_CHANGED" | "ORIGIN_NOT_ALLOWED" | "IDEMPOTENCY_KEY_REUSED" | "TOO_MANY_OPEN_FILES" | "BROKER_IN_USE" | "MODULE_UNAVAILABLE" | "AUTHORIZATION_FAILED" | "AUTHENTICATION_UNAVAILABLE" | "SECRET_IN_USE" | "AUTHENTICATION_DISABLED" | "TABLE_UNAVAILABLE" | "OUTBOUND_NOT_ALLOWED" | "CONNECTOR_STOPPED" | "INVALID_SIGNATURE" | "TOPIC_READ_ONLY" | "REMOTE_FAILED" | "LINK_LAGGING" | "TIER_UNAVAILABLE" | "DIRECTORY_COPIED" | "TOPIC_RESTORING" | "DEPLOYMENT_BLOCKED" | "UNKNOWN_ROW" | "REBUILD_REQUIRED";
  /** The problem, the affected resource and the remedy. */
  detail: string;
  /** The same request may succeed later, unchanged. */
  retriable: boolean;
  request_id: string;
  /** When to retry. */
  retry_after_ms?: Int;
  /** INVALID_JSON: byte of the body, from 0. */
  position?: Int;
  /** INVALID_JSON: line, from 1. */
  line?: Int;
  /** INVALID_JSON: byte of the line, from 1. */
  column?: Int;
  /** OFFSET_OUT_OF_RANGE: the first offset that can be read. */
  log_start_offset?: Int;
  /** OFFSET_OUT_OF_RANGE: one past the last readable offset. */
  high_watermark?: Int;
  /** INVALID_PIPELINE with strict: the findings of the set-up check. */
  warnings?: string[];
  max_body_bytes?: Int;
  max_records?: Int;
  max_headers?: Int;
  max_header_bytes?: Int;
  content_length?: Int;
  received_bytes?: Int;
  topic?: string;
  /** INVALID_RECORD and the errors of a produce: the outcome in each partition. INVALID_PARTITIONS: how many the topic has. */
  partitions?: ProducedPartition[] | number;
  rejected?: RejectedRecord[];
  allow?: string[];
  offers?: string[];
}

/** ACL allows or denies a principal an operation on resources. */
export interface ACL {
  /** User:NAME, Group:NAME, or User:* for every authenticated caller. */
  principal: string;
  /** Default: allow. */
  permission?: "allow" | "deny";
  operation?: "all" | "read" | "write" | "create" | "delete" | "alter" | "describe" | "describe_configs" | "alter_configs" | "cluster_action" | "idempotent_write";
  /** Replaces operation in a request. It expands to the role's operations on resource_type or, without one, on all of the role's resource types. */
  role?: string;
  resource_type?: "topic" | "view" | "group" | "queue" | "transactional_id" | "module" | "pipeline" | "derivation" | "link" | "sink" | "source" | "secret" | "cluster" | "security";
  /** A name, a prefix, or * for all. It can be omitted for cluster and security, and for the roles admin, operator and monitor. */
  name?: string;
  /** Default: literal. */
  pattern?: "literal" | "prefixed";
}

/** ACLList is the response to GET /v1/acls?principal=. It is also the body of POST /v1/acls, whose response lists the expanded ACLs, and of POST /v1/acls/delete, whose response lists the deleted ACLs (NOT_FOUND if there are none). */
export interface ACLList {
  acls: ACL[];
}

/** AccessDecision is the response to an AccessQuery. It reports what the ACLs say, in any mode. */
export interface AccessDecision {
  principal: string;
  allowed: boolean;
  reason: string;
  /** The principal has every permission, and no ACL applies to it. */
  superuser?: boolean;
}

/** AccessQuery asks whether an operation is permitted: the body of POST /v1/auth/check. */
export interface AccessQuery {
  /** The caller when absent. */
  principal?: string;
  /** The groups of the principal. */
  groups?: string[];
  operation: "all" | "read" | "write" | "create" | "delete" | "alter" | "describe" | "describe_configs" | "alter_configs" | "cluster_action" | "idempotent_write";
  resource_type: "topic" | "view" | "group" | "queue" | "transactional_id" | "module" | "pipeline" | "derivation" | "link" | "sink" | "source" | "secret" | "cluster" | "security";
  /** Not for cluster and security. */
  name?: string;
}

/** Account gives each input record of a pipeline, view or derivation exactly one outcome. If a stage splits a record and the parts have different outcomes, the record has the first of: failed, rejected, dead-lettered, stored, absorbed. */
export interface Account {
  /** The sum of the seven outcomes. */
  records: Int;
  /** Written to a topic, or returned to the reader of a view. */
  stored: RecordOutcome;
  /** Dropped on purpose. */
  filtered: RecordOutcome;
  /** Changed a stage's state and produced no output. */
  absorbed: RecordOutcome;
  /** Rejected by a module. */
  rejected: RecordOutcome;
  /** A module failed, or its output did not fit the destination. */
  failed: RecordOutcome;
  /** Written to a dead-letter topic. */
  dead_lettered: RecordOutcome;
  /** Offsets that retention deleted before the derivation read them. */
  missed: RecordOutcome;
  /** The rejected, failed and missed records that no producer was told of, and lost outputs of timers. Not a further outcome. */
  discarded: RecordOutcome;
  /** Present for 24 hours after a record was discarded, until an acknowledgement or a resume. */
  problem?: string;
  /** When the first record of the problem was discarded. Absent after a restart or a change of leader. */
  problem_since?: string;
  /** The counts are too low, because a broker or a partition did not report its part. */
  partial?: boolean;
  /** Present if a stage is the plugin join. The counts begin anew with the state of that stage. */
  join?: JoinCounts;
  /** The records that the plugin aggregate found late. Not a further outcome. It begins anew with the state of that stage. */
  late?: Int;
  /** Present if a stage has read a table. The counts begin anew with each version. */
  lookups?: LookupCounts;
}

/** Activity is the response to GET /v1/activity. It is one broker's traffic in the last hour, or since its start. */
export interface Activity {
  /** The time between samples. */
  interval_ms: Int;
  /** Oldest first. */
  samples: ActivitySample[];
}

/** ActivitySample covers the time since the previous sample. Counts are per second, over all topics. Latencies are estimates from histograms, and absent if there was no request. */
export interface ActivitySample {
  time: string;
  produced_records: number;
  fetched_records: number;
  /** Dropped, rejected or routed by write pipelines. */
  diverted_records: number;
  produced_bytes: number;
  fetched_bytes: number;
  produce_median_ms?: number;
  produce_p99_ms?: number;
  pipeline_median_ms?: number;
  pipeline_p99_ms?: number;
}

/** BackupCompletion reports that a complete backup was stored. */
export interface BackupCompletion {
  /** The time of the cut. */
  taken_at: string;
}

/** BackupDirectory is the data directory of a broker that takes part in a BackupSession. */
export interface BackupDirectory {
  /** The broker id. */
  broker: string;
  /** HOST:PATH, for display. */
  location?: string;
  /** Differs in a file copy of the directory. Absent if the broker cannot determine it. */
  fingerprint?: string;
  /** When the directory was created or copied, if the file system records that. */
  created_at?: string;
  /** It is a copy whose original may still be in use. */
  copied?: boolean;
}

/** BackupPartition is one partition of a BackupSession. */
export interface BackupPartition {
  /** The topic's id in the metadata. */
  topic_id: Int;
  partition: number;
  /** The broker that keeps the partition for the session. */
  broker: string;
  /** The log start offset. */
  start_offset: Int;
  /** Offsets before this one may have gaps. */
  compacted_end: Int;
  /** The offset after the last record. */
  end_offset: Int;
  /** The leader's Raft term. */
  term: Int;
  /** The approximate size of the records. */
  bytes: Int;
  /** Records before this offset come from the tier store, and so include no aborted ones. */
  tiered_end?: Int;
}

/** BackupRead selects data of one partition of a BackupSession. */
export interface BackupRead {
  /** The session id. */
  session: string;
  /** The broker that keeps the partition for the session. */
  broker: string;
  /** The topic's id in the metadata. */
  topic_id: Int;
  partition: number;
  /** Read the partition's state instead of the first chunk of the records in the range. */
  state?: boolean;
  /** The first offset. */
  from?: Int;
  /** The offset after the last record. */
  to?: Int;
}

/** BackupSession is a consistent cut of the cluster that brokers keep readable for a backup. */
export interface BackupSession {
  id: string;
  cluster_id: string;
  /** The time of the cut. */
  taken_at: string;
  /** How long the session lasts without a renewal. */
  expires_ms: Int;
  /** The metadata image, including secrets and password hashes. */
  metadata: string;
  partitions: BackupPartition[];
  /** They distinguish the cluster from a file copy, which has the same id. */
  directories?: BackupDirectory[];
  /** By topic, the renamed fields and changed time units of its plain JSON. A TopicRestore passes them on. */
  aliases?: { [key: string]: unknown };
  /** The topics whose rows `rekey` has merged from several partitions. A TopicRestore passes that on. */
  merged?: string[];
}

/** Broker describes one broker. For an unreachable broker, only what the metadata says is known. */
export interface Broker {
  id: string;
  /** Address of its HTTP API. */
  http: string;
  /** Address for other brokers; absent for a standalone broker. */
  peer?: string;
  rack?: string;
  state: "serving" | "unreachable";
  /** The broker's replicas are being moved to other brokers. */
  draining?: boolean;
  /** Its role in the metadata Raft group: leader, voter or learner. */
  metadata: string;
  version: string;
  started_at?: string;
  /** Partitions with a replica on the broker. */
  partitions: Int;
  /** Partitions that accept writes on the broker. */
  leads: Int;
  /** Failing partitions on the broker; GET /v1/topics identifies them. */
  failing_partitions: Int;
  /** Partitions led by the broker with fewer in-sync replicas than configured. */
  under_replicated: Int;
  /** The broker is verifying its replicas for POST /v1/cluster/repair. */
  verifying?: boolean;
  /** Damaged replicas that it has replaced since its start. */
  rebuilt_replicas?: number;
  /** Out-of-sync replicas of the partitions that this broker leads, at most 50. */
  lagging_replicas?: LaggingReplica[];
  /** The topics of the under-replicated partitions, sorted. */
  under_replicated_topics?: string[];
  /** Replicas that have not caught up since the broker started or was fenced, or since they were reset. */
  catching_up_replicas?: number;
  /** The broker has no metadata lease. It refuses writes and reads through views. */
  fenced?: boolean;
  /** The version of the broker's metadata. */
  metadata_version?: Int;
  /** Time since the broker last confirmed that it had all metadata. */
  metadata_lag_ms?: Int;
  /** Free space for the data directory. Absent if unknown. */
  disk_free_bytes?: Int;
  /** Why the disk cannot be written. */
  disk_problem?: "full" | "failing" | "stalled";
  /** The highest format version that its release supports. */
  format_version?: number;
  /** The lower version at which it holds the cluster until the upgrade is finalized. */
  held_format_version?: number;
  /** Its data directory is a copy whose original may still be in use. */
  copied?: boolean;
  /** Why it cannot use the tier store. */
  tier_error?: string;
  /** Why the responding broker cannot reach this broker on its peer port. */
  unreachable_cause?: string;
  /** The most urgent certificate of each TLS file that the broker has loaded. */
  certificates?: Certificate[];
  /** The topics whose max.compaction.lag.ms the broker has missed, by name. */
  overdue_erasures?: OverdueErasure[];
  /** The readers that hold back compaction or have lost records, in the partitions that the broker leads. */
  lagging_readers?: LaggingReader[];
  /** The compacted topics that hold records from before an addition of partitions, in a partition that the broker leads. */
  split_topics?: string[];
  /** Local size of the broker's replicas. Records that are only in the tier store do not count. */
  size_bytes?: Int;
  /** The broker is in maintenance mode: it leads only where no other broker can. */
  maintenance?: boolean;
  /** The progress of maintenance mode. Absent while the broker is unreachable, or has not learned of the mode. */
  maintenance_status?: MaintenanceStatus;
}

/** BrokerChange is the body of PATCH /v1/brokers/{broker}. It has exactly one member. */
export interface BrokerChange {
  /** Move the broker's replicas to the other brokers. */
  draining?: boolean;
  /** Move the broker's leaderships to the other brokers, but no data. */
  maintenance?: boolean;
}

/** BrokerKeys lists one broker's keys for secrets. */
export interface BrokerKeys {
  id: string;
  /** The broker's keys, in their configured order. */
  key_ids?: string[];
  /** Keys that encrypt secrets and that the broker does not have. */
  missing_key_ids?: string[];
}

/** BrokerList is the response to GET /v1/brokers. */
export interface BrokerList {
  brokers: Broker[];
}

/** BrokerSpec is a broker that joins the cluster, or has new addresses: POST /v1/brokers. */
export interface BrokerSpec {
  /** If absent, the cluster assigns a number. */
  id?: string;
  /** The cluster id of the broker's data; absent if it has no data. */
  cluster_id?: string;
  /** A unique identifier of the data directory. */
  directory: string;
  http: string;
  peer: string;
  rack?: string;
  /** The newest version of the metadata that the broker supports. */
  knows: Int;
}

/** Candidate is a candidate with its statistics since this broker loaded it. */
export interface Candidate {
  /** The stages in order. */
  stages: Stage[] | null;
  /** The percentage of records, selected by key. All records with the same key use the same version. */
  percent?: number;
  partitions?: number[] | null;
  /** Absent when no stage has failed. */
  failures?: StageFailures[];
  stats?: StageStats[];
  /** Present if it runs as a shadow. */
  comparison?: Comparison;
}

/** CandidateSpec has trial stages that may replace the active stages. As a canary, they process a percentage of the records or selected partitions instead of the active stages. With neither set, they run as a shadow on copies, change nothing, and their results are compared. */
export interface CandidateSpec {
  /** The stages in order. */
  stages: Stage[] | null;
  /** The percentage of records, selected by key. All records with the same key use the same version. */
  percent?: number;
  partitions?: number[] | null;
}

/** Certificate is a certificate in a TLS file of a broker. */
export interface Certificate {
  /** The setting that names the file, such as peer-cert. */
  setting: string;
  subject: string;
  expires_at: string;
  /** Present if the certificate is not valid, or its renewal is overdue. */
  problem?: string;
}

export interface ClientTLS {
  /** The PEM certificates to trust. Default: the system's authorities. */
  ca?: string;
  /** The PEM certificate chain for mutual TLS. */
  certificate?: string;
  /** The secret with the PEM private key of the client certificate. */
  key_secret?: string;
  /** The name to verify in the remote certificate. Default: the host. */
  server_name?: string;
}

/** Cluster describes the cluster as the responding broker sees it. */
export interface Cluster {
  cluster_id: string;
  version: string;
  /** Empty while there is none. */
  metadata_leader: string;
  brokers: Broker[];
  topics: Int;
  /** The total for all topics. */
  partitions: Int;
  /** Partitions without a reachable leader. They refuse writes. */
  leaderless_partitions: Int;
  views: Int;
  modules: Int;
  /** Moves in progress. */
  moves: Move[] | null;
  /** Topics with a partition that has fewer in-sync replicas than configured, sorted. */
  under_replicated_topics?: string[];
  /** The version of the stored data on which the brokers have agreed. */
  format_version?: number;
  /** Directories in the tier store of the clusters that this one was copied from. Retention and purges do not reach their objects before a take-over. */
  origins?: string[];
}

/** Comparison counts the records for which the active stages and the candidate had equal or different results. */
export interface Comparison {
  compared: Int;
  /** A subset of the compared records. */
  differing: Int;
  /** Records not compared because the candidate was busy or not loaded. */
  skipped: Int;
  /** Why the candidate cannot be loaded, or did not finish the latest records. */
  problem?: string;
  /** The most recent records with different results. */
  samples?: Difference[];
}

/** Connector describes a link, sink or source. */
export interface Connector {
  kind: ConnectorKind;
  name: string;
  /** Never reused. */
  id: Int;
  version: Int;
  state: ConnectorState;
  /** The reason of the states failing and halted. In other states, a past error. */
  last_error?: string;
  last_error_at?: string;
  /** When it halted or began to fail, if that is known. */
  problem_since?: string;
  /** Problems that do not stop it, such as records that were deleted before it read them. */
  warnings?: string[];
  /** The principal that stored the current version. The connector runs with its permissions. */
  creator: string;
  /** The creator was deleted or lacks a permission, so the connector cannot run until someone stores it again. */
  creator_denied?: boolean;
  /** Topics and views. */
  reads?: string[];
  /** Topics. */
  writes?: string[];
  /** Names of secrets. */
  secrets?: string[];
  /** Brokers that did not report, and whose work the description lacks. */
  unreachable_brokers?: string[];
  created_at: string;
  updated_at: string;
  /** The definition. Absent without the permission describe_configs. */
  spec?: { [key: string]: unknown };
  status?: { [key: string]: unknown };
}

/** ConnectorChange is the body of PATCH /v1/links/{link}, /v1/sinks/{sink} and /v1/sources/{source}. */
export interface ConnectorChange {
  /** false also resumes a halted connector. */
  paused?: boolean;
  /** Only for a sink, and not together with paused. It also resumes a halted sink. */
  skip?: SinkSkip;
}

/** ConnectorKind is a way in which a cluster exchanges records with another system. It is also the resource type in ACLs. */
export type ConnectorKind = "link" | "sink" | "source";

/** ConnectorList is the response to GET /v1/connectors. */
export interface ConnectorList {
  connectors: Connector[];
}

/** ConnectorState is the condition of a connector. paused: by a user. failing: it retries, and recovers when the cause is gone. halted: the cluster has paused it, and a user must resume it. */
export type ConnectorState = "running" | "paused" | "failing" | "halted";

/** CopyWarning is a reason why a tombstone may not erase a copy. */
export interface CopyWarning {
  code: "not_compacted" | "no_deadline" | "later_deadline" | "tiered" | "partitions_added" | "key_changed" | "tombstones_dropped" | "looked_up" | "unknown_stage" | "dead_letter" | "state" | "paused" | "external" | "upstream" | "earlier_version";
  detail: string;
}

/** DeadLetter is a record of a dead-letter topic. */
export interface DeadLetter {
  partition: number;
  offset: Int;
  /** Unix milliseconds; -1 for none. */
  timestamp: Int;
  /** Absent if the record has no diagnostic headers. */
  cause?: DeadLetterCause;
  /** Absent if null or not UTF-8. */
  key?: string;
  /** In place of key when its bytes are not UTF-8. */
  key_b64?: string;
  /** Absent if null or not UTF-8. */
  value?: string;
  /** In place of value when its bytes are not UTF-8. */
  value_b64?: string;
  /** Without the diagnostic headers. */
  headers?: KeyValue[];
  /** The topics that the dead letter has been replayed to. */
  replayed_to?: string[];
}

/** DeadLetterCause is the content of a dead letter's diagnostic headers. Any producer to the topic can write them. */
export interface DeadLetterCause {
  kind: DeadLetterKind;
  /** The source topic or view; empty if unknown. */
  topic: string;
  /** In the source; -1 if unknown. */
  partition: number;
  /** In the source; -1 if the record was never stored there. */
  offset: Int;
  /** The module's rejection code; absent if the module failed. */
  code?: number;
  message?: string;
  /** Index of the stage; absent for 0. */
  stage?: number;
  /** name@version */
  module?: string;
  /** The derivation that wrote the dead letter. Release 0.3.0 did not record it. */
  derivation?: string;
  queue?: string;
  deliveries?: number;
  /** With it, code is the HTTP status or the Kafka error code. */
  sink?: string;
}

/** DeadLetterKind says which part of the broker wrote a dead letter. pipeline: a write pipeline, for an HTTP or Kafka producer. derivation: the source topic still has the record. queue: the source topic still has the record. sink: the source topic still has the record. */
export type DeadLetterKind = "pipeline" | "derivation" | "queue" | "sink";

/** DeadLetterPage is the response to GET /v1/topics/{topic}/partitions/{partition}/dead-letters. */
export interface DeadLetterPage {
  dead_letters: DeadLetter[];
  next_offset: Int;
  /** Exclusive. */
  high_watermark: Int;
}

/** DecodeRequest is the body of POST /v1/decode. */
export interface DecodeRequest {
  /** Keys or values in the schema registry's wire format. */
  values_b64: string[];
}

/** DecodeResult has one entry for each value of a DecodeRequest. */
export interface DecodeResult {
  values: DecodedValue[];
}

/** DecodedValue is a value as JSON text, or the reason why it cannot be decoded. */
export interface DecodedValue {
  /** JSON text, so that clients can keep its numbers exact. */
  json?: string;
  /** In place of json if the value cannot be decoded. */
  error?: string;
}

/** DeletedRecords is the response to DELETE /v1/topics/{topic}/partitions/{partition}/records. */
export interface DeletedRecords {
  topic: string;
  partition: number;
  /** The first offset that can be read now. */
  log_start_offset: Int;
}

/** Deployment describes the most recent deployment of a cluster. Only one is active at a time. */
export interface Deployment {
  /** 0 if there has been none. */
  id: Int;
  /** Whether it has the lease. */
  active: boolean;
  /** True since release 0.5.0, once that upgrade is finalized. */
  supported: boolean;
  /** How long a deployment stays active without a renewal. */
  lease_ms: Int;
  /** Of an active deployment. */
  principal?: string;
  /** Of an active deployment. */
  started_at?: string;
}

/** DeploymentChange is one change of a switch. It has delete, or the definition of its kind, or paused, or the last two. */
export interface DeploymentChange {
  /** topic, pipeline, view, derivation, sink or source. */
  kind: string;
  /** Of a pipeline, its topic. */
  name: string;
  /** The version that the resource must have, 0 for none yet. Any when absent. Not for topics. */
  version?: Int;
  /** Not for topics. */
  delete?: boolean;
  /** Of a derivation, sink or source. */
  paused?: boolean;
  topic?: TopicChange;
  pipeline?: PipelineSpec;
  view?: ViewSpec;
  derivation?: DerivationSpec;
  /** A SinkSpec or SourceSpec. */
  connector?: unknown;
}

/** DeploymentRebuild is a rebuild that the change with an index has started or joined. */
export interface DeploymentRebuild {
  /** The index of the change. */
  change: number;
  /** As in Rebuild. */
  id: Int;
}

/** DeploymentResult is the response to a DeploymentSwitch. */
export interface DeploymentResult {
  warnings: DeploymentWarning[] | null;
  /** The changes of derivations that take effect when their rebuilds have finished. */
  rebuilds?: DeploymentRebuild[];
}

/** DeploymentStart is the body of POST /v1/deployments. */
export interface DeploymentStart {
  /** Refuse the request unless this is the id of the most recent deployment. */
  after?: Int;
}

/** DeploymentSwitch is the body of POST /v1/deployments/{deployment}/switch. */
export interface DeploymentSwitch {
  /** They are checked in order, and take effect together. */
  changes: DeploymentChange[] | null;
  /** The names of steps that are switched even if records then pass parts of both flows. */
  allow_mixed?: string[];
  /** Also rebuild a derivation whose source no longer has all records that its results stem from. */
  allow_data_loss?: boolean;
  /** Rebuild each derivation whose stages change, instead of applying them only to later records. */
  rebuild?: boolean;
  /** How long a step may make no progress before the switch is refused. Default: 20000. */
  drain_timeout_ms?: Int;
  /** How long producers may wait for steps and transactions in one attempt. Default: 4000. */
  hold_timeout_ms?: Int;
}

/** DeploymentWarning is a warning about the change with an index. */
export interface DeploymentWarning {
  /** The index of the change. */
  change: number;
  text: string;
}

/** Derivation continuously runs a topic's records through a pipeline into other topics. */
export interface Derivation {
  /** Never reused, unlike the name. */
  id: Int;
  name: string;
  /** The source, or the first of the inputs. */
  topic: string;
  /** Present if there are several sources. */
  inputs?: DerivationInput[];
  output: string;
  start_from: string;
  version: Int;
  /** Nothing is derived until it is resumed. Absent when it runs. */
  paused?: boolean;
  /** The stages in order. */
  stages: Stage[] | null;
  updated_at: string;
  progress: DerivationProgress[] | null;
  /** Absent when no stage has failed. */
  failures?: StageFailures[];
  /** One for each stage; absent when no broker has loaded the pipeline. */
  stats?: StageStats[];
  /** Write pipelines that the derivation's records bypass, and groups that may span partitions. In the response to a PUT, the findings of the set-up check come first. */
  warnings?: string[];
  account?: Account;
  /** Why the derivation has paused itself. Absent if it runs, or a user paused it. updated_at is then the time of the pause. */
  pause_reason?: string;
  /** The record of the source at which it has paused itself, if that can be skipped. */
  paused_record?: RecordPosition;
  /** The record of the source that it last discarded, while its account has a problem. Absent after a restart or a change of leader. */
  discarded_record?: RecordPosition;
  /** When the oldest error in progress began, if that is known. */
  failing_since?: string;
  /** As in DerivationSpec. Absent in a derivation that predates the setting. */
  idle_timeout_ms?: Int;
  /** As in DerivationSpec. */
  reads?: "rows" | "events";
  /** It reads events, although its definition does not say so. */
  reads_by_default?: boolean;
  /** It reads a table as events by default, so changed and deleted rows leave wrong results. A rebuild corrects that. */
  misreads_rows?: boolean;
  /** Present while it is being rebuilt. */
  rebuild?: Rebuild;
  /** Present if records pass through an internal topic that brings their groups together. */
  repartition?: Repartition;
  /** A group can be in several source partitions, each with its own state. A replay repartitions the derivation. */
  split_groups?: boolean;
}

/** DerivationChange is the body of PATCH /v1/derivations/{derivation}. Omitted fields are unchanged. */
export interface DerivationChange {
  paused?: boolean | null;
  /** The position to restart from, as in DerivationSpec. */
  start_from?: string;
  /** Also restart at records that were stored before a deployment moved a mask upstream. */
  allow_mixed?: boolean;
  /** Also restart if that deletes state which the source's records may not rebuild. */
  allow_data_loss?: boolean;
  /** Also restart if a stateful derivation, sink or queue would get the output a second time. */
  allow_duplicates?: boolean;
  skip?: RecordSkip;
}

/** DerivationInput is one source of a derivation that has several. */
export interface DerivationInput {
  topic: string;
  /** What the plugin join compares: key (default), or a field such as value.id. */
  key?: string;
}

/** DerivationList is the response to GET /v1/derivations. */
export interface DerivationList {
  derivations: Derivation[];
}

/** DerivationProgress is a derivation's progress in one source partition. */
export interface DerivationProgress {
  /** Present if the derivation has several inputs. */
  topic?: string;
  /** -1 for an error of the whole derivation. */
  partition: number;
  /** The next offset of the source. */
  next_offset: Int;
  /** Records behind the source's high watermark. */
  lag: Int;
  error?: string;
  /** The lowest stream time of the stateful stages, in Unix milliseconds. Absent if there is none yet. */
  stream_time_ms?: Int;
  /** What keeps stream time from reaching the next timer, and so a window from closing. */
  waiting_for?: string;
}

/** DerivationSpec is the body of PUT /v1/derivations/{derivation}. */
export interface DerivationSpec {
  /** The source topic. With inputs, it is absent or the first of them. */
  topic?: string;
  /** 2 to 16 source topics, in place of topic. They cannot be changed. */
  inputs?: DerivationInput[];
  /** The output topic for records that no action routes elsewhere. */
  output?: string;
  /** earliest (default), latest, an offset, or a time such as 2006-01-02T15:04:05Z. A new partition is always derived from its start. */
  start_from?: string;
  /** The stages in order. */
  stages: Stage[] | null;
  /** How long the source may be quiet before stream time advances without records. -1 disables it. -2 is 30000, but applies to a whole input only if the broker has set its timestamps. If absent or 0, an existing derivation keeps its value and a new one gets -2. */
  idle_timeout_ms?: Int;
  /** Whether a record is an event, or the new version of the row with its key. If absent, the broker chooses rows where events would give wrong results. Only a rebuild changes it. */
  reads?: "rows" | "events";
}

/** DerivationState is the response to GET /v1/derivations/{derivation}/state. */
export interface DerivationState {
  stage: string;
  partitions: StatePartition[];
}

/** Difference is a record for which the candidate had a different result. */
export interface Difference {
  partition: number;
  timestamp: string;
  /** A prefix, in which bytes that are not text are replaced. Absent if the record has no key. */
  key?: string;
  /** The verdict of the active stages: kept, changed, dropped, rejected, routed. */
  active: string;
  /** The verdict of the candidate. */
  candidate: string;
  /** Why the candidate rejected the record, or failed on it. */
  message?: string;
  /** verdict, or the output fields that differ: key, value, headers, timestamp, topic. */
  differs: string[];
}

/** DryRunBench is the cost of repeated runs of the records that the module does not fail on. */
export interface DryRunBench {
  /** Records processed in all runs. */
  records: Int;
  /** CPU time of the broker during those runs, at most their elapsed time. */
  cpu_ns: Int;
  /** Fuel used by those runs. */
  fuel: Int;
  /** Fuel by function in further runs, in the format of pprof. */
  profile: string;
}

/** DryRunLine is a line that the module logged, or wrote to standard output or standard error. */
export interface DryRunLine {
  level: "debug" | "info" | "warn" | "error";
  line: string;
}

/** DryRunRequest runs a module on given records and changes nothing: the body of POST /v1/modules/{module}/dry-run. */
export interface DryRunRequest {
  /** The topic name passed to the module; the topic need not exist. */
  topic?: string | null;
  partition?: number | null;
  /** Default: write. */
  place?: "" | "write" | "view" | "derivation" | null;
  /** Any JSON. */
  config?: unknown;
  /** reject: the producer learns which record and why (write pipelines only). skip: pass the record on unchanged. drop: leave the record out. dead_letter: send it to the dead-letter topic with headers that say why. pause: stop before the record, also if the module rejects it (views and derivations). */
  on_error?: "" | "reject" | "skip" | "drop" | "dead_letter" | "pause" | null;
  /** The topic for on_error dead_letter. */
  dead_letter_topic?: string | null;
  limits?: StageLimits;
  /** The topic that a derivation writes to; topic when absent. */
  output?: string | null;
  /** As in a stage: the module gets values as JSON. The caller must be allowed to read their schemas. */
  decode?: boolean | null;
  /** A record can name its own partition. Each partition runs separately, unless a derivation would repartition the records for the stage; they then share one state. */
  records: Record[];
  /** Return the keys and values of outputs as exact strings, as in a fetch. */
  text?: boolean | null;
  /** A script that runs instead of a stored version. Nothing is stored. The caller must be allowed to upload the module. */
  script?: string | null;
  /** The language of script. Default: javascript. */
  language?: "" | "javascript" | "python" | null;
  /** A built-in plugin that runs instead of a stored version, like script. */
  plugin?: string | null;
  /** The stage's place in a chain of dry runs; only by default. The input of the first stage is compared with the topic's schema, and the output of the last with its destination. */
  position?: "" | "only" | "first" | "middle" | "last" | null;
  /** As in a stage. */
  encode?: string | null;
  /** As in a stage. */
  schema_id?: number | null;
  /** As in a stage. */
  tables?: string[] | null;
  /** The inputs of a derivation that has several; place must be derivation. The records then have their indexes as offsets, and share one state. */
  inputs?: DerivationInput[] | null;
  /** With inputs: the topic of each record, in the order of the records. */
  record_topics?: string[] | null;
  /** Afterwards, repeat the records for this many milliseconds, and return bench. Not with inputs. */
  bench_ms?: number | null;
  /** As in a derivation; by default, what a new one with this stage, or with stages, would read. On rows, tombstones are dropped, and so is a record for the first stage if a later one has its key. */
  reads?: "" | "rows" | "events" | null;
  /** All stages of the derivation in a chain of dry runs. They only decide the default of reads. A module that is not stored counts as the built-in plugin of its name, or else as a stateless module. */
  stages?: Stage[] | null;
}

/** DryRunResult is the response to a dry run. */
export interface DryRunResult {
  /** name@version */
  module: string;
  verdicts: DryRunVerdict[];
  elapsed_ns: Int;
  /** Fuel used by the module, in units of about an instruction. */
  fuel: Int;
  /** The module's log messages, standard output and standard error. */
  logs?: DryRunLine[];
  /** The number of lines omitted from the end of logs. */
  logs_omitted?: Int;
  /** Increments of the module's custom metrics. */
  metrics?: { [key: string]: Int };
  /** Output topics that do not exist. In a pipeline, the stage would fail on records routed to them. */
  missing_topics?: string[];
  /** The findings that setting the stage would report, apart from those that verdicts and missing_topics show. */
  warnings?: string[];
  /** Absent without bench_ms, or if the module fails on every record. */
  bench?: DryRunBench;
}

/** DryRunVerdict is the outcome of one record. Its outputs are the records that it would become. */
export interface DryRunVerdict {
  index: Int;
  verdict: "kept" | "changed" | "dropped" | "rejected" | "routed";
  /** The module failed on the record, and on_error determined the verdict. */
  failed?: boolean;
  /** The stage took the record into its state, and produced no output for it. Any outputs are those of timers. */
  held?: boolean;
  /** Fuel used when the record runs alone; absent if the module fails on it. */
  fuel?: Int;
  /** Time taken when the record runs alone; absent if the module fails on it. */
  elapsed_ns?: Int;
  code?: Int;
  message?: string;
  outputs?: DryRunOutput[];
}

/** EncodeRequest is the body of POST /v1/encode. */
export interface EncodeRequest {
  /** Its latest version is used. */
  subject: string;
  /** A key or value as JSON text, so that clients can keep its numbers exact. */
  json: string;
}

/** EncodeResult is a key or value in the schema registry's wire format. */
export interface EncodeResult {
  schema_id: number;
  value_b64: string;
}

/** FetchFrom asks for the records of one partition from an offset on. */
export interface FetchFrom {
  /** A topic or a view. */
  topic: string;
  partition: number;
  offset: FetchOffset;
  /** Default: 1 MiB. At least one batch is returned, regardless of size. */
  max_bytes?: number;
}

/** FetchRequest is the body of POST /v1/fetch. */
export interface FetchRequest {
  partitions: FetchFrom[];
  /** Respond as soon as this many bytes are available. */
  min_bytes?: number;
  /** The maximum time to wait. */
  wait_ms?: Int;
  /** Always return keys and values as strings, which preserves JSON whitespace and long numbers. */
  text?: boolean;
  /** Return only the records that match this condition of the built-in filter. */
  where?: string;
}

/** FetchedHead is one partition's part of the header of a binary fetch response. */
export interface FetchedHead {
  topic: string;
  partition: number;
  /** The address of the partition's leader, if that is another broker. Requests sent to the leader have lower latency. */
  leader?: string;
  error?: Error;
  /** Exclusive. */
  high_watermark: Int;
  log_start_offset: Int;
  /** The next offset to request. */
  next_offset: Int;
  /** Bytes of this partition's batches. */
  length: number;
  /** No leader was available, so the log may extend beyond the high watermark. */
  provisional?: boolean;
  /** Present if the request has a condition and the partition has no error. */
  search?: SearchProgress;
}

/** FieldCopies is the response to GET /v1/topics/{topic}/copies. It lists what the flow's present resources show. It cannot include what clients, backups, deleted resources and the links of other clusters have copied. */
export interface FieldCopies {
  topic: string;
  /** Absent for whole records. */
  field?: string;
  /** The topic itself, and then the others by kind and name. */
  copies: FieldCopy[];
  /** Why further copies may be missing. */
  incomplete?: string[];
}

/** FieldCopy is a place that holds a field. */
export interface FieldCopy {
  /** A derivation stands for its state and internal topics, and a link for its source cluster. */
  kind: "topic" | "derivation" | "sink" | "link";
  name: string;
  /** It may hold the field, but the definitions do not prove that. */
  possible?: boolean;
  /** The resources that pass the field to it. */
  from?: FlowNode[];
  /** The max.compaction.lag.ms of a compacted topic. */
  deadline_ms?: Int;
  /** Why a tombstone in the requested topic may not erase this copy within that topic's deadline. */
  warnings?: CopyWarning[];
}

/** Finalized is the response of POST /v1/cluster/finalize. */
export interface Finalized {
  previous_format_version: number;
  format_version: number;
}

/** Flow is the response to GET /v1/flow. It is the graph of what feeds what, as far as the caller may see it. */
export interface Flow {
  nodes: FlowNode[];
  edges: FlowEdge[];
  /** Why some resources are missing. */
  incomplete?: string;
  /** With check, the stored stages that would be refused, and the masks that writers bypass. */
  problems?: FlowProblem[];
}

/** FlowEdge leads in the direction of the data. Records that pass a topic's write pipeline lead to that pipeline. */
export interface FlowEdge {
  from: FlowNode;
  to: FlowNode;
  kind: "read" | "lookup" | "records" | "route" | "dead_letter" | "reply";
  /** A stage's definition suggests the route, but no record may ever take it. */
  possible?: boolean;
}

/** FlowNode identifies a resource. */
export interface FlowNode {
  kind: "topic" | "pipeline" | "view" | "derivation" | "queue" | "link" | "sink" | "source";
  /** Of a pipeline, its topic. */
  name: string;
}

/** FlowProblem is a setting of a pipeline, view or derivation that sends data where it was not meant to go. */
export interface FlowProblem {
  kind: "topic" | "pipeline" | "view" | "derivation" | "queue" | "link" | "sink" | "source";
  /** Of a pipeline, its topic. */
  name: string;
  /** The problem and its remedy. */
  detail: string;
}

/** Group describes a consumer group. A list of groups omits members and partitions. */
export interface Group {
  group: string;
  /** empty: it has no members. rebalancing: members must release partitions that others wait for. */
  state: "empty" | "rebalancing" | "stable";
  generation: number;
  assignor: string;
  member_count: number;
  empty_since?: string;
  /** Uncommitted records in all partitions. */
  lag: Int;
  members?: GroupMember[];
  partitions?: GroupPartition[];
}

/** GroupFetch is the body of POST /v1/groups/{group}/fetch. A partition without an offset is read from its committed offset. */
export interface GroupFetch {
  member: string;
  /** The group generation known to the member. */
  generation: number;
  offsets?: GroupOffset[];
  /** How long to wait for records; 10000 when absent. */
  wait_ms?: Int;
  /** End the wait when this many bytes are available. */
  min_bytes?: number;
  /** The limit per partition; 1 MiB when absent. */
  max_bytes?: number;
  /** Always return keys and values as strings, which preserves JSON whitespace and long numbers. */
  text?: boolean;
}

/** GroupJoin is the body of POST /v1/groups/{group}/join. */
export interface GroupJoin {
  /** The member id, generated by the broker if absent. Joining with an existing id replaces that member and takes over its partitions, so a consumer that keeps its id resumes at once after a restart. */
  member?: string;
  /** Topics or views. */
  topics: string[];
  /** The group's start position in topics that it has not read yet: earliest (default), latest, or a time in RFC 3339 form. */
  start?: string;
  /** The partition assignment strategy of the whole group; unchanged if absent. sticky: moves as few partitions as possible, and prefers racks where they can be read; the default. range: gives one member the same partition numbers of several topics. */
  assignor?: "" | "sticky" | "range";
  /** The member's rack. The assignor prefers partitions that can be read in that rack. */
  rack?: string;
  /** How long the member may be silent before others get its partitions; 0 for 45000. */
  session_timeout_ms?: Int;
  /** The time allowed to release partitions; 0 for 300000. */
  rebalance_timeout_ms?: Int;
}

/** GroupList is the response to GET /v1/groups. */
export interface GroupList {
  groups: Group[];
}

/** GroupMember describes a member. */
export interface GroupMember {
  member: string;
  topics: string[];
  rack?: string;
  /** The partitions assigned to the member. */
  partitions: number;
}

/** GroupOffset is a position in a partition. */
export interface GroupOffset {
  /** A topic or a view. */
  topic: string;
  partition: number;
  /** The next offset to read. */
  offset: Int;
}

/** GroupOffsets is the response to a GroupReset. It lists the offsets that were set. */
export interface GroupOffsets {
  offsets: GroupOffset[];
}

/** GroupPartition is a group's progress in a partition. */
export interface GroupPartition {
  topic: string;
  partition: number;
  /** The member assigned to the partition. */
  member?: string;
  /** The committed offset; -1 for none. */
  offset: Int;
  /** Exclusive. */
  high_watermark: Int;
  lag: Int;
}

/** GroupPosition is a member's position. Join and fetch return it; pass it to the next fetch, commit or leave. */
export interface GroupPosition {
  member: string;
  /** The group generation known to the member. */
  generation: number;
  /** The next offset in each partition. */
  offsets?: GroupOffset[];
}

/** GroupReset sets offsets of a group: the body of POST /v1/groups/{group}/reset. */
export interface GroupReset {
  /** A topic or a view. */
  topic: string;
  /** All when absent. */
  partitions?: number[];
  /** earliest, latest, an offset, or a time in RFC 3339 form. */
  to: string;
}

/** IcebergColumns says where the columns of a table come from. schema: the fields of the values' schemas. raw: the value is one binary column. */
export type IcebergColumns = "schema" | "raw";

export interface IcebergDestination {
  /** The URL of the Iceberg REST catalog, without '/v1'. */
  catalog: string;
  /** The warehouse, if the catalog has several. */
  warehouse?: string;
  /** The table, which is created if it does not exist. Write it as NAMESPACE.NAME. It cannot contain '#' or '?'. */
  table: string;
  /** The secret with the catalog's bearer token. */
  token_secret?: string;
  /** The client credentials for the catalog, instead of a token. */
  oauth?: {
    /** The OAuth client id for the catalog. */
    client_id: string;
    /** The name of the secret with the OAuth client secret. */
    client_secret: string;
    /** The OAuth token endpoint. Default: the catalog's own. */
    token_url?: string;
    /** The OAuth scope. Default: catalog. */
    scope?: string;
  };
  tls?: ClientTLS;
  /** The settings that override those from the catalog. */
  storage?: {
    /** The URL of the store with the table's files. Default: from the catalog, or AWS. */
    endpoint?: string;
    /** The region of the store. Default: from the catalog. */
    region?: string;
    /** The access key id for the store. Default: credentials from the catalog. */
    access_key_id?: string;
    /** The secret with the secret access key for the store. */
    secret_key_secret?: string;
    /** Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the sink. */
    broker_identity?: boolean;
    /** The server-side encryption of new files. Default: from the catalog, or the bucket's. */
    encryption?: "s3" | "kms" | "dsse-kms";
    /** The key for 'kms' or 'dsse-kms' encryption. Default: the store's default key. */
    kms_key_id?: string;
  };
  /** The columns of the table. A change needs another table. Default: schema if there is a subject at creation, else raw. */
  columns?: "schema" | "raw";
  /** The subject whose latest schema gives plain JSON values their columns. Default: the topic's value.schema.subject at creation. */
  subject?: string;
  /** The partitioning of a new table by the record's timestamp. */
  partition_by?: "day" | "hour" | "none";
  /** The time from reading a record to its commit to the table. */
  commit_interval_ms?: Int;
  /** The age at which the sink expires its own snapshots. */
  snapshot_retention_ms?: Int;
  /** The number of its latest snapshots that the sink keeps at any age. Default: all, or 1 with a snapshot retention. */
  keep_snapshots?: number;
  /** The AWS signature of requests to the catalog, instead of a token. It uses the credentials of 'storage'. */
  sigv4?: {
    /** The signing name of the catalog, such as 'glue' or 's3tables'. */
    service: string;
    /** The AWS region of the catalog. */
    region: string;
  };
  /** The headers of every request to the catalog. */
  headers?: {
    /** The catalog headers that hold no credential. */
    values?: { [key: string]: string };
    /** The catalog headers whose values are in the named secrets. */
    secrets?: { [key: string]: string };
  };
}

/** Identity is the response to GET /v1/auth/whoami. */
export interface Identity {
  /** User:ANONYMOUS without valid credentials. */
  principal: string;
  /** Principals, such as Group:analysts. */
  groups?: string[];
  method: "none" | "token" | "password" | "oidc" | "certificate";
  token_id?: string;
  expires_at?: string;
  /** off: credentials are ignored. log: requests that would be refused are logged and served. */
  mode: "off" | "log" | "on";
}

/** JoinCounts counts the input records of the plugin join. A record is in at most one count. */
export interface JoinCounts {
  /** Has at least one partner. */
  matched: Int;
  /** Has none, and can no longer get one. */
  unmatched: Int;
  /** Arrived too late to be joined. */
  late: Int;
}

/** JoinEntry has stored records of a join with the same input and join key. It is empty if the entry holds no records. */
export interface JoinEntry {
  /** The input. */
  topic?: string;
  /** The join key, if it is valid UTF-8. */
  key?: string;
  key_b64?: string;
  records?: JoinRecord[];
}

/** JoinRecord is a record in the state of a join. */
export interface JoinRecord {
  timestamp_ms: Int;
  /** waiting: it has no partner yet. unmatched: it was written without a partner. */
  status: "waiting" | "matched" | "unmatched";
  /** JSON text; absent if the status is unmatched. */
  value?: string;
}

/** Joined is the response to POST /v1/brokers. */
export interface Joined {
  id: string;
  cluster_id: string;
  /** All brokers, with their addresses. */
  brokers: Broker[] | null;
}

export interface KafkaConnection {
  /** The bootstrap addresses of the remote cluster, as HOST:PORT. */
  brokers: string[];
  tls?: ClientTLS;
  /** The credentials for the remote cluster. */
  sasl?: {
    /** The SASL mechanism of the remote cluster. */
    mechanism: "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512" | "OAUTHBEARER" | "AWS_MSK_IAM";
    /** The user in the remote cluster, for PLAIN and SCRAM. */
    user?: string;
    /** The secret with the password of the SASL user. */
    password_secret?: string;
    /** The client credentials for OAUTHBEARER. */
    oauth?: {
      /** The OAuth client id. */
      client_id: string;
      /** The name of the secret with the OAuth client secret. */
      client_secret: string;
      /** The OAuth token endpoint. */
      token_url: string;
      /** The OAuth scopes, separated by spaces. */
      scope?: string;
      /** The further parameters of a token request, such as 'audience' or 'resource'. */
      parameters?: { [key: string]: string };
      /** The SASL extensions, such as 'logicalCluster' and 'identityPoolId' for Confluent Cloud. */
      extensions?: { [key: string]: string };
    };
    /** The credentials for AWS_MSK_IAM. */
    aws?: {
      /** The access key id for Amazon MSK. */
      access_key_id?: string;
      /** The secret with the secret access key for Amazon MSK. */
      secret_key_secret?: string;
      /** The secret with the session token of temporary keys. */
      session_token_secret?: string;
      /** Use the broker's AWS identity instead of keys. The broker's '--allow-aws-identity' must list the link or sink. */
      broker_identity?: boolean;
    };
  };
}

/** KeyValue is the key and value of a record or header. */
export interface KeyValue {
  /** Absent if null or not UTF-8. */
  key?: string;
  /** In place of key when its bytes are not UTF-8. */
  key_b64?: string;
  /** Absent if null or not UTF-8. */
  value?: string;
  /** In place of value when its bytes are not UTF-8. */
  value_b64?: string;
}

/** LaggingReader is a derivation, sink or queue that is too far behind in a topic. */
export interface LaggingReader {
  /** derivation, sink or queue. */
  kind: string;
  name: string;
  topic: string;
  /** Offsets that retention or a purge has deleted ahead of a paused derivation. Its account gets them when it resumes. */
  missed?: Int;
  /** When the oldest record that compaction keeps for the reader was written. Absent if the topic is not compacted. */
  held_since?: string;
}

/** LaggingReplica is a replica that lags or may lag behind its leader. A replica is in sync if its broker responds, it is a voter, and it was caught up with the leader at some point in the last 3 seconds. */
export interface LaggingReplica {
  topic: string;
  partition: number;
  /** The broker that hosts the replica. */
  broker: string;
  /** unreachable: its broker does not respond. learning: it is new and catching up. behind: it has lagged behind the leader for too long. */
  state: "unreachable" | "learning" | "behind";
  /** Replica lag in bytes. */
  behind_bytes: Int;
  /** The recent replication rate. */
  bytes_per_second: Int;
}

/** Link describes a link, which copies topics from another cluster at their offsets. */
export type Link = Connector & {
  spec?: LinkSpec;
  status?: LinkStatus;
};

/** LinkProblem is a topic, group or schema that a link cannot copy, or a failed request to the source. */
export interface LinkProblem {
  /** What name refers to. */
  kind: "source" | "topic" | "group" | "schema" | "compaction" | "settings" | "stranded";
  name?: string;
  message: string;
}

/** LinkPromoted is the result of a promotion. */
export interface LinkPromoted {
  /** The final state of the copy. Records of the source from a partition's next_offset on are missing. */
  topics: LinkedTopic[];
  /** The source confirmed that no record is missing, other than skipped ones. */
  complete: boolean;
  /** What may be missing or out of date. */
  warnings?: string[];
}

/** LinkPromotion is the body of POST /v1/links/{link}/promote. */
export interface LinkPromotion {
  /** The linked topics to make writable. Default: all, which also pauses the link. */
  topics?: string[];
  /** Promote without the source, or although records are missing. */
  force?: boolean;
}

/** LinkSave is the body of POST /v1/links/{link}/save. */
export interface LinkSave {
  /** A topic that the link has promoted. */
  topic: string;
  /** The topic to create for its stranded records. */
  into: string;
}

/** LinkSaved is the result of a LinkSave. */
export interface LinkSaved {
  /** The records that this request has copied. */
  records: Int;
  /** If false, the new topic is still closed, and repeating the request continues the copy. */
  complete: boolean;
}

export interface LinkSchemaRegistry {
  /** The URL of the remote schema registry. For Wasmill, it is the address of the HTTP API. */
  url: string;
  /** The user for basic authentication at the schema registry. */
  user?: string;
  /** The secret with the password of the registry's user or, without a user, a bearer token. */
  password_secret?: string;
  tls?: ClientTLS;
}

export interface LinkSpec {
  from: KafkaConnection;
  /** The patterns of the topics to copy. '*' matches any characters, and a leading '!' excludes. */
  topics: string[];
  /** The patterns of the consumer groups whose offsets are copied, or '!*' for none. */
  groups?: string[];
  /** The position at which a new copy begins: 'earliest' or an RFC 3339 time. Compacted topics are copied whole. */
  start_from?: string;
  /** Keep records that the source deletes, and set retention locally. It cannot be changed. */
  keep_records?: boolean;
  /** The replication factor of new topics. Default: that of other new topics. */
  replication?: number;
  schema_registry?: LinkSchemaRegistry;
  /** Copy records even if the local registry may have other schemas under their ids. */
  ignore_schemas?: boolean;
  /** Take over the local topics whose copies were promoted at the source. Records that the source lacks move to other topics. */
  failback?: boolean;
}

/** LinkStatus is the progress of a link. */
export interface LinkStatus {
  /** The sum of the known lags. */
  lag: Int;
  /** By name. */
  topics: LinkedTopic[];
  /** By name. */
  groups?: LinkedGroup[];
  /** When the link began its last look at the source's topics and groups. */
  checked_at?: string;
  /** Imported schema versions. */
  schemas?: number;
  /** What the link cannot copy. */
  problems?: LinkProblem[];
  /** Records that the source has in promoted topics, and that were neither copied nor saved. By topic and partition. */
  stranded?: StrandedRecords[];
}

/** LinkedGroup is a consumer group whose offsets a link copies. */
export interface LinkedGroup {
  name: string;
  /** Consumers can move when it is synced. */
  state: LinkedGroupState;
  /** When the link began to read the offsets that state describes. */
  checked_at: string;
}

/** LinkedGroupState says whether the consumers of a group can move to this cluster. They can when it is synced. synced: has the offsets of the source, and no members there. active_at_source: has members at the source; the offsets may be out of date. behind: has offsets at the source that the copy has not reached, or before its start. moved: has members or commits here, which the link leaves unchanged. */
export type LinkedGroupState = "synced" | "active_at_source" | "behind" | "moved";

/** LinkedPartition is the progress of a link in one partition. */
export interface LinkedPartition {
  partition: number;
  /** The end of the local log; -1 if unknown. The link has processed all earlier offsets. */
  next_offset: Int;
  /** The source's high watermark, which includes open transactions; -1 if unknown. */
  source_end: Int;
  /** When source_end was read. */
  seen_at?: string;
  /** -1 if unknown. */
  lag: Int;
  /** Offsets that the source deleted before they were copied. */
  skipped_offsets?: Int;
  /** The most recent ranges. */
  skipped?: OffsetRange[];
  /** When the last range was found. */
  skipped_at?: string;
  error?: string;
}

/** LinkedTopic is a topic that a link fills. */
export interface LinkedTopic {
  name: string;
  /** The sum of the known lags. */
  lag: Int;
  /** Why the topic is no longer copied. It stays read-only until it is promoted or deleted. */
  stopped?: string;
  /** By number. */
  partitions: LinkedPartition[];
  /** The current step of a failback. Copying begins after the last one. */
  failback?: "comparing" | "saving" | "refilling";
  /** The topic in which a failback has saved the records that the source lacks. */
  saved_in?: string;
}

/** LookupCounts counts the lookups of stages in their tables. A record that is processed again can count twice. */
export interface LookupCounts {
  stages: StageLookups[];
  /** Present while a stage that expects rows has missed at least 10 and found none. */
  problem?: string;
}

/** MaintenanceStatus describes what a broker in maintenance mode still leads, and what depends on it. */
export interface MaintenanceStatus {
  /** The broker leads only partitions that have no other replica. */
  done: boolean;
  /** Leaderships that it has yet to transfer, including that of the metadata. */
  remaining: Int;
  /** The topics of those leaderships, sorted. */
  remaining_topics?: string[];
  /** Topics with a partition that has no available majority without the broker, sorted. */
  dependent_topics?: string[];
  /** The metadata has no available majority without the broker. */
  metadata_depends?: boolean;
}

/** Module is one version of an uploaded WebAssembly module. */
export interface Module {
  name: string;
  /** 1, 2, 3 ... per name, never reused. */
  version: number;
  /** Of the module's bytes. */
  sha256: string;
  /** Bytes. */
  size: Int;
  /** For example "wasmill-v1". */
  abi: string;
  /** The record fields that the module reads: key, value, headers, timestamp. */
  fields: string[] | null;
  created_at: string;
  /** The built-in plugin, of any release, that the module is. */
  builtin?: string;
}

/** ModuleList is the response to GET /v1/modules. It lists the newest version of every module. */
export interface ModuleList {
  modules: Module[];
}

/** ModuleLogLine is a line that a module logged, wrote to standard output or standard error, or that says why it failed. */
export interface ModuleLogLine {
  /** Increases with each line. The parameter after refers to it. */
  number: Int;
  time: string;
  level: "debug" | "info" | "warn" | "error";
  /** name@version */
  module: string;
  /** The topic whose records the module was processing. */
  topic?: string;
  line: string;
  /** The number of lines dropped before this line by the per-second rate limit. */
  suppressed?: number;
  /** The module ran in the topic's write pipeline, on records that were not stored yet. */
  write_pipeline?: boolean;
}

/** ModuleLogs is the response to GET /v1/modules/{module}/logs, oldest first. */
export interface ModuleLogs {
  lines: ModuleLogLine[];
}

/** ModuleVersions is the response to GET /v1/modules/{module}/versions, oldest first. */
export interface ModuleVersions {
  versions: Module[];
}

/** Move is a partition whose replicas are moving to other brokers. */
export interface Move {
  topic: string;
  partition: number;
  /** Ids of brokers, the preferred leader first. */
  from: string[];
  to: string[];
  /** Bytes that the new replicas still need; 0 before the move has begun. */
  behind_bytes: Int;
  /** The recent transfer rate to the new replicas. */
  bytes_per_second: Int;
}

/** MoveList is the response to POST /v1/cluster/rebalance. It lists the moves that the request has begun. */
export interface MoveList {
  moves: Move[];
}

/** OffsetRange is a range of offsets. */
export interface OffsetRange {
  from: Int;
  /** Exclusive. */
  to: Int;
}

/** OverdueErasure is a topic whose files on a broker may hold values that its deadline should have erased. */
export interface OverdueErasure {
  topic: string;
  /** The derivation that the topic belongs to, if it is an internal one. */
  derivation?: string;
  /** behind: compaction is slow or fails. transaction: a transaction is open. derivation: a derivation has not processed the records. tiered: the tier store still has records of the topic. conflict: a tombstone is in another partition than its row, or has another spelling of the key. */
  cause: "behind" | "transaction" | "derivation" | "tiered" | "conflict";
  /** When the deadline passed, if that is known. */
  since?: string;
}

/** PartitionReplicas names the brokers that have a partition. */
export interface PartitionReplicas {
  partition: number;
  /** Broker ids, the preferred leader first. Includes the new replicas of a move. */
  replicas: string[];
  /** The replicas that the leader reports as in sync. Empty if no leader reports them. */
  in_sync: string[];
}

/** PartitionState is the state of one partition. */
export interface PartitionState {
  partition: number;
  /** A broker id; empty while no leader is known. */
  leader: string;
  log_start_offset: Int;
  /** Exclusive. */
  high_watermark: Int;
  /** The local size. */
  size_bytes: Int;
  /** remote: served by its leader on another broker. failed: read-only until the broker restarts. unavailable: could not be opened; the broker retries. damaged: not served until its files are restored. */
  state: "serving" | "remote" | "failed" | "unavailable" | "damaged";
  /** The reason that the partition refuses writes. */
  error?: string;
  tier?: PartitionTier;
}

/** PartitionTier describes the tiered storage of a partition, as its leader reports it. It is absent if the partition is not tiered. */
export interface PartitionTier {
  enabled: boolean;
  /** Earlier records are read from the tier store. */
  local_start_offset: Int;
  /** Records from this offset on are only local. */
  remote_end_offset: Int;
  remote_bytes: Int;
  /** Sealed segments that are not uploaded yet. */
  upload_lag_bytes: Int;
  /** Why uploads, deletions or recent reads have failed. */
  error?: string;
}

/** Pipeline is a topic's write pipeline. */
export interface Pipeline {
  topic: string;
  /** Counts every change of this topic's pipeline. */
  version: Int;
  /** The stages in order. */
  stages: Stage[] | null;
  updated_at: string;
  candidate?: Candidate;
  /** Why the pipeline cannot be loaded. It refuses all records until it loads. */
  error?: string;
  /** Absent when no stage has failed. */
  failures?: StageFailures[];
  /** One for each stage; absent when this broker has not loaded the pipeline. */
  stats?: StageStats[];
  /** The pipeline also applies to routed, derived and dead-lettered records. Absent when they bypass it. */
  all_writes?: boolean;
  /** Records from other topics that bypassed this version since the brokers loaded it. */
  bypassed?: Int;
  /** Ways in which records bypass this pipeline or the pipelines of its destinations. In the response to a PUT or a promotion, the findings of the set-up check come first. */
  warnings?: string[];
  account?: Account;
}

/** PipelineSpec is the body of PUT /v1/topics/{topic}/pipeline. */
export interface PipelineSpec {
  /** The stages in order. May be empty if there is a candidate. */
  stages: Stage[] | null;
  /** Stages to try. */
  candidate?: CandidateSpec;
  /** Also apply the pipeline to routed, derived and dead-lettered records. If absent, the current setting stays; it is true for a new pipeline. */
  all_writes?: boolean;
}

/** Plugin describes a built-in plugin. */
export interface Plugin {
  name: string;
  summary: string;
  /** A configuration. */
  example: { [key: string]: unknown };
  /** It keeps state, so it runs only in a derivation. */
  stateful?: boolean;
}

/** PluginList is the response to GET /v1/plugins. */
export interface PluginList {
  plugins: Plugin[];
}

export interface PostgresDestination {
  /** The URL of the database, as 'postgres://USER@HOST:PORT/DATABASE'. It can have the parameters 'sslmode' and 'channel_binding', but no password. */
  url: string;
  /** The secret with the password of the database user. */
  password_secret?: string;
  /** The table, which is created if it does not exist. Write it as NAME or SCHEMA.NAME. */
  table: string;
  /** The meaning of a record. With 'rows', it replaces or deletes the row with its key. With 'events', it is a new row. Default: rows if the topic is compacted at creation, else events. */
  reads?: "rows" | "events";
  /** The handling of a field for which the table has no column. Default: add if a sink has created the table, else refuse. */
  new_fields?: "add" | "refuse" | "ignore";
  /** The subject whose latest schema gives plain JSON values their types. Default: the topic's value.schema.subject at creation. */
  subject?: string;
  tls?: ClientTLS;
}

/** ProblemAction is a request that can end a problem. skip: give up the record. dead_letter: skip the record, and keep it in a topic. acknowledge: accept a loss. take_over: store a connector again as the caller, and resume it. maintenance: put a broker into maintenance mode. */
export type ProblemAction = "resume" | "skip" | "dead_letter" | "acknowledge" | "take_over" | "maintenance";

/** ProblemCondition is the effect of a problem on its resource. failing: it recovers when the cause is gone. paused: a derivation has paused itself. halted: the cluster has paused a connector. stopped: a view stops its readers at a record. discarding: records were lost. warning: it still works. unknown: the broker could not check some resources. */
export type ProblemCondition = "failing" | "paused" | "halted" | "stopped" | "discarding" | "warning" | "unknown";

/** ProblemKind is the type of resource that has a problem. */
export type ProblemKind = "cluster" | "broker" | "topic" | "partition" | "tier_store" | "derivation" | "view" | "pipeline" | "table" | "queue" | "link" | "sink" | "source";

/** ProblemList is the response to GET /v1/problems. */
export interface ProblemList {
  problems: ResourceProblem[];
}

/** ProduceResult is the outcome of every record of a produce request. Indexes count the request's records from 0. */
export interface ProduceResult {
  topic: string;
  partitions: ProducedPartition[];
  /** Indexes of records that a transform dropped. */
  dropped?: Int[];
  rejected?: RejectedRecord[];
  routed?: RoutedRecord[];
  /** Only with offsets: the location of each record in the request; null if the record is not in the topic or its location is unknown. */
  records?: ({
    partition: number;
    offset: Int;
  } | null)[];
}

/** ProducedPartition is the outcome in one partition. Records get offsets from base_offset on, in the order in which they were sent. A dropped record leaves a gap only in a record batch, or in a request with an idempotency key. */
export interface ProducedPartition {
  partition: number;
  /** -1: nothing was written to this partition. */
  base_offset: Int;
  /** Records written. */
  count: Int;
  /** The batch was already written; the offsets are those of the original write. */
  duplicate?: boolean;
  error?: Error;
}

/** Producer identifies an idempotent producer. The broker drops a batch that it has seen with the same id, epoch and sequence. */
export interface Producer {
  producer_id: Int;
  producer_epoch: number;
}

/** Queue describes a work queue. A list of queues omits partitions. */
export interface Queue {
  queue: string;
  /** A topic or a view. */
  topic: string;
  lease_ms: Int;
  /** Absent if there is no limit. */
  max_deliveries?: number;
  dead_letter_topic?: string;
  max_pending: Int;
  backlog: QueueBacklog;
  partitions?: QueuePartition[];
  /** What prevents or endangers deliveries, and the remedy. For example, another topic has taken the name of the source. */
  problem?: string;
  /** The record header that holds a job's due time. */
  due_header?: string;
  /** With due_header: how far a due time may be after the record's timestamp. It follows from the topic's retention. */
  max_delay_ms?: Int;
  /** Unfinished jobs that retention or a purge deleted, since the queue was created. Unread ones are counted by their offsets, gaps included. */
  deleted_jobs?: Int;
  /** Dead jobs that were discarded because there was no dead-letter topic, since the queue was created. */
  discarded_jobs?: Int;
  /** When a job was last deleted or discarded. Set for 24 hours, or until the queue's settings are stored again. */
  recent_loss_at?: string;
  /** The Kafka share group that owns the queue. Such a queue can only be described. */
  share_group?: string;
}

/** QueueBacklog counts the records that are not finished. */
export interface QueueBacklog {
  /** The sum of the other counts. */
  total: Int;
  /** Can be received now. Unread records are counted by their offsets, gaps included. */
  available: Int;
  leased: Int;
  /** By a due time or a negative acknowledgement, or because the view failed on them. */
  delayed: Int;
  /** Not yet in the dead-letter topic. */
  dead: Int;
}

/** QueueList is the response to GET /v1/queues. */
export interface QueueList {
  queues: Queue[];
}

/** QueuePartition is a queue's progress in a partition. */
export interface QueuePartition {
  partition: number;
  /** The first offset that was never delivered. */
  next_offset: Int;
  /** Exclusive. */
  high_watermark: Int;
  backlog: QueueBacklog;
}

/** QueueReceive asks for records: the body of POST /v1/queues/{queue}/receive. */
export interface QueueReceive {
  /** Default 1, at most 1,000. */
  max_records?: Int;
  /** How long to wait for the first record; default 10 s. */
  wait_ms?: Int;
  /** Default: the queue's setting. */
  lease_ms?: Int;
  /** Always return keys and values as strings. */
  text?: boolean;
}

/** QueueSettle is the body of POST /v1/queues/{queue}/ack, /nack, /release, /reject and /extend. */
export interface QueueSettle {
  receipts: string[];
  /** For nack: the time until the next delivery, at most 7 days. */
  delay_ms?: Int;
  /** For extend: the lease from now on; default: the queue's setting. */
  lease_ms?: Int;
}

/** QueueSpec creates a work queue or replaces its settings: the body of PUT /v1/queues/{queue}. */
export interface QueueSpec {
  /** A topic or a view. It cannot be changed. */
  topic: string;
  /** The start position of a new queue: earliest (default), latest, or a time in RFC 3339 form. */
  start?: string;
  /** The time until an unfinished record is delivered again: 100 ms to 12 hours; default 30 s. */
  lease_ms?: Int;
  /** Failed deliveries after which a record is dead; default 5 with a dead-letter topic, otherwise no limit. */
  max_deliveries?: number;
  /** The topic for dead records; without it they are discarded. */
  dead_letter_topic?: string;
  /** Maximum number of delivered but unfinished records: default 10,000, at most 100,000. */
  max_pending?: Int;
  /** The record header that holds a job's due time, in RFC 3339 form or Unix milliseconds. No job is delivered before its due time. The setting cannot be changed or removed while records are delayed or unread. */
  due_header?: string;
}

/** Quota limits a principal. The quota of User:* applies separately to each principal that has none of its own. */
export interface Quota {
  principal: string;
  produce_bytes_per_second?: Int;
  fetch_bytes_per_second?: Int;
  requests_per_second?: Int;
  fuel_per_second?: Int;
  connections?: Int;
}

/** QuotaLimits is the body of PUT /v1/quotas/{principal}. Each limit applies per broker; 0 means no limit. */
export interface QuotaLimits {
  produce_bytes_per_second?: Int;
  fetch_bytes_per_second?: Int;
  requests_per_second?: Int;
  fuel_per_second?: Int;
  connections?: Int;
}

/** QuotaList is the response to GET /v1/quotas. */
export interface QuotaList {
  quotas: Quota[];
}

/** Rebuild describes a rebuild that is in progress. The rest of its derivation describes the old version. */
export interface Rebuild {
  /** The id that the derivation will have. */
  id: Int;
  /** The version that it will have at least. */
  version: Int;
  /** waiting: for a rebuild upstream. building: the new version reads the sources. From stopping on, the old version rests. writing: the outputs get the difference, and the rebuild can no longer be canceled. */
  phase: "waiting" | "building" | "stopping" | "draining" | "comparing" | "writing";
  started_at: string;
  /** The sum of the new version's offsets in the sources. */
  processed: Int;
  /** The source records that it has yet to process. */
  lag: Int;
  /** The old version rests in every phase, because a deployment has changed the steps around it. */
  frozen?: boolean;
  /** The id of the rebuild, upstream or downstream, that has started this one. */
  cause?: Int;
  /** The new version has paused itself. A resume, a skip or other stages continue the rebuild. */
  paused?: boolean;
  /** The record at which it has paused, if that can be skipped. */
  paused_record?: RecordPosition;
  /** Why it has paused, or is being retried. */
  error?: string;
}

/** RebuildSpec is the body of POST /v1/derivations/{derivation}/rebuild. */
export interface RebuildSpec {
  /** As in DerivationSpec. If absent, a derivation keeps the reading that it has chosen, or else gets the default. */
  reads?: "rows" | "events";
  /** Of the new version. If absent, the derivation keeps its stages. */
  stages?: Stage[];
  /** Also rebuild if a source no longer has all records that the results stem from. */
  allow_data_loss?: boolean;
  /** Also rebuild if a stateful derivation on events would count the changed rows a second time. */
  allow_duplicates?: boolean;
  /** Also rebuild from records that were stored before a deployment moved a mask upstream, or into a topic with other writers. The rows that only the old version has written then stay in that topic. No further derivation is rebuilt for its events. */
  allow_mixed?: boolean;
}

/** RecordOutcome counts the records with one outcome. The other fields describe the last such record; they are empty for stored, filtered and absorbed records. */
export interface RecordOutcome {
  records: Int;
  last_at?: string;
  /** For example "stage 1 (validate@2)". */
  last_stage?: string;
  /** At most 256 bytes. It needs read on the source topic. */
  last_reason?: string;
}

/** RecordPosition names a record of a derivation's source topic. */
export interface RecordPosition {
  /** Present if the derivation has several inputs. */
  topic?: string;
  partition: number;
  offset: Int;
}

/** RecordSkip resumes a derivation, and applies on_error=drop or on_error=dead_letter to its paused_record in place of on_error=pause. Any other record is refused. If no stage fails on the record any more, it is derived as usual. It excludes the other fields of the change. */
export interface RecordSkip {
  /** As in paused_record. */
  topic?: string;
  partition: number;
  offset: Int;
  /** Without it, the record is discarded. It needs write on this topic, and read on the source and the stages' tables. */
  dead_letter_topic?: string;
}

/** RejectedRecord is a record that a transform refused. */
export interface RejectedRecord {
  index: Int;
  /** The module's error code; 0 if the broker rejected the record. */
  code: Int;
  message: string;
  /** The stage's name@version. */
  module?: string;
}

/** Repartition describes the automatic repartitioning of a derivation. */
export interface Repartition {
  /** The first stage after the repartitioning; the number of stages if there is none. */
  stage: number;
  /** key, partition, inputs (the key of each), value or a field. Absent if all records go to one partition. */
  by?: string;
  /** Partitions of the state. */
  partitions: number;
  /** Offsets of the internal topic that are not processed yet. The progress includes them. */
  pending: Int;
}

/** Replay is the body of POST /v1/topics/{topic}/partitions/{partition}/dead-letters/replay. */
export interface Replay {
  /** With again, requests with the same id write each dead letter at most once. */
  id: string;
  /** A topic, or sink:NAME for the sink that wrote the dead letters. */
  destination: string;
  /** Selects dead letters by source topic; * for all. Default: the destination. */
  source?: string;
  offset?: Int;
  /** Exclusive; at most the high watermark. */
  end_offset: Int;
  /** Overrides the stage at which the dead letters resume, in the destination's pipeline or in the derivation whose output it is. It counts from 0; the number of stages runs none. */
  from_stage?: number;
  /** Also replays dead letters that were replayed to the destination before. */
  again?: boolean;
}

/** ReplayOutcome is the result of replaying one dead letter. stored: in the destination. routed: only in other topics. dropped: by the destination's pipeline. rejected: by a stage, schema or size limit, or because it cannot resume. dead_lettered: again, as a new dead letter. duplicate: an earlier request replayed it to the destination. skipped: not a dead letter, or one from another source. */
export type ReplayOutcome = "stored" | "routed" | "dropped" | "rejected" | "dead_lettered" | "duplicate" | "skipped";

/** ReplayResult is the response to a Replay. */
export interface ReplayResult {
  results: ReplayedLetter[];
  /** The replay is complete when this reaches end_offset. */
  next_offset: Int;
  /** Why the request stopped at next_offset. */
  error?: Error;
}

/** ReplayedCopy is a record that a replay wrote. */
export interface ReplayedCopy {
  topic: string;
  partition: number;
  /** -1 if unknown. */
  offset: Int;
}

/** ReplayedLetter is the result for one dead letter. */
export interface ReplayedLetter {
  /** Of the dead letter. */
  offset: Int;
  outcome: ReplayOutcome;
  /** Why it was rejected or skipped. */
  message?: string;
  written?: ReplayedCopy[];
  /** The stage at which the dead letter resumed; absent for 0. */
  from_stage?: number;
}

/** ResourceProblem is something that needs an operator's attention. */
export interface ResourceProblem {
  kind: ProblemKind;
  /** The resource. A pipeline has the name of its topic, and a partition is TOPIC/NUMBER. */
  name: string;
  /** The affected part of the resource, such as "partition 1". */
  part?: string;
  /** The topic or view that a transform or sink reads, or that a partition belongs to. */
  topic?: string;
  condition: ProblemCondition;
  /** It can quote a record, a module or a remote system. */
  cause: string;
  /** Absent if the cause includes it, or none is known. */
  remedy?: string;
  /** When the problem began, if that is known. */
  since?: string;
  /** When it last affected a record, if that is known. */
  last_at?: string;
  /** The record that it last affected. Its topic is present only for a derivation with several inputs. */
  record?: RecordPosition;
  /** The requests that can end the problem. Each needs alter on the resource or, for a broker, on the cluster. */
  actions?: ProblemAction[];
  /** Of the resource, for the If-Match header of an action. */
  version?: Int;
}

/** RestoreCompletion ends a TopicRestore, provided that each partition ends at the given offset. */
export interface RestoreCompletion {
  partitions: RestoredPartition[];
  /** Refuse to open the topic until it has a write pipeline. */
  needs_pipeline?: boolean;
}

/** RestoredPartition is the range of offsets of a restored partition. */
export interface RestoredPartition {
  /** The log start offset. */
  start_offset: Int;
  /** The offset after the last record. */
  end_offset: Int;
}

/** RestoringTopic is the topic that a TopicRestore fills. */
export interface RestoringTopic {
  /** Identifies the restore in further requests. */
  topic_id: Int;
  /** The replication factor, which is at most the number of brokers. */
  replication: number;
}

/** Role is a built-in set of operations. */
export interface Role {
  name: string;
  description: string;
  /** By resource type. */
  operations: { [key: string]: ("all" | "read" | "write" | "create" | "delete" | "alter" | "describe" | "describe_configs" | "alter_configs" | "cluster_action" | "idempotent_write")[] };
}

/** RoleList is the response to GET /v1/roles. */
export interface RoleList {
  roles: Role[];
}

/** RollbackTarget is the response to GET /v1/topics/{topic}/pipeline/rollback: what a rollback would activate. */
export interface RollbackTarget {
  /** The pipeline version for which this holds; 0 if the pipeline was deleted. */
  current_version: Int;
  /** The version that had the stages. It equals current_version if only a candidate is removed. */
  version: Int;
  /** Empty if the rollback leaves the topic without a pipeline. */
  stages: Stage[] | null;
  /** The deleted modules of the stages, as name@version. A rollback fails if there are any. */
  missing_modules?: string[];
}

/** RoutedRecord is a record that was written to another topic. */
export interface RoutedRecord {
  index: Int;
  topic: string;
  partition: number;
  offset: Int;
}

/** SearchProgress reports what one fetch with a condition has searched in one partition. The search continues at the partition's next offset, even if nothing has matched. */
export interface SearchProgress {
  /** The offset at which this fetch began. */
  from: Int;
  /** The offset at which the search ends: an offset in until, or else the high watermark. */
  end: Int;
  /** Records, including the unevaluated ones. */
  searched: Int;
  /** Records that were left out because the condition could not be evaluated for them. */
  unevaluated: Int;
  first_unevaluated?: UnevaluatedRecord;
  /** An open transaction begins at end. The records from there on cannot be searched until it has ended. */
  open_transaction?: boolean;
}

/** Secret describes a value that stage configurations reference as {"$secret": NAME}. No response contains the value. */
export interface Secret {
  name: string;
  updated_at: string;
  /** The key that encrypts the secret. Absent if it is stored unencrypted. */
  key_id?: string;
}

/** SecretEncryption describes how a cluster stores its secrets. */
export interface SecretEncryption {
  /** off: no broker has a key, and no secret is encrypted. pending: see the reason. on: every data directory has every secret only under the first key of all brokers. */
  state: "off" | "pending" | "on";
  /** Why the state is pending. */
  reason?: string;
  secrets: number;
  unencrypted: number;
  /** In the state on, the key that encrypts all secrets. */
  key_id?: string;
  /** In the state on, the keys that can be removed from the brokers. */
  unused_key_ids?: string[];
  /** The brokers that responded. */
  brokers: BrokerKeys[];
}

/** SecretList is the response to GET /v1/secrets. */
export interface SecretList {
  secrets: Secret[];
  /** Present if the caller may describe the cluster. */
  encryption?: SecretEncryption;
}

/** SecretSpec is the body of PUT /v1/secrets/{secret}. */
export interface SecretSpec {
  /** At most 16 KiB. */
  value: string;
}

/** Sink describes a sink. */
export type Sink = Connector & {
  spec?: SinkSpec;
  status?: SinkStatus;
};

/** SinkPartition is the progress of a sink in one partition of its source. */
export interface SinkPartition {
  partition: number;
  /** Every earlier record has an outcome. -1 if unknown. */
  next_offset: Int;
  /** Exclusive. */
  high_watermark: Int;
  /** Records without an outcome. Unread records are counted by their offsets, which may have gaps. */
  lag: Int;
  delivered: Int;
  /** By the view. */
  filtered: Int;
  dead_lettered: Int;
  /** Offsets that retention or a purge deleted before delivery, or that a skip discarded. */
  skipped: Int;
  /** Dead letters since the last delivery. */
  refused_in_row?: Int;
  /** When skipped last grew. */
  skipped_at?: string;
  /** Why delivery is being retried, or the progress is unknown. */
  error?: string;
}

/** SinkReads says what a record means for a table. rows: it replaces the row with its key, and a tombstone deletes that row. events: it is appended. */
export type SinkReads = "rows" | "events";

/** SinkSkip names a record that an HTTP, Kafka or PostgreSQL sink gives up at its next failure. The record goes to the sink's dead-letter topic, or is discarded if that is impossible. */
export interface SinkSkip {
  partition: number;
  offset: Int;
}

/** Needs exactly one of http, kafka, iceberg and postgres. With iceberg, it has no order, concurrency or batch_size. With postgres, it has no order, concurrency or batch_size. */
export interface SinkSpec {
  /** The topic or view to deliver. It cannot be changed. */
  topic: string;
  /** The position at which a new sink begins: 'earliest', 'latest', an offset or an RFC 3339 time. */
  start_from?: string;
  /** Delivers to an HTTP endpoint. */
  http?: {
    /** The http or https URL of the endpoint. It can have a query, but no credentials. */
    url: string;
    /** The secret with a path or query to append to the URL. */
    url_suffix_secret?: string;
    /** The format of the request body. Default: raw, or json for batches. */
    format?: "raw" | "json" | "text" | "ndjson" | "array";
    /** The secrets with Standard Webhooks keys, as whsec_BASE64. Each adds a signature. */
    signing_secrets?: string[];
    /** The headers of every request. */
    headers?: { [key: string]: string };
    /** The headers whose values are in the named secrets. */
    secret_headers?: { [key: string]: string };
    tls?: ClientTLS;
    /** The topic for the bodies of successful responses. */
    reply_topic?: string;
    /** The number of failed attempts after which a record is dead-lettered. Attempts count only if other records succeed. Default: no limit until the partition is blocked. */
    max_attempts?: number;
    /** The status codes besides 2xx that mean delivered, such as 409. */
    accept_statuses?: string[];
    /** The further status codes to retry, such as 400 or 4xx. */
    retry_statuses?: string[];
    /** The further status codes that refuse a record, such as 500 or 5xx. */
    refuse_statuses?: string[];
    /** The condition that the body of a successful response must meet, such as 'value.ok == true'. Otherwise the record is refused. */
    accept_if?: string;
    /** The method of the requests. Default: POST. */
    method?: "POST" | "PUT" | "PATCH" | "DELETE" | "GET";
    /** The path or query to append to the URL, with fields of the record in braces, such as '/users/{value.id}'. */
    path?: string;
    /** The maximum rate of the sink's requests in the cluster, such as '100/s', '30/m' or '500/h'. Default: no limit. */
    rate_limit?: string;
    /** The client credentials with which the sink gets bearer tokens. */
    oauth?: {
      /** The OAuth client id. */
      client_id: string;
      /** The name of the secret with the OAuth client secret. */
      client_secret: string;
      /** The OAuth token endpoint. */
      token_url: string;
      /** The OAuth scopes, separated by spaces. */
      scope?: string;
      /** The further parameters of a token request, such as 'audience' or 'resource'. */
      parameters?: { [key: string]: string };
    };
  };
  /** Delivers to a topic of another cluster. */
  kafka?: {
    connection: KafkaConnection;
    /** The topic in the remote cluster. It must exist. */
    topic: string;
    /** The 'max.message.bytes' of the remote topic. */
    max_message_bytes?: number;
    /** The codec of the record batches. Default: snappy, if the cluster accepts it. */
    compression?: "none" | "gzip" | "snappy" | "lz4" | "zstd";
    /** Write each record to the remote partition with the number of its local one, instead of partitioning by key. */
    keep_partitions?: boolean;
    schema_registry?: LinkSchemaRegistry;
    /** The parts of the records that begin with a schema id. Default: those that match the local schema with their id. */
    schema_ids?: "keys" | "values" | "both";
    /** Register schemas under their local subjects, instead of those of the remote topic. */
    keep_subjects?: boolean;
    /** Deliver local schema ids unchanged. They must mean the same to the remote consumers. */
    ignore_schemas?: boolean;
  };
  iceberg?: IcebergDestination;
  postgres?: PostgresDestination;
  /** The records that are delivered in order. With 'key', a record waits for the earlier records of its partition with the same key, if it has one. With 'partition', it waits for all. Default: key. */
  order?: "key" | "partition" | "none";
  /** The maximum number of requests in flight in the cluster. Each broker can send at least one. Default: 16. */
  concurrency?: number;
  /** The maximum number of records per request. A sink does not wait to fill a batch, and ends it at 1 MiB, or at 1 KiB times this setting if that is more. Default: 1, or 500 for a Kafka sink. */
  batch_size?: number;
  /** The time limit of a request and its response. */
  timeout_ms?: Int;
  /** The topic for refused records, which otherwise halt the sink. */
  dead_letter_topic?: string;
}

/** SinkStatus is the progress of a sink. */
export interface SinkStatus {
  /** Records without an outcome. Unread records are counted by their offsets, which may have gaps. */
  lag: Int;
  delivered: Int;
  /** By the view. */
  filtered: Int;
  dead_lettered: Int;
  /** Offsets that retention or a purge deleted before delivery, or that a skip discarded. */
  skipped: Int;
  partitions?: SinkPartition[];
  /** Set for 24 hours after records were skipped, or until the sink is resumed or changed. */
  recently_skipped?: boolean;
  /** Set for a Kafka sink from before format version 19 that would deliver local schema ids unchanged. */
  unchecked_schemas?: boolean;
  /** The columns that an Iceberg sink uses, also if its definition leaves them to the default. */
  columns?: IcebergColumns;
  /** What a record means for a PostgreSQL sink, also if its definition leaves that to the default. */
  reads?: SinkReads;
  /** The subject that an Iceberg or PostgreSQL sink uses, also if its definition leaves it to the default. */
  subject?: string;
}

/** Source describes a webhook source. */
export type Source = Connector & {
  spec?: SourceSpec;
  status?: SourceStatus;
};

export interface SourceSpec {
  /** The topic that stores the webhooks. */
  topic: string;
  /** The method that verifies requests. */
  scheme?: "standard" | "github" | "stripe" | "shopify" | "slack" | "twilio" | "hmac" | "token";
  /** The name of the secret, or of two during a rotation. */
  secrets: string[];
  /** The header with the token of the scheme 'token'. Default: Authorization, or the parameter token. */
  token_header?: string;
  /** Further request headers to store with each record. */
  headers?: string[];
  /** The header whose value becomes the record key. */
  key_header?: string;
  /** The path of the JSON field that becomes the record key. */
  key_field?: string;
  /** The header that identifies a redelivery. Default: depends on the scheme. */
  id_header?: string;
  /** The path of the JSON field that identifies a redelivery. */
  id_field?: string;
  /** The maximum size of a request body. */
  max_body_bytes?: number;
  /** The URL that the sender signs, without a query. For 'twilio', and for 'hmac' with '{url}'. Default: the host and path of the request. */
  public_url?: string;
  /** The signature of the scheme 'hmac'. */
  hmac?: {
    /** The header with the signature. */
    header: string;
    /** The text before the signature, such as 'sha256='. */
    prefix?: string;
    /** The hash function of the signature. */
    algorithm?: "sha256" | "sha1" | "sha384" | "sha512";
    /** The encoding of the signature. */
    encoding?: "hex" | "base64";
    /** The signed text, with the placeholders '{body}', '{timestamp}', '{header:NAME}', '{url}' and '{form}'. */
    content?: string;
    /** The encoding of the signing key in the secret. */
    secret_encoding?: "text" | "hex" | "base64";
    /** The header with the signed timestamp. It can be the header of the signature. */
    timestamp_header?: string;
    /** The text before the timestamp, such as 't='. */
    timestamp_prefix?: string;
    /** The format of the timestamp. Default: seconds. */
    timestamp_format?: "seconds" | "milliseconds" | "rfc3339";
    /** The largest difference between the timestamp and the clock of the broker. Default: 5 minutes. */
    tolerance_ms?: Int;
  };
}

/** SourceStatus counts a source's requests. The counts are the sum of all brokers, each since its start. */
export interface SourceStatus {
  /** Of the source's URL, on any broker. */
  path: string;
  stored: Int;
  duplicates: Int;
  /** Dropped by the write pipeline. */
  filtered: Int;
  /** Verified, but refused by the write pipeline, a schema or a limit of the topic. */
  rejected: Int;
  /** Verified, but not stored for a reason that a retry can overcome. */
  failed: Int;
  /** Without a valid signature or token, or with a body that was too large or incomplete. */
  unverified: Int;
  /** Of the last request that succeeded. */
  last_delivery?: string;
  /** Why the last rejected or unverified request was refused. */
  last_refusal?: string;
  last_refusal_at?: string;
}

/** Stage is one step of a pipeline: a module with its configuration. */
export interface Stage {
  /** A name or, in a request, name@version. */
  module: string;
  /** The newest when absent. */
  version?: number;
  /** Any JSON; passed to the module's init. */
  config?: unknown;
  /** Default: dead_letter with a dead_letter_topic; otherwise reject in a write pipeline, and pause elsewhere. reject: the producer learns which record and why (write pipelines only). skip: pass the record on unchanged. drop: leave the record out. dead_letter: send it to the dead-letter topic with headers that say why. pause: stop before the record, also if the module rejects it (views and derivations). */
  on_error?: "" | "reject" | "skip" | "drop" | "dead_letter" | "pause";
  /** Created if it is missing. Default: dead-letters.derivation.NAME or dead-letters.pipeline.TOPIC. */
  dead_letter_topic?: string;
  limits?: StageLimits;
  /** Which of clock, log, metrics, principal, random, state and tables the module may import; all when absent. */
  capabilities?: string[];
  /** Other topics that the stage may write to: names, or prefixes that end in *. All when absent, none when empty. */
  routes?: string[];
  /** Give the module Avro, Protobuf and JSON Schema values as JSON, and encode its output with the same schema. */
  decode?: boolean;
  /** The format of the values that the stage writes: json, subject:NAME, or destination for the subject that the topic or the derivation's output requires. It implies decode, but values without a schema reach the module as they are. The prefix prune: drops the fields that the format cannot hold. */
  encode?: string;
  /** The schema with which encode writes. When absent in a request, the subject's latest version. */
  schema_id?: number;
  /** Compacted topics that the module may read by key. When absent, the topic that the table member of config names. */
  tables?: string[];
  /** Identifies a stage of a derivation across versions, so that it keeps its state. Assigned to a stateful stage that has none. Refused in write pipelines and views. */
  id?: string;
  /** In a derivation, fail the records whose key the module changes. Later stages then need no repartitioning. */
  keeps_keys?: boolean;
}

/** StageFailures counts the records on which a stage fails: its module traps, violates the ABI or routes the record to a missing topic. The stage's on_error policy then applies. */
export interface StageFailures {
  /** Zero-based. */
  stage: number;
  /** name@version */
  module: string;
  /** Counted since this broker loaded this pipeline version. For a derivation, the count covers all brokers that run it. */
  records: Int;
  /** The module has failed on at least the last 16 records. The stage admits few concurrent requests, and the others get OVERLOADED. */
  breaker_open: boolean;
  last_at: string;
  last_error: string;
  /** When the unbroken series of failures began, if the breaker of this broker is open. */
  breaker_open_since?: string;
}

/** StageLimits bound one stage. Zero means the broker's default. */
export interface StageLimits {
  /** Linear memory of one instance. */
  memory_bytes?: Int;
  /** The fuel limit per record, in units of about an instruction; 1,000,000,000 when absent. A record above 32 KiB gets proportionally more. */
  fuel_per_record?: Int;
  /** The combined fuel limit for the records of a batch on which the module does not finish. Once it is spent, each record gets a hundredth of fuel_per_record, except in derivations. Default: four times fuel_per_record, and at least 4,000,000,000. */
  fuel_per_batch?: Int;
}

/** StageLookups counts the lookups of one stage. */
export interface StageLookups {
  /** The index of the stage. */
  stage: number;
  /** For example "lookup@1". */
  module: string;
  found: Int;
  /** For the plugin lookup, this includes the records that lack the key. */
  missed: Int;
  /** The stage is the plugin lookup, and keeps the records that have a row. */
  expects_rows?: boolean;
}

/** StageStats are a stage's statistics since this broker loaded this pipeline version. For a derivation, they cover all brokers that run it. The metrics wasmill_module_records_total and wasmill_module_fuel_total give totals per module version. */
export interface StageStats {
  /** Zero-based. */
  stage: number;
  /** name@version */
  module: string;
  /** Records that the stage received. */
  records: Int;
  kept: Int;
  /** New records in the same topic. */
  emitted: Int;
  /** Records sent to other topics, dead letters included. */
  routed: Int;
  /** Records sent to the stage's dead-letter topic. */
  dead_lettered: Int;
  dropped: Int;
  rejected: Int;
  /** Records that the module failed on. They are also counted under their on_error result. */
  failed: Int;
  /** Fuel used by the module, in units of about an instruction. */
  fuel: Int;
  /** Time in the module. */
  elapsed_ns: Int;
  /** Instances that were replaced because a call failed. The records of such a call are repeated on a new instance, and may pass. */
  replaced?: Int;
}

/** StateEntry is a key with its value. Each is text if it is valid UTF-8, and base64 otherwise. */
export interface StateEntry {
  key?: string;
  key_b64?: string;
  value?: string;
  value_b64?: string;
  /** The content of the entry, if the stage is the plugin join. */
  join?: JoinEntry;
}

/** StatePartition is the selected state of one source partition, as of its last checkpoint. */
export interface StatePartition {
  partition: number;
  /** The state includes the source records before this offset. */
  next_offset: Int;
  /** Size of all state of the partition. */
  size_bytes: Int;
  entries: StateEntry[];
  /** Further entries match. */
  more: boolean;
}

/** Status is the response to GET /healthz ("ok") and GET /readyz ("ready"). */
export interface Status {
  status: string;
}

/** StrandedRecords are records of a source partition that follow the end of its promoted copy. */
export interface StrandedRecords {
  topic: string;
  partition: number;
  /** An offset at the source. */
  from: Int;
  /** Exclusive. */
  to: Int;
  /** The committed records in that range. */
  records: Int;
  /** The source has further offsets, which are not counted yet. */
  more?: boolean;
}

/** Table describes a compacted topic that stages read by key. */
export interface Table {
  name: string;
  /** Of the worst copy. */
  state: TableState;
  /** Of the worst copy. */
  error?: string;
  /** Maximum of the copies. */
  keys: Int;
  /** Maximum of the copies. */
  bytes: Int;
  /** Maximum of the copies. */
  lag: Int;
  /** Sum of the copies. */
  hits: Int;
  /** Sum of the copies. */
  misses: Int;
  used_by: TableUser[];
  copies: TableCopy[];
}

/** TableCopy is one broker's copy of a table. */
export interface TableCopy {
  broker: string;
  state: TableState;
  error?: string;
  /** Rows that are not deleted. */
  keys: Int;
  /** Size of the keys and values. */
  bytes: Int;
  /** The broker's quota for one table. */
  max_bytes: Int;
  /** Offsets that the copy has not read. */
  lag: Int;
  /** Lookups that found a row, since the broker started. */
  hits: Int;
  /** Lookups that found none. */
  misses: Int;
  /** Keys whose newest record hides a row in another partition, or under another key schema. */
  conflicts: Int;
}

/** TableList is the response to GET /v1/tables. */
export interface TableList {
  tables: Table[];
}

/** TableState is the condition of a broker's copy of a lookup table, from the best to the worst. Stages read only a copy that is ready. unknown: the broker did not respond. stale: the copy is behind, or cannot reach the leader of a partition. */
export type TableState = "ready" | "loading" | "unknown" | "stale" | "over_quota" | "failed";

/** TableUser is a transform with a stage that reads a table. */
export interface TableUser {
  kind: "pipeline" | "view" | "derivation";
  /** Of a pipeline, its topic. */
  name: string;
}

/** TakenOver is the response of POST /v1/cluster/take-over. */
export interface TakenOver {
  /** Brokers whose data directories have taken the place of other copies. */
  brokers: string[];
  /** Directories in the tier store whose objects now belong to the cluster. */
  origins?: string[];
  /** The format version is held, so only tiering and sinks have resumed. Repeat the request after the upgrade is finalized. */
  held?: boolean;
}

/** Token describes a bearer token. DELETE /v1/tokens/{token} takes its ID. */
export interface Token {
  id: string;
  principal: string;
  description?: string;
  created_at: string;
  expires_at?: string;
  /** Only in the response that creates the token. */
  token?: string;
}

/** TokenList is the response to GET /v1/tokens. */
export interface TokenList {
  tokens: Token[];
}

/** TokenSpec is the body of POST /v1/tokens. */
export interface TokenSpec {
  /** User:NAME. When absent, the caller's password is exchanged for a login token. */
  principal?: string;
  description?: string;
  /** When absent: 12 hours for a login token, otherwise no expiry. */
  expires_in_ms?: Int;
}

/** Topic describes a topic and the state of its partitions. */
export interface Topic {
  /** Never reused, unlike the name. */
  id: Int;
  name: string;
  partitions: number;
  replication: number;
  /** Explicitly configured settings. */
  config: { [key: string]: string } | null;
  created_at: string;
  /** Effective settings, including defaults. */
  effective_config: { [key: string]: string };
  /** Readable records in all partitions. If a partition's leader is unreachable, this broker's replica is counted. */
  records: Int;
  /** Local disk usage on the partition leaders. */
  size_bytes: Int;
  /** Partitions that should accept writes on this broker but do not; their state gives the reason. */
  failing_partitions?: number;
  /** Absent in lists of topics. */
  partition_state?: PartitionState[];
  /** Version of the write pipeline, or of a view's pipeline. Absent if there is none. */
  pipeline_version?: Int;
  /** The underlying topic, if the name is a view. */
  view_of?: string;
  /** The link that fills the topic, which is then read-only. */
  link?: string;
  /** The id of the link that filled the topic until its promotion. */
  promoted_from?: Int;
  /** Retention deletes nothing, because groups have yet to read expired records that a link copied. */
  retention_suspended?: boolean;
  /** BACKUP/TOPIC of an unfinished restore. The topic can be neither read nor written. */
  restoring?: string;
  /** In the order of partition_state. Absent in lists of topics. */
  partition_replicas?: PartitionReplicas[];
  /** Size in the tier store. */
  remote_bytes?: Int;
  /** Sealed segments that are not uploaded yet. */
  upload_lag_bytes?: Int;
  /** Partitions with an error of the tier store. */
  tier_failing_partitions?: number;
}

/** TopicChange is the body of PATCH /v1/topics/{topic}. */
export interface TopicChange {
  /** Can only increase. Refused with INVALID_PARTITIONS if keys would move away from the state of a derivation. */
  partitions?: number;
  /** Unchanged when absent. Replicas are added or removed in the background. GET /v1/cluster lists the moves in progress. */
  replication?: number;
  config?: TopicConfigChange;
  /** Checks the change without making it, and returns the unchanged topic. */
  validate_only?: boolean;
}

/** TopicList is the response to GET /v1/topics. */
export interface TopicList {
  topics: Topic[];
}

/** TopicRestore begins or continues the restore of one topic. */
export interface TopicRestore {
  /** Names the backup and its topic. Only the same source continues an unfinished restore. */
  source: string;
  topic: TopicSpec;
  /** The id of the cluster whose schema ids the records may contain. Any other cluster refuses the restore. */
  schemas_of?: string;
  /** Derivations or routes have written records of the topic, which are then not in time order. */
  derived?: boolean;
  /** The topic is in the `merged` of its backup session. */
  merged?: boolean;
  /** The topic's member of the `aliases` of its backup session. */
  aliases?: unknown;
}

/** TopicSpec is the body of POST /v1/topics. */
export interface TopicSpec {
  name: string;
  /** 1 when absent. */
  partitions?: number;
  /** Replicas per partition, each on a different broker. When absent: 3, or 1 in a cluster with fewer than three brokers. */
  replication?: number;
  config?: TopicConfig;
}

/** TransactionCommit is the body of POST /v1/transactions/{id}/commit. */
export interface TransactionCommit {
  /** PRODUCER_ID.EPOCH */
  transaction: string;
  /** A consumer group whose offsets are committed together with the records. Requires position. */
  group?: string;
  position?: GroupPosition;
}

/** TransactionInit gives a transactional id to a producer: the body of POST /v1/transactions/{id}/init. */
export interface TransactionInit {
  /** How long after its first write a transaction is aborted: 1,000 to 900,000; 60,000 when absent. */
  timeout_ms?: Int;
}

/** TransactionList is the response to GET /v1/transactions. */
export interface TransactionList {
  transactions: TransactionState[];
}

/** TransactionPartition is a partition that a transaction writes to. */
export interface TransactionPartition {
  topic: string;
  partition: number;
}

/** TransactionRef names a transaction. It is the body of an abort. Init, commit and abort respond with the producer's next transaction. */
export interface TransactionRef {
  /** PRODUCER_ID.EPOCH */
  transaction: string;
}

/** TransactionState describes a transactional id. A list of them omits partitions and groups. */
export interface TransactionState {
  transactional_id: string;
  state: "empty" | "ongoing" | "prepare_commit" | "prepare_abort" | "complete_commit" | "complete_abort";
  /** The open transaction, or the next one. */
  transaction: string;
  timeout_ms: Int;
  /** Absent while no transaction is open. */
  open_since?: string;
  partitions?: TransactionPartition[];
  groups?: string[];
}

/** UnevaluatedRecord is a record for which a condition could not be evaluated. */
export interface UnevaluatedRecord {
  offset: Int;
  reason: string;
}

/** User has SCRAM credentials. Its principal is "User:" followed by its name. */
export interface User {
  name: string;
  updated_at: string;
}

/** UserList is the response to GET /v1/users. */
export interface UserList {
  users: User[];
}

/** UserSpec creates a user or changes the password: the body of PUT /v1/users/{user}. */
export interface UserSpec {
  /** At least 8 characters. */
  password: string;
}

/** View is a read-only topic name: a topic seen through a read pipeline. */
export interface View {
  name: string;
  topic: string;
  version: Int;
  /** The stages in order. */
  stages: Stage[] | null;
  updated_at: string;
  /** Why the pipeline cannot be loaded. It refuses all records until it loads. */
  error?: string;
  /** Absent when no stage has failed. */
  failures?: StageFailures[];
  /** One for each stage; absent when this broker has not loaded the pipeline. */
  stats?: StageStats[];
  account?: Account;
  /** The record at which a reader was last stopped. Absent once a read passes it, and 24 hours after a read last met it. */
  stop?: ViewStop;
  /** The records that it omits instead of stopping. */
  skips?: ViewSkip[];
  /** As in ViewSpec. If absent, hidden records are omitted. */
  hidden_rows?: "tombstone" | "omit";
  /** In the response to a PUT: where the stages do not fit the topic's schema or records. */
  warnings?: string[];
}

/** ViewList is the response to GET /v1/views. */
export interface ViewList {
  views: View[];
}

/** ViewSkip is the body of POST /v1/views/{view}/skips. */
export interface ViewSkip {
  partition: number;
  offset: Int;
}

/** ViewSpec is the body of PUT /v1/views/{view}. */
export interface ViewSpec {
  topic: string;
  /** The stages in order. */
  stages: Stage[] | null;
  /** What readers get for a record that the stages hide: a tombstone with its key, or nothing. A view that begins to filter a compacted topic needs it. If absent, an existing view keeps its value. */
  hidden_rows?: "tombstone" | "omit";
}

/** ViewStop is a record at which on_error=pause stops the readers of a view. */
export interface ViewStop {
  partition: number;
  offset: Int;
  /** When a read last met it. */
  at: string;
  /** For example "stage 1 (validate@2)". */
  stage?: string;
  /** At most 256 bytes. It needs read on the view's topic. */
  reason?: string;
}

/** WebhookReceipt is the response to a webhook. */
export interface WebhookReceipt {
  result: WebhookResult;
}

/** WebhookResult says what became of a webhook that succeeded. stored: in the topic, or in one to which the write pipeline routed it. */
export type WebhookResult = "stored" | "duplicate" | "filtered";
