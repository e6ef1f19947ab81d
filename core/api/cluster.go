package api

import "time"

// Cluster describes the cluster as the asked broker sees it.
type Cluster struct {
	ClusterID string   `json:"cluster_id"`
	Version   string   `json:"version"`
	Leader    string   `json:"metadata_leader"` // "" while there is none
	Brokers   []Broker `json:"brokers"`
	Topics    int      `json:"topics"`
	// Partitions are those of all topics, Leaderless those of them that no broker leads which answers: they take no writes.
	Partitions int    `json:"partitions"`
	Leaderless int    `json:"leaderless_partitions"`
	Views      int    `json:"views"`
	Modules    int    `json:"modules"`
	Moves      []Move `json:"moves"` // that are not completed
	// UnderReplicatedTopics have a partition with fewer in-sync replicas than configured. Sorted.
	UnderReplicatedTopics []string `json:"under_replicated_topics,omitempty"`
	// FormatVersion is the version of the stored data on which the brokers have agreed.
	FormatVersion int `json:"format_version,omitempty"`
}

// Finalized is the response of POST /v1/cluster/finalize.
type Finalized struct {
	Previous      int `json:"previous_format_version"`
	FormatVersion int `json:"format_version"`
}

// TakenOver is the response of POST /v1/cluster/take-over.
type TakenOver struct {
	Brokers []string `json:"brokers"` // whose data directories have taken the place of other copies
}

// Adopted is the response of POST /v1/cluster/adopt.
type Adopted struct {
	Origins []string `json:"origins"` // directories in the tier store whose objects now belong to the cluster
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
	MetadataLearner = "learner" // has everything, and no vote
)

// Broker describes one broker. Of one that cannot be reached only what the metadata says is known.
type Broker struct {
	ID         string    `json:"id"`
	HTTP       string    `json:"http"`           // address of its HTTP API
	Peer       string    `json:"peer,omitempty"` // address for other brokers; none for a broker that is alone
	Rack       string    `json:"rack,omitempty"`
	State      string    `json:"state"`
	Draining   bool      `json:"draining,omitempty"`
	Metadata   string    `json:"metadata"` // its role in the metadata group
	Version    string    `json:"version"`
	StartedAt  time.Time `json:"started_at,omitzero"`
	Partitions int       `json:"partitions"`         // that it has a replica of
	Leads      int       `json:"leads"`              // of them, those that take writes there
	Failing    int       `json:"failing_partitions"` // of them, those that do not serve as they should
	Behind     int       `json:"under_replicated"`   // of those that it leads, the ones with fewer replicas in sync than there are to be
	// Verifying is set while it reads its replicas for POST /v1/cluster/repair.
	Verifying bool `json:"verifying,omitempty"`
	// Rebuilt counts the damaged replicas that it has replaced since its start.
	Rebuilt int `json:"rebuilt_replicas,omitempty"`
	// Lagging are replicas of partitions that it leads which are not in sync, the first few.
	Lagging []LaggingReplica `json:"lagging_replicas,omitempty"`
	// UnderReplicatedTopics are the topics of the partitions that Behind counts. Sorted.
	UnderReplicatedTopics []string `json:"under_replicated_topics,omitempty"`
	// CatchingUp counts its replicas that have not caught up since it started or was fenced, or since they were reset.
	CatchingUp int `json:"catching_up_replicas,omitempty"`
	// Fenced means that it has no metadata lease, and refuses writes and reads through views.
	Fenced          bool   `json:"fenced,omitempty"`
	MetadataVersion uint64 `json:"metadata_version,omitempty"`
	// MetadataLagMS is the time since it last confirmed that it had all metadata.
	MetadataLagMS int64  `json:"metadata_lag_ms,omitempty"`
	DiskFreeBytes *int64 `json:"disk_free_bytes,omitempty"` // nil if unknown
	DiskProblem   string `json:"disk_problem,omitempty"`    // one of the constants below; "" for none
	// FormatVersion is the highest format version that its release supports.
	FormatVersion int `json:"format_version,omitempty"`
	// HeldFormatVersion is the lower version at which it holds the cluster until the upgrade is finalized; 0 for none.
	HeldFormatVersion int `json:"held_format_version,omitempty"`
	// Copied means that its data directory is a copy whose original may still be in use.
	Copied bool `json:"copied,omitempty"`
	// TierError is why it cannot use the tier store.
	TierError string `json:"tier_error,omitempty"`
	// UnreachableCause says why the responding broker cannot reach it on its peer port.
	UnreachableCause string `json:"unreachable_cause,omitempty"`
	// Certificates has the most urgent certificate of each TLS file that it has loaded.
	Certificates []Certificate `json:"certificates,omitempty"`
}

