package api

// TableState is the condition of a broker's copy of a lookup table. Stages read only a copy that is ready.
type TableState string

// The states of a copy, from the best to the worst.
const (
	TableReady     TableState = "ready"
	TableLoading   TableState = "loading"
	TableUnknown   TableState = "unknown" // the broker did not respond
	TableStale     TableState = "stale"   // the copy is behind, or cannot reach the leader of a partition
	TableOverQuota TableState = "over_quota"
	TableFailed    TableState = "failed"
)

// Table describes a compacted topic that stages read by key.
type Table struct {
	Name  string     `json:"name"`
	State TableState `json:"state"`           // of the worst copy
	Error string     `json:"error,omitempty"` // of that copy
	// Keys, Bytes and Lag are the maximum of the copies; Hits and Misses are their sum.
	Keys   int64       `json:"keys"`
	Bytes  int64       `json:"bytes"`
	Lag    int64       `json:"lag"`
	Hits   int64       `json:"hits"`
	Misses int64       `json:"misses"`
	UsedBy []TableUser `json:"used_by"`
	Copies []TableCopy `json:"copies"`
}

// TableUser is a transform with a stage that reads a table.
type TableUser struct {
	Kind string `json:"kind"` // pipeline, view or derivation
	Name string `json:"name"` // of a pipeline, its topic
}

// TableCopy is one broker's copy of a table.
type TableCopy struct {
	Broker   string     `json:"broker"`
	State    TableState `json:"state"`
	Error    string     `json:"error,omitempty"`
	Keys     int64      `json:"keys"`
	Bytes    int64      `json:"bytes"`     // of keys and values
	MaxBytes int64      `json:"max_bytes"` // the broker's quota for one table
	Lag      int64      `json:"lag"`       // offsets that the copy has not read
	Hits     int64      `json:"hits"`      // since the broker started
	Misses   int64      `json:"misses"`
	// Conflicts counts the keys whose newest record hides a row in another partition, or under another key schema.
	Conflicts int64 `json:"conflicts"`
}

// TableList is the response to GET /v1/tables.
type TableList struct {
	Tables []Table `json:"tables"`
}
