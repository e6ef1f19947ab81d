package api

import "time"

// TransactionInit gives a transactional id to a producer: the body of POST /v1/transactions/{id}/init.
type TransactionInit struct {
	// TimeoutMS is how long after its first write a transaction is aborted; 0 for a minute.
	TimeoutMS int64 `json:"timeout_ms,omitempty"`
}

// TransactionRef names a transaction. It answers init, commit and abort with the producer's next one, and is the body of an abort.
type TransactionRef struct {
	Transaction string `json:"transaction"` // PRODUCER_ID.EPOCH
}

// TransactionCommit is the body of POST /v1/transactions/{id}/commit. With Group and Position, the offsets of a member of that
// consumer group are committed together with the records.
type TransactionCommit struct {
	Transaction string         `json:"transaction"`
	Group       string         `json:"group,omitempty"`
	Position    *GroupPosition `json:"position,omitempty"`
}

// TransactionState describes a transactional id. A list of them leaves Partitions and Groups out.
type TransactionState struct {
	ID string `json:"transactional_id"`
	// State is empty, ongoing, prepare_commit, prepare_abort, complete_commit or complete_abort.
	State       string                 `json:"state"`
	Transaction string                 `json:"transaction"` // that is open, or is the next to be
	TimeoutMS   int64                  `json:"timeout_ms"`
	OpenSince   time.Time              `json:"open_since,omitzero"` // zero while none is open
	Partitions  []TransactionPartition `json:"partitions,omitempty"`
	Groups      []string               `json:"groups,omitempty"`
}

// TransactionPartition is a partition that a transaction writes to.
type TransactionPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// TransactionList answers GET /v1/transactions.
type TransactionList struct {
	Transactions []TransactionState `json:"transactions"`
}
