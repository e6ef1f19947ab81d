package api

import "time"

// Cluster describes the cluster as the responding broker sees it.
type Cluster struct {
	ClusterID  string   `json:"cluster_id"`
	Version    string   `json:"version"`
	Leader     string   `json:"metadata_leader"` // Empty while there is none.
	Brokers    []Broker `json:"brokers"`
	Topics     int      `json:"topics" schema:"format=int64"`
	Partitions int      `json:"partitions" schema:"format=int64"` // The total for all topics.
	// Partitions without a reachable leader. They refuse writes.
	Leaderless int    `json:"leaderless_partitions" schema:"format=int64"`
	Views      int    `json:"views" schema:"format=int64"`
	Modules    int    `json:"modules" schema:"format=int64"`
	Moves      []Move `json:"moves" schema:"nullable"` // Moves in progress.
	// Topics with a partition that has fewer in-sync replicas than configured, sorted.
	UnderReplicatedTopics []string `json:"under_replicated_topics,omitempty"`
	// The version of the stored data on which the brokers have agreed.
	FormatVersion int `json:"format_version,omitempty"`
	// Directories in the tier store of the clusters that this one was copied from. Retention and purges do not reach their
	// objects before a take-over.
	Origins []string `json:"origins,omitempty"`
}

// Finalized is the response of POST /v1/cluster/finalize.
type Finalized struct {
	Previous      int `json:"previous_format_version"`
	FormatVersion int `json:"format_version"`
}

// TakenOver is the response of POST /v1/cluster/take-over.
type TakenOver struct {
	Brokers []string `json:"brokers"` // Brokers whose data directories have taken the place of other copies.
	// Directories in the tier store whose objects now belong to the cluster.
	Origins []string `json:"origins,omitempty"`
	// The format version is held, so only tiering and sinks have resumed. Repeat the request after the upgrade is finalized.
	Held bool `json:"held,omitempty"`
}

// States of a broker as others see it.
const (
	BrokerServing     = "serving"
	BrokerUnreachable = "unreachable"
)

// Roles of a broker in the metadata group.
const (
	MetadataLeader  = "leader"
	MetadataVoter   = "voter"
	MetadataLearner = "learner" // has all metadata, but no vote
)

