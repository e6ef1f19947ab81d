package api

import (
	"encoding/json"
	"time"
)

// Deployment describes the most recent deployment of a cluster. Only one is active at a time.
type Deployment struct {
	ID     uint64 `json:"id"` // 0 if there has been none
	Active bool   `json:"active"`
	// Supported is false until all brokers are upgraded and the upgrade is finalized.
	Supported bool `json:"supported"`
	// LeaseMS is how long a deployment stays active without a renewal.
	LeaseMS   int64     `json:"lease_ms"`
	Principal string    `json:"principal,omitempty"` // of an active deployment
	StartedAt time.Time `json:"started_at,omitzero"`
}

// DeploymentStart is the body of POST /v1/deployments.
type DeploymentStart struct {
	// After refuses the request unless this is the id of the most recent deployment. nil accepts any.
	After *uint64 `json:"after,omitempty"`
}

// DeploymentSwitch is the body of POST /v1/deployments/{deployment}/switch.
type DeploymentSwitch struct {
	// Changes are checked in order, and take effect together.
	Changes []DeploymentChange `json:"changes"`
	// AllowMixed names the steps that are switched even if records then pass parts of both flows.
	AllowMixed []string `json:"allow_mixed,omitempty"`
	// DrainTimeoutMS is how long a step may make no progress before the switch is refused. The default is 20,000.
	DrainTimeoutMS int64 `json:"drain_timeout_ms,omitempty"`
	// HoldTimeoutMS is how long producers may wait for steps and transactions in one attempt. The default is 4,000.
	HoldTimeoutMS int64 `json:"hold_timeout_ms,omitempty"`
}

// DeploymentChange is one change of a switch. It has Delete, or the definition of its kind, or Paused, or the last two.
type DeploymentChange struct {
	Kind string `json:"kind"` // topic, pipeline, view, derivation, sink or source
	Name string `json:"name"` // of a pipeline, its topic
	// Version is the version that the resource must have, 0 for none yet. nil accepts any. Topics have no version.
	Version *uint64 `json:"version,omitempty"`
	Delete  bool    `json:"delete,omitempty"` // not for topics
	Paused  *bool   `json:"paused,omitempty"` // of a derivation, sink or source

	Topic      *TopicChange     `json:"topic,omitempty"`
	Pipeline   *PipelineSpec    `json:"pipeline,omitempty"`
	View       *ViewSpec        `json:"view,omitempty"`
	Derivation *DerivationSpec  `json:"derivation,omitempty"`
	Connector  *json.RawMessage `json:"connector,omitempty"` // a SinkSpec or SourceSpec
}

// DeploymentResult is the response to a DeploymentSwitch.
type DeploymentResult struct {
	Warnings []DeploymentWarning `json:"warnings"`
}

// DeploymentWarning is a warning about the change with an index.
type DeploymentWarning struct {
	Change int    `json:"change"`
	Text   string `json:"text"`
}
