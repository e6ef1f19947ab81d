package api

// TableState is the condition of a broker's copy of a lookup table, from the best to the worst. Stages read only a copy
// that is ready.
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
	Name   string      `json:"name"`
	State  TableState  `json:"state"`           // Of the worst copy.
	Error  string      `json:"error,omitempty"` // Of the worst copy.
	Keys   int64       `json:"keys"`            // Maximum of the copies.
	Bytes  int64       `json:"bytes"`           // Maximum of the copies.
	Lag    int64       `json:"lag"`             // Maximum of the copies.
	Hits   int64       `json:"hits"`            // Sum of the copies.
	Misses int64       `json:"misses"`          // Sum of the copies.
	UsedBy []TableUser `json:"used_by"`
	Copies []TableCopy `json:"copies"`
}

// TableUser is a transform with a stage that reads a table.
type TableUser struct {
	Kind string `json:"kind" schema:"enum=pipeline|view|derivation"`
	Name string `json:"name"` // Of a pipeline, its topic.
}

// TableCopy is one broker's copy of a table.
type TableCopy struct {
	Broker   string     `json:"broker"`
	State    TableState `json:"state"`
	Error    string     `json:"error,omitempty"`
	Keys     int64      `json:"keys"`      // Rows that are not deleted.
	Bytes    int64      `json:"bytes"`     // Size of the keys and values.
	MaxBytes int64      `json:"max_bytes"` // The broker's quota for one table.
	Lag      int64      `json:"lag"`       // Offsets that the copy has not read.
	Hits     int64      `json:"hits"`      // Lookups that found a row, since the broker started.
	Misses   int64      `json:"misses"`    // Lookups that found none.
	// Keys whose newest record hides a row in another partition, or under another key schema.
	Conflicts int64 `json:"conflicts"`
}

// TableList is the response to GET /v1/tables.
type TableList struct {
	Tables []Table `json:"tables"`
}