// Broker describes one broker. For an unreachable broker, only what the metadata says is known.
type Broker struct {
	ID         string    `json:"id"`
	HTTP       string    `json:"http"`           // Address of its HTTP API.
	Peer       string    `json:"peer,omitempty"` // Address for other brokers; absent for a standalone broker.
	Rack       string    `json:"rack,omitempty"`
	State      string    `json:"state" schema:"constants=BrokerServing"`
	Draining   bool      `json:"draining,omitempty"` // The broker's replicas are being moved to other brokers.
	Metadata   string    `json:"metadata"`           // Its role in the metadata Raft group: leader, voter or learner.
	Version    string    `json:"version"`
	StartedAt  time.Time `json:"started_at,omitzero"`
	Partitions int       `json:"partitions" schema:"format=int64"` // Partitions with a replica on the broker.
	Leads      int       `json:"leads" schema:"format=int64"`      // Partitions that accept writes on the broker.
	// Failing partitions on the broker; GET /v1/topics identifies them.
	Failing int `json:"failing_partitions" schema:"format=int64"`
	// Partitions led by the broker with fewer in-sync replicas than configured.
	Behind    int  `json:"under_replicated" schema:"format=int64"`
	Verifying bool `json:"verifying,omitempty"`        // The broker is verifying its replicas for POST /v1/cluster/repair.
	Rebuilt   int  `json:"rebuilt_replicas,omitempty"` // Damaged replicas that it has replaced since its start.
	// Out-of-sync replicas of the partitions that this broker leads, at most 50.
	Lagging []LaggingReplica `json:"lagging_replicas,omitempty"`
	// The topics of the under-replicated partitions, sorted.
	UnderReplicatedTopics []string `json:"under_replicated_topics,omitempty"`
	// Replicas that have not caught up since the broker started or was fenced, or since they were reset.
	CatchingUp int `json:"catching_up_replicas,omitempty"`
	// The broker has no metadata lease. It refuses writes and reads through views.
	Fenced          bool   `json:"fenced,omitempty"`
	MetadataVersion uint64 `json:"metadata_version,omitempty"` // The version of the broker's metadata.
	// Time since the broker last confirmed that it had all metadata.
	MetadataLagMS int64 `json:"metadata_lag_ms,omitempty"`
	// Free space for the data directory. Absent if unknown.
	DiskFreeBytes *int64 `json:"disk_free_bytes,omitempty"`
	DiskProblem   string `json:"disk_problem,omitempty" schema:"constants=DiskFull"` // Why the disk cannot be written.
	// The highest format version that its release supports.
	FormatVersion int `json:"format_version,omitempty"`
	// The lower version at which it holds the cluster until the upgrade is finalized.
	HeldFormatVersion int `json:"held_format_version,omitempty"`
	// Its data directory is a copy whose original may still be in use.
	Copied    bool   `json:"copied,omitempty"`
	TierError string `json:"tier_error,omitempty"` // Why it cannot use the tier store.
	// Why the responding broker cannot reach this broker on its peer port.
	UnreachableCause string `json:"unreachable_cause,omitempty"`
	// The most urgent certificate of each TLS file that the broker has loaded.
	Certificates []Certificate `json:"certificates,omitempty"`
	// The topics whose max.compaction.lag.ms the broker has missed, by name.
	OverdueErasures []OverdueErasure `json:"overdue_erasures,omitempty"`
	// The readers that hold back compaction or have lost records, in the partitions that the broker leads.
	LaggingReaders []LaggingReader `json:"lagging_readers,omitempty"`
	// The compacted topics that hold records from before an addition of partitions, in a partition that the broker leads.
	SplitTopics []string `json:"split_topics,omitempty"`
	// Local size of the broker's replicas. Records that are only in the tier store do not count.
	SizeBytes int64 `json:"size_bytes,omitempty"`
	// The broker is in maintenance mode: it leads only where no other broker can.
	Maintenance bool `json:"maintenance,omitempty"`
	// The progress of maintenance mode. Absent while the broker is unreachable, or has not learned of the mode.
	MaintenanceStatus *MaintenanceStatus `json:"maintenance_status,omitempty"`
}

// MaintenanceStatus describes what a broker in maintenance mode still leads, and what depends on it.
type MaintenanceStatus struct {
	Done bool `json:"done"` // The broker leads only partitions that have no other replica.
	// Leaderships that it has yet to transfer, including that of the metadata.
	Remaining       int      `json:"remaining" schema:"format=int64"`
	RemainingTopics []string `json:"remaining_topics,omitempty"` // The topics of those leaderships, sorted.
	// Topics with a partition that has no available majority without the broker, sorted.
	DependentTopics []string `json:"dependent_topics,omitempty"`
	// The metadata has no available majority without the broker.
	MetadataDepends bool `json:"metadata_depends,omitempty"`
}

// LaggingReader is a derivation, sink or queue that is too far behind in a topic.
type LaggingReader struct {
	Kind  string `json:"kind"` // derivation, sink or queue.
	Name  string `json:"name"`
	Topic string `json:"topic"`
	// Offsets that retention or a purge has deleted ahead of a paused derivation. Its account gets them when it resumes.
	Missed int64 `json:"missed,omitempty"`
	// When the oldest record that compaction keeps for the reader was written. Absent if the topic is not compacted.
	HeldSince time.Time `json:"held_since,omitzero"`
}

// AddTo adds the findings of further partitions to a list that has one entry for each reader and topic.
func (r LaggingReader) AddTo(list []LaggingReader) []LaggingReader {
	for i := range list {
		if same := &list[i]; same.Kind == r.Kind && same.Name == r.Name && same.Topic == r.Topic {
			same.Missed += r.Missed
			if same.HeldSince.IsZero() || !r.HeldSince.IsZero() && r.HeldSince.Before(same.HeldSince) {
				same.HeldSince = r.HeldSince
			}
			return list
		}
	}
	return append(list, r)
}

// OverdueErasure is a topic whose files on a broker may hold values that its deadline should have erased.
type OverdueErasure struct {
	Topic string `json:"topic"`
	// The derivation that the topic belongs to, if it is an internal one.
	Derivation string    `json:"derivation,omitempty"`
	Cause      string    `json:"cause" schema:"constants=ErasureBehind"`
	Since      time.Time `json:"since,omitzero"` // When the deadline passed, if that is known.
}

