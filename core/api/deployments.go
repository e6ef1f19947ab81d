package api

import (
	"encoding/json"
	"time"
)

// Deployment describes the most recent deployment of a cluster. Only one is active at a time.
type Deployment struct {
	ID        uint64    `json:"id"`                  // 0 if there has been none.
	Active    bool      `json:"active"`              // Whether it has the lease.
	Supported bool      `json:"supported"`           // True since release 0.5.0, once that upgrade is finalized.
	LeaseMS   int64     `json:"lease_ms"`            // How long a deployment stays active without a renewal.
	Principal string    `json:"principal,omitempty"` // Of an active deployment.
	StartedAt time.Time `json:"started_at,omitzero"` // Of an active deployment.
}

// DeploymentStart is the body of POST /v1/deployments.
type DeploymentStart struct {
	// Refuse the request unless this is the id of the most recent deployment.
	After *uint64 `json:"after,omitempty"`
}

// DeploymentSwitch is the body of POST /v1/deployments/{deployment}/switch.
type DeploymentSwitch struct {
	Changes []DeploymentChange `json:"changes" schema:"nullable"` // They are checked in order, and take effect together.
	// The names of steps that are switched even if records then pass parts of both flows.
	AllowMixed []string `json:"allow_mixed,omitempty"`
	// Also rebuild a derivation whose source no longer has all records that its results stem from.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Rebuild each derivation whose stages change, instead of applying them only to later records.
	Rebuild bool `json:"rebuild,omitempty"`
	// How long a step may make no progress before the switch is refused. Default: 20000.
	DrainTimeoutMS int64 `json:"drain_timeout_ms,omitempty"`
	// How long producers may wait for steps and transactions in one attempt. Default: 4000.
	HoldTimeoutMS int64 `json:"hold_timeout_ms,omitempty"`
}

// DeploymentChange is one change of a switch. It has delete, or the definition of its kind, or paused, or the last two.
type DeploymentChange struct {
	Kind string `json:"kind"` // topic, pipeline, view, derivation, sink or source.
	Name string `json:"name"` // Of a pipeline, its topic.
	// The version that the resource must have, 0 for none yet. Any when absent. Not for topics.
	Version *uint64 `json:"version,omitempty"`
	Delete  bool    `json:"delete,omitempty"` // Not for topics.
	Paused  *bool   `json:"paused,omitempty"` // Of a derivation, sink or source.

	Topic      *TopicChange     `json:"topic,omitempty"`
	Pipeline   *PipelineSpec    `json:"pipeline,omitempty"`
	View       *ViewSpec        `json:"view,omitempty"`
	Derivation *DerivationSpec  `json:"derivation,omitempty"`
	Connector  *json.RawMessage `json:"connector,omitempty"` // A SinkSpec or SourceSpec.
}

// DeploymentResult is the response to a DeploymentSwitch.
type DeploymentResult struct {
	Warnings []DeploymentWarning `json:"warnings" schema:"nullable"`
	// The changes of derivations that take effect when their rebuilds have finished.
	Rebuilds []DeploymentRebuild `json:"rebuilds,omitempty"`
}

// DeploymentRebuild is a rebuild that the change with an index has started or joined.
type DeploymentRebuild struct {
	Change int    `json:"change"` // The index of the change.
	ID     uint64 `json:"id"`     // As in Rebuild.
}

// DeploymentWarning is a warning about the change with an index.
type DeploymentWarning struct {
	Change int    `json:"change"` // The index of the change.
	Text   string `json:"text"`
}
