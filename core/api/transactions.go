package api

import "time"

// TransactionInit gives a transactional id to a producer: the body of POST /v1/transactions/{id}/init.
type TransactionInit struct {
	// How long after its first write a transaction is aborted: 1,000 to 900,000; 60,000 when absent.
	TimeoutMS int64 `json:"timeout_ms,omitempty"`
}

// TransactionRef names a transaction. It is the body of an abort. Init, commit and abort respond with the producer's
// next transaction.
type TransactionRef struct {
	Transaction string `json:"transaction"` // PRODUCER_ID.EPOCH
}

// TransactionCommit is the body of POST /v1/transactions/{id}/commit.
type TransactionCommit struct {
	Transaction string `json:"transaction"` // PRODUCER_ID.EPOCH
	// A consumer group whose offsets are committed together with the records. Requires position.
	Group    string         `json:"group,omitempty"`
	Position *GroupPosition `json:"position,omitempty"`
}

// TransactionState describes a transactional id. A list of them omits partitions and groups.
type TransactionState struct {
	ID          string                 `json:"transactional_id"`
	State       string                 `json:"state" schema:"enum=empty|ongoing|prepare_commit|prepare_abort|complete_commit|complete_abort"`
	Transaction string                 `json:"transaction"` // The open transaction, or the next one.
	TimeoutMS   int64                  `json:"timeout_ms"`
	OpenSince   time.Time              `json:"open_since,omitzero"` // Absent while no transaction is open.
	Partitions  []TransactionPartition `json:"partitions,omitempty"`
	Groups      []string               `json:"groups,omitempty"`
}

// TransactionPartition is a partition that a transaction writes to.
type TransactionPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// TransactionList is the response to GET /v1/transactions.
type TransactionList struct {
	Transactions []TransactionState `json:"transactions"`
}
