package api

import "time"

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
