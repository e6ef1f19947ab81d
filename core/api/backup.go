package api

import (
	"encoding/json"
	"time"
)

// BackupSession is a consistent cut of the cluster that brokers keep readable for a backup.
type BackupSession struct {
	ID         string            `json:"id"`
	ClusterID  string            `json:"cluster_id"`
	TakenAt    time.Time         `json:"taken_at"`   // The time of the cut.
	ExpiresMs  int64             `json:"expires_ms"` // How long the session lasts without a renewal.
	Metadata   []byte            `json:"metadata"`   // The metadata image, including secrets and password hashes.
	Partitions []BackupPartition `json:"partitions"`
	// They distinguish the cluster from a file copy, which has the same id.
	Directories []BackupDirectory `json:"directories,omitempty"`
	// By topic, the renamed fields and changed time units of its plain JSON. A TopicRestore passes them on.
	Aliases map[string]json.RawMessage `json:"aliases,omitempty"`
	// The topics whose rows `rekey` has merged from several partitions. A TopicRestore passes that on.
	Merged []string `json:"merged,omitempty"`
}

// BackupDirectory is the data directory of a broker that takes part in a BackupSession.
type BackupDirectory struct {
	Broker   string `json:"broker"`             // The broker id.
	Location string `json:"location,omitempty"` // HOST:PATH, for display.
	// Differs in a file copy of the directory. Absent if the broker cannot determine it.
	Fingerprint string `json:"fingerprint,omitempty"`
	// When the directory was created or copied, if the file system records that.
	CreatedAt time.Time `json:"created_at,omitzero"`
	Copied    bool      `json:"copied,omitempty"` // It is a copy whose original may still be in use.
}

// BackupCompletion reports that a complete backup was stored.
type BackupCompletion struct {
	TakenAt time.Time `json:"taken_at"` // The time of the cut.
}

// TopicRestore begins or continues the restore of one topic.
type TopicRestore struct {
	// Names the backup and its topic. Only the same source continues an unfinished restore.
	Source string    `json:"source"`
	Topic  TopicSpec `json:"topic"`
	// The id of the cluster whose schema ids the records may contain. Any other cluster refuses the restore.
	SchemasOf string `json:"schemas_of,omitempty"`
	// Derivations or routes have written records of the topic, which are then not in time order.
	Derived bool            `json:"derived,omitempty"`
	Merged  bool            `json:"merged,omitempty"`  // The topic is in the `merged` of its backup session.
	Aliases json.RawMessage `json:"aliases,omitempty"` // The topic's member of the `aliases` of its backup session.
}

// RestoringTopic is the topic that a TopicRestore fills.
type RestoringTopic struct {
	TopicID     uint64 `json:"topic_id"`    // Identifies the restore in further requests.
	Replication int16  `json:"replication"` // The replication factor, which is at most the number of brokers.
}

// RestoredPartition is the range of offsets of a restored partition.
type RestoredPartition struct {
	StartOffset int64 `json:"start_offset"` // The log start offset.
	EndOffset   int64 `json:"end_offset"`   // The offset after the last record.
}

// RestoreCompletion ends a TopicRestore, provided that each partition ends at the given offset.
type RestoreCompletion struct {
	Partitions []RestoredPartition `json:"partitions"`
	// Refuse to open the topic until it has a write pipeline.
	NeedsPipeline bool `json:"needs_pipeline,omitempty"`
}

// BackupPartition is one partition of a BackupSession.
type BackupPartition struct {
	TopicID      uint64 `json:"topic_id"` // The topic's id in the metadata.
	Partition    int32  `json:"partition"`
	Broker       string `json:"broker"`        // The broker that keeps the partition for the session.
	StartOffset  int64  `json:"start_offset"`  // The log start offset.
	CompactedEnd int64  `json:"compacted_end"` // Offsets before this one may have gaps.
	EndOffset    int64  `json:"end_offset"`    // The offset after the last record.
	Term         uint64 `json:"term"`          // The leader's Raft term.
	Bytes        int64  `json:"bytes"`         // The approximate size of the records.
	// Records before this offset come from the tier store, and so include no aborted ones.
	TieredEnd int64 `json:"tiered_end,omitempty"`
}

// BackupRead selects data of one partition of a BackupSession.
type BackupRead struct {
	Session   string `json:"session"`  // The session id.
	Broker    string `json:"broker"`   // The broker that keeps the partition for the session.
	TopicID   int64  `json:"topic_id"` // The topic's id in the metadata.
	Partition int32  `json:"partition"`
	// Read the partition's state instead of the first chunk of the records in the range.
	State bool  `json:"state,omitempty"`
	From  int64 `json:"from" schema:"optional"` // The first offset.
	To    int64 `json:"to" schema:"optional"`   // The offset after the last record.
}
