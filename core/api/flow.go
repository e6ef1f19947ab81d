package api

// Flow is the response to GET /v1/flow. It is the graph of what feeds what, as far as the caller may see it.
type Flow struct {
	Nodes      []FlowNode `json:"nodes"`
	Edges      []FlowEdge `json:"edges"`
	Incomplete string     `json:"incomplete,omitempty"` // Why some resources are missing.
	// With check, the stored stages that would be refused, and the masks that writers bypass.
	Problems []FlowProblem `json:"problems,omitempty"`
}

// FlowProblem is a setting of a pipeline, view or derivation that sends data where it was not meant to go.
type FlowProblem struct {
	FlowNode
	Detail string `json:"detail"` // The problem and its remedy.
}

// FlowNode identifies a resource.
type FlowNode struct {
	Kind string `json:"kind" schema:"enum=topic|pipeline|view|derivation|queue|link|sink|source"`
	Name string `json:"name"` // Of a pipeline, its topic.
}

// FlowEdge leads in the direction of the data. Records that pass a topic's write pipeline lead to that pipeline.
type FlowEdge struct {
	From FlowNode `json:"from"`
	To   FlowNode `json:"to"`
	Kind string   `json:"kind" schema:"enum=read|lookup|records|route|dead_letter|reply"`
	// A stage's definition suggests the route, but no record may ever take it.
	Possible bool `json:"possible,omitempty"`
}

// FieldCopies is the response to GET /v1/topics/{topic}/copies. It lists what the flow's present resources show. It cannot
// include what clients, backups, deleted resources and the links of other clusters have copied.
type FieldCopies struct {
	Topic      string      `json:"topic"`
	Field      string      `json:"field,omitempty"`      // Absent for whole records.
	Copies     []FieldCopy `json:"copies"`               // The topic itself, and then the others by kind and name.
	Incomplete []string    `json:"incomplete,omitempty"` // Why further copies may be missing.
}

// FieldCopy is a place that holds a field.
type FieldCopy struct {
	// A derivation stands for its state and internal topics, and a link for its source cluster.
	Kind     string     `json:"kind" schema:"enum=topic|derivation|sink|link"`
	Name     string     `json:"name"`
	Possible bool       `json:"possible,omitempty"` // It may hold the field, but the definitions do not prove that.
	From     []FlowNode `json:"from,omitempty"`     // The resources that pass the field to it.
	// The max.compaction.lag.ms of a compacted topic.
	DeadlineMS int64 `json:"deadline_ms,omitempty"`
	// Why a tombstone in the requested topic may not erase this copy within that topic's deadline.
	Warnings []CopyWarning `json:"warnings,omitempty"`
}

// CopyWarning is a reason why a tombstone may not erase a copy.
type CopyWarning struct {
	Code   string `json:"code" schema:"constants=CopyNotCompacted"`
	Detail string `json:"detail"`
}

// Codes of the warnings about a copy.
const (
	CopyNotCompacted      = "not_compacted"
	CopyNoDeadline        = "no_deadline"
	CopyLaterDeadline     = "later_deadline"
	CopyTiered            = "tiered"
	CopyPartitionsAdded   = "partitions_added"
	CopyKeyChanged        = "key_changed"
	CopyTombstonesDropped = "tombstones_dropped"
	CopyLookedUp          = "looked_up"
	CopyUnknownStage      = "unknown_stage"
	CopyDeadLetter        = "dead_letter"
	CopyState             = "state"
	CopyPaused            = "paused"
	CopyExternal          = "external"
	CopyUpstream          = "upstream"
	CopyEarlierVersion    = "earlier_version"
)
