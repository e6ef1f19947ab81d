package api

import (
	"encoding/json"
	"time"
)

// BackupSession is a consistent cut of the cluster that brokers keep readable for a backup.
type BackupSession struct {
	ID        string    `json:"id"`
	ClusterID string    `json:"cluster_id"`
	TakenAt   time.Time `json:"taken_at"`
	// ExpiresMs is how long the brokers keep the session without a renewal.
	ExpiresMs int64 `json:"expires_ms"`
	// Metadata is the encoded metadata image. It includes secrets and password hashes.
	Metadata   []byte            `json:"metadata"`
	Partitions []BackupPartition `json:"partitions"`
	// Directories tell the cluster from a file copy, which has the same id.
	Directories []BackupDirectory `json:"directories,omitempty"`
	// Aliases has, by topic, the renamed fields and changed time units of its plain JSON. A TopicRestore passes them on.
	Aliases map[string]json.RawMessage `json:"aliases,omitempty"`
}

// BackupDirectory is the data directory of a broker that takes part in a BackupSession.
type BackupDirectory struct {
	Broker string `json:"broker"`
	// Location is HOST:PATH, for display.
	Location string `json:"location,omitempty"`
	// Fingerprint differs in a file copy of the directory. It is empty if the broker cannot determine it.
	Fingerprint string `json:"fingerprint,omitempty"`
	// CreatedAt is when the directory was created or copied, if the file system records that.
	CreatedAt time.Time `json:"created_at,omitzero"`
}

// BackupCompletion reports that a complete backup was stored.
type BackupCompletion struct {
	TakenAt time.Time `json:"taken_at"` // of its session
}

// TopicRestore begins or continues the restore of one topic.
type TopicRestore struct {
	// Source names the backup and its topic. Only a restore of the same source continues an unfinished one.
	Source string    `json:"source"`
	Topic  TopicSpec `json:"topic"`
	// SchemasOf is the id of the cluster whose schema ids the records may contain. Any other cluster refuses the restore.
	SchemasOf string `json:"schemas_of,omitempty"`
	// Derived means that derivations or routes have written records of the topic, which are then not in time order.
	Derived bool `json:"derived,omitempty"`
	// Aliases is the topic's element of BackupSession.Aliases.
	Aliases json.RawMessage `json:"aliases,omitempty"`
}

// RestoringTopic is the topic that a TopicRestore fills.
type RestoringTopic struct {
	TopicID     uint64 `json:"topic_id"`
	Replication int16  `json:"replication"` // at most the number of brokers
}

// RestoredPartition has records with offsets in [StartOffset, EndOffset).
type RestoredPartition struct {
	StartOffset int64 `json:"start_offset"`
	EndOffset   int64 `json:"end_offset"`
}

// RestoreCompletion ends a TopicRestore, provided that each partition ends at the given offset.
type RestoreCompletion struct {
	Partitions []RestoredPartition `json:"partitions"`
	// NeedsPipeline keeps the topic closed until it has a write pipeline.
	NeedsPipeline bool `json:"needs_pipeline,omitempty"`
}

// BackupPartition is one partition of a BackupSession.
type BackupPartition struct {
	TopicID   uint64 `json:"topic_id"`
	Partition int32  `json:"partition"`
	Broker    string `json:"broker"` // that keeps it
	// The records have offsets in [StartOffset, EndOffset). Those before CompactedEnd may have gaps.
	StartOffset  int64  `json:"start_offset"`
	CompactedEnd int64  `json:"compacted_end"`
	EndOffset    int64  `json:"end_offset"`
	Term         uint64 `json:"term"`
	Bytes        int64  `json:"bytes"` // approximate
	// TieredEnd is where the records end that come from the tier store, and so lack aborted ones.
	TieredEnd int64 `json:"tiered_end,omitempty"`
}

// BackupRead selects data of one partition of a BackupSession.
type BackupRead struct {
	Session   string `json:"session"`
	Broker    string `json:"broker"`
	TopicID   int64  `json:"topic_id"`
	Partition int32  `json:"partition"`
	// State selects the partition's state. Otherwise the first chunk of the records in [From, To) is read.
	State bool  `json:"state,omitempty"`
	From  int64 `json:"from"`
	To    int64 `json:"to"`
}
