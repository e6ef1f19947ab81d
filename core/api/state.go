package api

// StateQuery selects entries of a derivation's state.
type StateQuery struct {
	Stage     string // needed if several stages keep state
	Partition *int32 // of the source; nil for all
	Key       []byte // nil: every key that starts with Prefix
	Prefix    []byte
	After     []byte // only greater keys; nil for no bound
	Limit     int    // entries per partition; 0 for 100
}

// DerivationState is the response to GET /v1/derivations/{derivation}/state.
type DerivationState struct {
	Stage      string           `json:"stage"`
	Partitions []StatePartition `json:"partitions"`
}

// StatePartition is the selected state of one source partition, as of its last checkpoint.
type StatePartition struct {
	Partition  int32        `json:"partition"`
	NextOffset int64        `json:"next_offset"` // The state includes the source records before this offset.
	SizeBytes  int64        `json:"size_bytes"`  // Size of all state of the partition.
	Entries    []StateEntry `json:"entries"`
	More       bool         `json:"more"` // Further entries match.
}

// StateEntry is a key with its value. Each is text if it is valid UTF-8, and base64 otherwise.
type StateEntry struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_b64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_b64,omitempty"`
	// The content of the entry, if the stage is the plugin join.
	Join *JoinEntry `json:"join,omitempty"`
}

// JoinEntry has stored records of a join with the same input and join key. It is empty if the entry holds no records.
type JoinEntry struct {
	Topic     string       `json:"topic,omitempty"` // The input.
	Key       *string      `json:"key,omitempty"`   // The join key, if it is valid UTF-8.
	KeyBase64 []byte       `json:"key_b64,omitempty"`
	Records   []JoinRecord `json:"records,omitempty"`
}

// JoinRecord is a record in the state of a join.
type JoinRecord struct {
	TimestampMS int64 `json:"timestamp_ms"`
	// waiting: it has no partner yet. unmatched: it was written without a partner.
	Status string `json:"status" schema:"enum=waiting|matched|unmatched"`
	Value  string `json:"value,omitempty"` // JSON text; absent if the status is unmatched.
}
