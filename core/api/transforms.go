package api

import (
	"encoding/json"
	"time"
)

// OnError is what becomes of a record that a stage fails on.
// It is an alias so that programs can assign any string to it.
type OnError = string

// The policies of a stage.
const (
	OnErrorReject     OnError = "reject"      // the producer learns which record and why (write pipelines only)
	OnErrorSkip       OnError = "skip"        // pass the record on unchanged
	OnErrorDrop       OnError = "drop"        // leave the record out
	OnErrorDeadLetter OnError = "dead_letter" // send it to DeadLetterTopic with headers that say why
	OnErrorPause      OnError = "pause"       // stop before the record, also if the module rejects it (derivations only)
)

// StageLimits bound one stage. Zero means the broker's default.
type StageLimits struct {
	MemoryBytes   int64 `json:"memory_bytes,omitempty"`    // linear memory of one instance
	FuelPerRecord int64 `json:"fuel_per_record,omitempty"` // about the instructions that a record may take
	FuelPerBatch  int64 `json:"fuel_per_batch,omitempty"`  // and those of all records of a batch on which it does not come to an end
}

// Stage is one step of a pipeline: a module with its configuration.
type Stage struct {
	Module          string          `json:"module"`            // a name, or name@version in a request
	Version         int             `json:"version,omitempty"` // 0 in a request: the newest
	Config          json.RawMessage `json:"config,omitempty"`
	OnError         OnError         `json:"on_error,omitempty"`
	DeadLetterTopic string          `json:"dead_letter_topic,omitempty"`
	Limits          StageLimits     `json:"limits,omitzero"`
	Capabilities    []string        `json:"capabilities,omitzero"` // that the module is granted; nil for all
	// Routes are the other topics that the stage may write to: names, or prefixes that end in "*". nil allows all.
	Routes []string `json:"routes,omitzero"`
	// Decode gives the module Avro, Protobuf and JSON Schema values as JSON, and encodes its output with their schemas.
	Decode bool `json:"decode,omitempty"`
	// Encode changes the format of the values that the stage writes: "json" for plain JSON, "subject:NAME" for a schema
	// of that subject, or "destination" for the subject that the topic or the derivation's output requires. It implies
	// Decode, but values without a schema reach the module as they are.
	// The prefix "prune:" drops the fields that the format cannot hold.
	Encode string `json:"encode,omitempty"`
	// SchemaID is the schema with which Encode writes. 0 in a request stands for the subject's latest version.
	SchemaID int `json:"schema_id,omitempty"`
	// Tables are the compacted topics that the module may read by key. The default is the topic that the "table" member
	// of Config names.
	Tables []string `json:"tables,omitempty"`
	// ID identifies a stage of a derivation across versions, so that it keeps its state. The broker assigns one to a
	// stateful stage that has none.
	ID string `json:"id,omitempty"`
	// KeepsKeys fails the records whose key the module changes. Later stages of the derivation then need no repartitioning.
	KeepsKeys bool `json:"keeps_keys,omitempty"`
}

// MaxStages is the most stages that a pipeline, a view, a derivation or a fetch may have.
const MaxStages = 16

// StageFailures say that a stage fails on records: its module traps or breaks the rules, or sends them to a topic that
// is not there. They get the stage's on_error.
type StageFailures struct {
	Stage       int       `json:"stage"`   // from 0
	Module      string    `json:"module"`  // name@version
	Records     int64     `json:"records"` // since the asked broker loaded this version of the pipeline
	BreakerOpen bool      `json:"breaker_open"`
	LastAt      time.Time `json:"last_at"`
	LastError   string    `json:"last_error"`
	// BreakerOpenSince is when the unbroken series of failures began, if the breaker of the asked broker is open.
	BreakerOpenSince time.Time `json:"breaker_open_since,omitzero"`
}

// StageStats are what a stage did since the asked broker loaded this version of the pipeline; those of a derivation are
// of all brokers that run it.
type StageStats struct {
	Stage        int    `json:"stage"`   // from 0
	Module       string `json:"module"`  // name@version
	Records      int64  `json:"records"` // that it got
	Kept         int64  `json:"kept"`
	Emitted      int64  `json:"emitted"`       // new ones, in the same topic
	Routed       int64  `json:"routed"`        // sent to other topics, dead letters included
	DeadLettered int64  `json:"dead_lettered"` // sent to the dead-letter topic
	Dropped      int64  `json:"dropped"`
	Rejected     int64  `json:"rejected"`
	Failed       int64  `json:"failed"` // that the module failed on; what on_error made of them is counted too
	Fuel         int64  `json:"fuel"`
	ElapsedNS    int64  `json:"elapsed_ns"` // in the module
}