// Certificate is a certificate in a TLS file of a broker.
type Certificate struct {
	Setting   string    `json:"setting"` // that names the file, such as peer-cert
	Subject   string    `json:"subject"`
	ExpiresAt time.Time `json:"expires_at"`
	Problem   string    `json:"problem,omitempty"` // set if it is not valid, or its renewal is overdue
}

// Reasons why the disk of a broker cannot be written.
const (
	DiskFull    = "full"
	DiskFailing = "failing"
	DiskStalled = "stalled"
)

// States of a replica that is not in sync.
const (
	ReplicaUnreachable = "unreachable" // its broker does not answer
	ReplicaLearning    = "learning"    // it is new, and gets what the others have
	ReplicaBehind      = "behind"      // it has had less than the leader for too long
)

// LaggingReplica is a replica that lacks records which the leader has, or may do so.
type LaggingReplica struct {
	Topic          string `json:"topic"`
	Partition      int32  `json:"partition"`
	Broker         string `json:"broker"` // that has the replica
	State          string `json:"state"`
	BehindBytes    int64  `json:"behind_bytes"`     // of the log that it lacks
	BytesPerSecond int64  `json:"bytes_per_second"` // that it has got lately
}

// Move is a partition whose replicas are on their way to other brokers.
type Move struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	From      []string `json:"from"` // ids of brokers, the preferred leader first
	To        []string `json:"to"`
	// BehindBytes is how much new replicas lack, and BytesPerSecond how much they have got lately. Both are 0 before a move
	// has begun, and when it is almost complete.
	BehindBytes    int64 `json:"behind_bytes"`
	BytesPerSecond int64 `json:"bytes_per_second"`
}

// MoveList answers POST /v1/cluster/rebalance with the moves that it has begun.
type MoveList struct {
	Moves []Move `json:"moves"`
}

// BrokerSpec is a broker that joins the cluster, or has new addresses: POST /v1/brokers.
type BrokerSpec struct {
	ID        string `json:"id,omitempty"`         // none: the cluster gives it a number
	ClusterID string `json:"cluster_id,omitempty"` // of its data; none if it has none
	Directory string `json:"directory"`            // which no other data directory has
	HTTP      string `json:"http"`
	Peer      string `json:"peer"`
	Rack      string `json:"rack,omitempty"`
	Knows     int    `json:"knows"` // newest version of the metadata that it knows
}

// Joined answers POST /v1/brokers.
type Joined struct {
	ID        string   `json:"id"`
	ClusterID string   `json:"cluster_id"`
	Brokers   []Broker `json:"brokers"` // all that there are, with their addresses
}

// BrokerChange is the body of PATCH /v1/brokers/{broker}.
type BrokerChange struct {
	Draining *bool `json:"draining"` // whether its replicas move to the others
}

// BrokerList answers GET /v1/brokers.
type BrokerList struct {
	Brokers []Broker `json:"brokers"`
}

// ProducerID names an idempotent producer: the broker drops a batch that it has seen under the same id,
// epoch and sequence. It answers POST /v1/producers.
type ProducerID struct {
	ID    int64 `json:"producer_id"`
	Epoch int16 `json:"producer_epoch"`
}

// Status answers GET /healthz ("ok") and GET /readyz ("ready").
type Status struct {
	Status string `json:"status"`
}
