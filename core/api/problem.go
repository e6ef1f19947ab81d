package api

import "time"

// ProblemList is the response to GET /v1/problems.
type ProblemList struct {
	Problems []ResourceProblem `json:"problems"`
}

// ResourceProblem is something that needs an operator's attention.
type ResourceProblem struct {
	Kind ProblemKind `json:"kind"`
	// The resource. A pipeline has the name of its topic, and a partition is TOPIC/NUMBER.
	Name string `json:"name"`
	Part string `json:"part,omitempty"` // The affected part of the resource, such as "partition 1".
	// The topic or view that a transform or sink reads, or that a partition belongs to.
	Topic     string           `json:"topic,omitempty"`
	Condition ProblemCondition `json:"condition"`
	Cause     string           `json:"cause"`            // It can quote a record, a module or a remote system.
	Remedy    string           `json:"remedy,omitempty"` // Absent if the cause includes it, or none is known.
	Since     time.Time        `json:"since,omitzero"`   // When the problem began, if that is known.
	LastAt    time.Time        `json:"last_at,omitzero"` // When it last affected a record, if that is known.
	// The record that it last affected. Its topic is present only for a derivation with several inputs.
	Record *RecordPosition `json:"record,omitempty"`
	// The requests that can end the problem. Each needs alter on the resource or, for a broker, on the cluster.
	Actions []ProblemAction `json:"actions,omitempty"`
	Version uint64          `json:"version,omitempty"` // Of the resource, for the If-Match header of an action.
}

// ProblemKind is the type of resource that has a problem.
type ProblemKind string

// The kinds of problems.
const (
	ProblemOfCluster    ProblemKind = "cluster"
	ProblemOfBroker     ProblemKind = "broker"
	ProblemOfTopic      ProblemKind = "topic"
	ProblemOfPartition  ProblemKind = "partition"
	ProblemOfTierStore  ProblemKind = "tier_store"
	ProblemOfDerivation ProblemKind = "derivation"
	ProblemOfView       ProblemKind = "view"
	ProblemOfPipeline   ProblemKind = "pipeline"
	ProblemOfTable      ProblemKind = "table"
	ProblemOfQueue      ProblemKind = "queue"
	ProblemOfLink       ProblemKind = "link"
	ProblemOfSink       ProblemKind = "sink"
	ProblemOfSource     ProblemKind = "source"
)

// ProblemCondition is the effect of a problem on its resource.
type ProblemCondition string

// The conditions of a resource with a problem.
const (
	ConditionFailing    ProblemCondition = "failing"    // it recovers when the cause is gone
	ConditionPaused     ProblemCondition = "paused"     // a derivation has paused itself
	ConditionHalted     ProblemCondition = "halted"     // the cluster has paused a connector
	ConditionStopped    ProblemCondition = "stopped"    // a view stops its readers at a record
	ConditionDiscarding ProblemCondition = "discarding" // records were lost
	ConditionWarning    ProblemCondition = "warning"    // it still works
	ConditionUnknown    ProblemCondition = "unknown"    // the broker could not check some resources
)

// ProblemAction is a request that can end a problem.
type ProblemAction string

// The actions of problems.
const (
	ActionResume      ProblemAction = "resume"
	ActionSkip        ProblemAction = "skip"        // give up the record
	ActionDeadLetter  ProblemAction = "dead_letter" // skip the record, and keep it in a topic
	ActionAcknowledge ProblemAction = "acknowledge" // accept a loss
	ActionTakeOver    ProblemAction = "take_over"   // store a connector again as the caller, and resume it
	ActionMaintenance ProblemAction = "maintenance" // put a broker into maintenance mode
)