// Counts are all numbers of the stage that add up.
func (s *StageStats) Counts() []*int64 {
	return []*int64{
		&s.Records, &s.Kept, &s.Emitted, &s.Routed, &s.DeadLettered, &s.Dropped, &s.Rejected, &s.Failed, &s.Fuel, &s.ElapsedNS,
	}
}

// PipelineSpec is the body of PUT /v1/topics/{topic}/pipeline.
type PipelineSpec struct {
	Stages    []Stage        `json:"stages"`              // may be none beside a candidate
	Candidate *CandidateSpec `json:"candidate,omitempty"` // what is tried; none: nothing
	// AllWrites applies the pipeline also to routed, derived and dead-lettered records. nil keeps the current setting,
	// which is false for a new pipeline.
	AllWrites *bool `json:"all_writes,omitempty"`
}

// CandidateSpec are stages that may take the place of a pipeline's. They get a share of the records instead of those: some
// percent of them, by key, or all of some partitions. With neither they run beside them on copies, and are compared.
type CandidateSpec struct {
	Stages     []Stage `json:"stages"`
	Percent    int     `json:"percent,omitempty"`
	Partitions []int32 `json:"partitions,omitempty"`
}

// Candidate is a candidate with what it did since the asked broker loaded it.
type Candidate struct {
	CandidateSpec
	Failures   []StageFailures `json:"failures,omitempty"`
	Stats      []StageStats    `json:"stats,omitempty"`
	Comparison *Comparison     `json:"comparison,omitempty"` // if it takes no records
}

// Comparison counts the records of which the stages in force and a candidate made the same, and others.
type Comparison struct {
	Compared  int64        `json:"compared"`
	Differing int64        `json:"differing"`         // of those that were compared
	Skipped   int64        `json:"skipped"`           // not compared: the candidate had others to do, or is not there
	Problem   string       `json:"problem,omitempty"` // why the candidate cannot be loaded, or did not finish the last ones
	Samples   []Difference `json:"samples,omitempty"` // the last that differ, oldest first
}

// Difference is a record of which a candidate makes something else. Active and Candidate are verdicts.
type Difference struct {
	Partition int32     `json:"partition"`
	Timestamp time.Time `json:"timestamp"`
	Key       *string   `json:"key,omitempty"` // its beginning; bytes that are no text are replaced
	Active    string    `json:"active"`
	Candidate string    `json:"candidate"`
	Message   string    `json:"message,omitempty"` // why the candidate rejected the record, or failed on it
	Differs   []string  `json:"differs"`           // verdict, or key, value, headers, timestamp, topic of what is written
}

// Pipeline is a topic's write pipeline. Version counts each change of this topic's pipeline.
type Pipeline struct {
	Topic     string          `json:"topic"`
	Version   uint64          `json:"version"`
	Stages    []Stage         `json:"stages"`
	UpdatedAt time.Time       `json:"updated_at"`
	Candidate *Candidate      `json:"candidate,omitempty"`
	Error     string          `json:"error,omitempty"` // why it cannot be loaded, and refuses everything
	Failures  []StageFailures `json:"failures,omitempty"`
	Stats     []StageStats    `json:"stats,omitempty"`
	AllWrites bool            `json:"all_writes,omitempty"`
	// Bypassed counts the records from other topics that were stored without passing this version.
	Bypassed int64 `json:"bypassed,omitempty"`
	// Warnings name the ways in which records bypass this pipeline, or those of its destinations.
	Warnings []string `json:"warnings,omitempty"`
	Account  *Account `json:"account,omitempty"`
}

// ViewSpec is the body of PUT /v1/views/{view}.
type ViewSpec struct {
	Topic  string  `json:"topic"`
	Stages []Stage `json:"stages"`
}

// View is a read-only topic name: a topic seen through a read pipeline.
type View struct {
	Name      string          `json:"name"`
	Topic     string          `json:"topic"`
	Version   uint64          `json:"version"`
	Stages    []Stage         `json:"stages"`
	UpdatedAt time.Time       `json:"updated_at"`
	Error     string          `json:"error,omitempty"` // as a pipeline's
	Failures  []StageFailures `json:"failures,omitempty"`
	Stats     []StageStats    `json:"stats,omitempty"`
	Account   *Account        `json:"account,omitempty"`
	// Warnings describe where the stages do not fit the topic's schema or records.
	Warnings []string `json:"warnings,omitempty"`
}

// ViewList answers GET /v1/views.
type ViewList struct {
	Views []View `json:"views"`
}

// Where a derivation begins, besides offsets and times.
const (
	StartEarliest = "earliest"
	StartLatest   = "latest"
)

// IdleTimeoutOff is the IdleTimeoutMS of a derivation whose stream time advances only with records.
const IdleTimeoutOff = -1

