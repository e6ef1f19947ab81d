package api

import "time"

// RebuildSpec is the body of POST /v1/derivations/{derivation}/rebuild.
type RebuildSpec struct {
	// As in DerivationSpec. If absent, a derivation keeps the reading that it has chosen, or else gets the default.
	Reads  string  `json:"reads,omitempty" schema:"enum=rows|events"`
	Stages []Stage `json:"stages,omitempty"` // Of the new version. If absent, the derivation keeps its stages.
	// Also rebuild if a source no longer has all records that the results stem from.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Also rebuild if a stateful derivation on events would count the changed rows a second time.
	AllowDuplicates bool `json:"allow_duplicates,omitempty"`
	// Also rebuild from records that were stored before a deployment moved a mask upstream, or into a topic with other writers.
	// The rows that only the old version has written then stay in that topic. No further derivation is rebuilt for its events.
	AllowMixed bool `json:"allow_mixed,omitempty"`
}

// Rebuild describes a rebuild that is in progress. The rest of its derivation describes the old version.
type Rebuild struct {
	ID      uint64 `json:"id"`      // The id that the derivation will have.
	Version uint64 `json:"version"` // The version that it will have at least.
	// waiting: for a rebuild upstream. building: the new version reads the sources. From stopping on, the old version rests.
	// writing: the outputs get the difference, and the rebuild can no longer be canceled.
	Phase     string    `json:"phase" schema:"enum=waiting|building|stopping|draining|comparing|writing"`
	StartedAt time.Time `json:"started_at"`
	Processed int64     `json:"processed"` // The sum of the new version's offsets in the sources.
	Lag       int64     `json:"lag"`       // The source records that it has yet to process.
	// The old version rests in every phase, because a deployment has changed the steps around it.
	Frozen bool   `json:"frozen,omitempty"`
	Cause  uint64 `json:"cause,omitempty"` // The id of the rebuild, upstream or downstream, that has started this one.
	// The new version has paused itself. A resume, a skip or other stages continue the rebuild.
	Paused       bool            `json:"paused,omitempty"`
	PausedRecord *RecordPosition `json:"paused_record,omitempty"` // The record at which it has paused, if that can be skipped.
	Error        string          `json:"error,omitempty"`         // Why it has paused, or is being retried.
}
