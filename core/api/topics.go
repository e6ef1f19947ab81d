package api

import "time"

// TopicSpec is the body of POST /v1/topics.
type TopicSpec struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions,omitempty"` // 1 when absent.
	// Replicas per partition, each on a different broker. When absent: 3, or 1 in a cluster with fewer than three
	// brokers.
	Replication int16             `json:"replication,omitempty"`
	Config      map[string]string `json:"config,omitempty" schema:"ref=TopicConfig"`
}

// TopicChange is the body of PATCH /v1/topics/{topic}.
type TopicChange struct {
	// Can only increase. Refused with INVALID_PARTITIONS if keys would move away from the state of a derivation.
	Partitions int32 `json:"partitions,omitempty"`
	// Unchanged when absent. Replicas are added or removed in the background. GET /v1/cluster lists the moves in
	// progress.
	Replication int16              `json:"replication,omitempty"`
	Config      map[string]*string `json:"config,omitempty" schema:"ref=TopicConfigChange"` // A nil value resets the key.
	// Checks the change without making it, and returns the unchanged topic.
	ValidateOnly bool `json:"validate_only,omitempty"`
}

// Topic describes a topic and the state of its partitions.
type Topic struct {
	ID          uint64            `json:"id"` // Never reused, unlike the name.
	Name        string            `json:"name"`
	Partitions  int32             `json:"partitions"`
	Replication int16             `json:"replication"`
	Config      map[string]string `json:"config" schema:"nullable"` // Explicitly configured settings.
	CreatedAt   time.Time         `json:"created_at"`
	Effective   map[string]string `json:"effective_config"` // Effective settings, including defaults.
	// Readable records in all partitions. If a partition's leader is unreachable, this broker's replica is counted.
	Records   int64 `json:"records" schema:"min=0"`
	SizeBytes int64 `json:"size_bytes" schema:"min=0"` // Local disk usage on the partition leaders.
	// Partitions that should accept writes on this broker but do not; their state gives the reason.
	Failing int32            `json:"failing_partitions,omitempty" schema:"min=0"`
	State   []PartitionState `json:"partition_state,omitempty"` // Absent in lists of topics.
	// Version of the write pipeline, or of a view's pipeline. Absent if there is none.
	PipelineVersion uint64 `json:"pipeline_version,omitempty"`
	ViewOf          string `json:"view_of,omitempty"`       // The underlying topic, if the name is a view.
	Link            string `json:"link,omitempty"`          // The link that fills the topic, which is then read-only.
	PromotedFrom    uint64 `json:"promoted_from,omitempty"` // The id of the link that filled the topic until its promotion.
	// Retention deletes nothing, because groups have yet to read expired records that a link copied.
	RetentionSuspended bool `json:"retention_suspended,omitempty"`
	// BACKUP/TOPIC of an unfinished restore. The topic can be neither read nor written.
	Restoring string `json:"restoring,omitempty"`

	// In the order of partition_state. Absent in lists of topics.
	Replicas []PartitionReplicas `json:"partition_replicas,omitempty"`

	RemoteBytes    int64 `json:"remote_bytes,omitempty" schema:"min=0"`     // Size in the tier store.
	UploadLagBytes int64 `json:"upload_lag_bytes,omitempty" schema:"min=0"` // Sealed segments that are not uploaded yet.
	// Partitions with an error of the tier store.
	TierFailing int32 `json:"tier_failing_partitions,omitempty" schema:"min=0"`
}

// PartitionReplicas names the brokers that have a partition.
type PartitionReplicas struct {
	Partition int32 `json:"partition"`
	// Broker ids, the preferred leader first. Includes the new replicas of a move.
	Replicas []string `json:"replicas"`
	// The replicas that the leader reports as in sync. Empty if no leader reports them.
	InSync []string `json:"in_sync"`
}

// PartitionState is the state of one partition.
type PartitionState struct {
	Partition      int32  `json:"partition"`
	Leader         string `json:"leader"` // A broker id; empty while no leader is known.
	LogStartOffset int64  `json:"log_start_offset"`
	HighWatermark  int64  `json:"high_watermark"` // Exclusive.
	SizeBytes      int64  `json:"size_bytes"`     // The local size.
	State          string `json:"state" schema:"constants=PartitionServing"`
	Error          string `json:"error,omitempty"` // The reason that the partition refuses writes.

	Tier PartitionTier `json:"tier,omitzero"`
}

// PartitionTier describes the tiered storage of a partition, as its leader reports it. It is absent if the partition is
// not tiered.
type PartitionTier struct {
	Enabled          bool   `json:"enabled"`
	LocalStartOffset int64  `json:"local_start_offset"` // Earlier records are read from the tier store.
	RemoteEndOffset  int64  `json:"remote_end_offset"`  // Records from this offset on are only local.
	RemoteBytes      int64  `json:"remote_bytes"`
	UploadLagBytes   int64  `json:"upload_lag_bytes"` // Sealed segments that are not uploaded yet.
	Error            string `json:"error,omitempty"`  // Why uploads, deletions or recent reads have failed.
}

// States of a partition, as the asked broker sees it.
const (
	PartitionServing     = "serving"
	PartitionRemote      = "remote"      // served by its leader on another broker
	PartitionFailed      = "failed"      // read-only until the broker restarts
	PartitionUnavailable = "unavailable" // could not be opened; the broker retries
	PartitionDamaged     = "damaged"     // not served until its files are restored
)

// TopicList is the response to GET /v1/topics.
type TopicList struct {
	Topics []Topic `json:"topics"`
}