// DerivationSpec is the body of PUT /v1/derivations/{derivation}.
type DerivationSpec struct {
	Topic     string  `json:"topic"`                // source
	Output    string  `json:"output"`               // where records go that no stage routes elsewhere
	StartFrom string  `json:"start_from,omitempty"` // StartEarliest (default), StartLatest, an offset, or a time as in RFC 3339
	Stages    []Stage `json:"stages"`
	// IdleTimeoutMS is how long the source may be quiet before stream time advances without records, or IdleTimeoutOff.
	// With 0, an existing derivation keeps its value, and a new one gets 30 seconds.
	IdleTimeoutMS int64 `json:"idle_timeout_ms,omitempty"`
}

// DerivationChange is the body of PATCH /v1/derivations/{derivation}. What is left out stays.
type DerivationChange struct {
	Paused    *bool  `json:"paused,omitempty"`
	StartFrom string `json:"start_from,omitempty"` // where it begins anew, as in DerivationSpec
	// AllowMixed also restarts it at records that it could expose, because a deployment has moved a mask upstream of them.
	AllowMixed bool `json:"allow_mixed,omitempty"`
	// Skip resumes a derivation past the record at which it has paused itself. It excludes the other fields.
	Skip *RecordSkip `json:"skip,omitempty"`
}

// RecordPosition names a record of a derivation's source topic.
type RecordPosition struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// RecordSkip applies on_error=drop or on_error=dead_letter to one record, in place of on_error=pause. The record must be
// the derivation's PausedRecord. If no stage fails on it any more, it is derived as usual.
type RecordSkip struct {
	Partition       int32  `json:"partition"`
	Offset          int64  `json:"offset"`
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"` // empty: the record is discarded
}

// Derivation continuously runs a topic's records through a pipeline into other topics.
type Derivation struct {
	ID        uint64               `json:"id"` // never reused, unlike the name
	Name      string               `json:"name"`
	Topic     string               `json:"topic"`
	Output    string               `json:"output"`
	StartFrom string               `json:"start_from"`
	Version   uint64               `json:"version"`
	Paused    bool                 `json:"paused,omitempty"` // nothing is derived until it is resumed
	Stages    []Stage              `json:"stages"`
	UpdatedAt time.Time            `json:"updated_at"`
	Progress  []DerivationProgress `json:"progress"`
	Failures  []StageFailures      `json:"failures,omitempty"`
	Stats     []StageStats         `json:"stats,omitempty"`
	// Warnings name the write pipelines that the derivation's records bypass, and groups that may span partitions.
	Warnings []string `json:"warnings,omitempty"`
	Account  *Account `json:"account,omitempty"`
	// PauseReason is why the derivation has paused itself. It is empty if the derivation runs, or a user paused it.
	// UpdatedAt is then the time of the pause.
	PauseReason string `json:"pause_reason,omitempty"`
	// PausedRecord is set if the derivation has paused itself at a record that can be skipped.
	PausedRecord *RecordPosition `json:"paused_record,omitempty"`
	// FailingSince is when the oldest error in Progress began, if that is known.
	FailingSince time.Time `json:"failing_since,omitzero"`
	// IdleTimeoutMS is as in DerivationSpec. It is 0 for a derivation that predates the setting.
	IdleTimeoutMS int64 `json:"idle_timeout_ms,omitempty"`
	// Repartition is set if records pass through an internal topic that brings their groups together.
	Repartition *Repartition `json:"repartition,omitempty"`
	// SplitGroups means that a group can be in several source partitions, each with its own state. A replay corrects that.
	SplitGroups bool `json:"split_groups,omitempty"`
}

// Repartition describes the automatic repartitioning of a derivation.
type Repartition struct {
	Stage      int    `json:"stage"`        // the first stage after it; the number of stages if there is none
	By         string `json:"by,omitempty"` // "key", "partition", "value" or a field; empty if all records go to one partition
	Partitions int32  `json:"partitions"`   // of the state
	// Pending counts the offsets of the internal topic that are not processed yet. The derivation's progress includes them.
	Pending int64 `json:"pending"`
}

// DerivationProgress is one source partition's. Partition is -1 for an error of the whole derivation.
type DerivationProgress struct {
	Partition  int32  `json:"partition"`
	NextOffset int64  `json:"next_offset"` // the source offset that comes next
	Lag        int64  `json:"lag"`         // records behind the source's high watermark
	Error      string `json:"error,omitempty"`
	// StreamTimeMS is the lowest stream time of the stateful stages, in ms since 1970; 0 if there is none yet.
	StreamTimeMS int64 `json:"stream_time_ms,omitempty"`
	// WaitingFor says what keeps stream time from reaching the next timer, and so a window from closing.
	WaitingFor string `json:"waiting_for,omitempty"`
}

// DerivationList answers GET /v1/derivations.
type DerivationList struct {
	Derivations []Derivation `json:"derivations"`
}
