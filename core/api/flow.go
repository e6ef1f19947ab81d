package api

// Flow is the response to GET /v1/flow. It is the graph of what feeds what, as far as the caller may see it.
type Flow struct {
	Nodes      []FlowNode `json:"nodes"`
	Edges      []FlowEdge `json:"edges"`
	Incomplete string     `json:"incomplete,omitempty"` // Why some resources are missing.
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