// Causes of an overdue erasure.
const (
	ErasureBehind      = "behind"      // compaction is slow or fails
	ErasureTransaction = "transaction" // a transaction is open
	ErasureDerivation  = "derivation"  // a derivation has not processed the records
	ErasureTiered      = "tiered"      // the tier store still has records of the topic
	ErasureConflict    = "conflict"    // a tombstone is in another partition than its row, or has another spelling of the key
)

// Certificate is a certificate in a TLS file of a broker.
type Certificate struct {
	Setting   string    `json:"setting"` // The setting that names the file, such as peer-cert.
	Subject   string    `json:"subject"`
	ExpiresAt time.Time `json:"expires_at"`
	Problem   string    `json:"problem,omitempty"` // Present if the certificate is not valid, or its renewal is overdue.
}

// Reasons why the disk of a broker cannot be written.
const (
	DiskFull    = "full"
	DiskFailing = "failing"
	DiskStalled = "stalled"
)

// States of a replica that is not in sync.
const (
	ReplicaUnreachable = "unreachable" // its broker does not respond
	ReplicaLearning    = "learning"    // it is new and catching up
	ReplicaBehind      = "behind"      // it has lagged behind the leader for too long
)

// LaggingReplica is a replica that lags or may lag behind its leader. A replica is in sync if its broker responds, it
// is a voter, and it was caught up with the leader at some point in the last 3 seconds.
type LaggingReplica struct {
	Topic          string `json:"topic"`
	Partition      int32  `json:"partition"`
	Broker         string `json:"broker"` // The broker that hosts the replica.
	State          string `json:"state" schema:"constants=ReplicaUnreachable"`
	BehindBytes    int64  `json:"behind_bytes"`     // Replica lag in bytes.
	BytesPerSecond int64  `json:"bytes_per_second"` // The recent replication rate.
}

// Move is a partition whose replicas are moving to other brokers.
type Move struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	From      []string `json:"from"` // Ids of brokers, the preferred leader first.
	To        []string `json:"to"`
	// Bytes that the new replicas still need; 0 before the move has begun.
	BehindBytes    int64 `json:"behind_bytes"`
	BytesPerSecond int64 `json:"bytes_per_second"` // The recent transfer rate to the new replicas.
}

// MoveList is the response to POST /v1/cluster/rebalance. It lists the moves that the request has begun.
type MoveList struct {
	Moves []Move `json:"moves"`
}

// BrokerSpec is a broker that joins the cluster, or has new addresses: POST /v1/brokers.
type BrokerSpec struct {
	ID        string `json:"id,omitempty"`         // If absent, the cluster assigns a number.
	ClusterID string `json:"cluster_id,omitempty"` // The cluster id of the broker's data; absent if it has no data.
	Directory string `json:"directory"`            // A unique identifier of the data directory.
	HTTP      string `json:"http"`
	Peer      string `json:"peer"`
	Rack      string `json:"rack,omitempty"`
	Knows     int    `json:"knows" schema:"format=int64"` // The newest version of the metadata that the broker supports.
}

// Joined is the response to POST /v1/brokers.
type Joined struct {
	ID        string   `json:"id"`
	ClusterID string   `json:"cluster_id"`
	Brokers   []Broker `json:"brokers" schema:"nullable"` // All brokers, with their addresses.
}

// BrokerChange is the body of PATCH /v1/brokers/{broker}. It has exactly one member.
type BrokerChange struct {
	Draining    *bool `json:"draining,omitempty"`    // Move the broker's replicas to the other brokers.
	Maintenance *bool `json:"maintenance,omitempty"` // Move the broker's leaderships to the other brokers, but no data.
}

// BrokerList is the response to GET /v1/brokers.
type BrokerList struct {
	Brokers []Broker `json:"brokers"`
}

// ProducerID identifies an idempotent producer. The broker drops a batch that it has seen with the same id, epoch and
// sequence.
type ProducerID struct {
	ID    int64 `json:"producer_id"`
	Epoch int16 `json:"producer_epoch"`
}

// Status is the response to GET /healthz ("ok") and GET /readyz ("ready").
type Status struct {
	Status string `json:"status"`
}
