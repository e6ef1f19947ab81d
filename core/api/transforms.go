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
	OnErrorDeadLetter OnError = "dead_letter" // send it to the dead-letter topic with headers that say why
	OnErrorPause      OnError = "pause"       // stop before the record, also if the module rejects it (views and derivations)
)

// StageLimits bound one stage. Zero means the broker's default.
type StageLimits struct {
	MemoryBytes int64 `json:"memory_bytes,omitempty"` // Linear memory of one instance.
	// The fuel limit per record, in units of about an instruction; 1,000,000,000 when absent. A record above 32 KiB
	// gets proportionally more.
	FuelPerRecord int64 `json:"fuel_per_record,omitempty"`
	// The combined fuel limit for the records of a batch on which the module does not finish. Once it is spent, each
	// record gets a hundredth of fuel_per_record, except in derivations. Default: four times fuel_per_record, and at
	// least 4,000,000,000.
	FuelPerBatch int64 `json:"fuel_per_batch,omitempty"`
}

// Stage is one step of a pipeline: a module with its configuration.
type Stage struct {
	Module  string `json:"module"`                                  // A name or, in a request, name@version.
	Version int    `json:"version,omitempty" schema:"format=int32"` // The newest when absent.
	// Any JSON; passed to the module's init.
	Config json.RawMessage `json:"config,omitempty" schema:"nullable"`
	// Default: dead_letter with a dead_letter_topic; otherwise reject in a write pipeline, and pause elsewhere.
	OnError OnError `json:"on_error,omitempty" schema:"constants=OnError empty"`
	// Created if it is missing. Default: dead-letters.derivation.NAME or dead-letters.pipeline.TOPIC.
	DeadLetterTopic string      `json:"dead_letter_topic,omitempty"`
	Limits          StageLimits `json:"limits,omitzero"`
	// Which of clock, log, metrics, principal, random, state and tables the module may import; all when absent.
	Capabilities []string `json:"capabilities,omitzero"`
	// Other topics that the stage may write to: names, or prefixes that end in *. All when absent, none when empty.
	Routes []string `json:"routes,omitzero"`
	// Give the module Avro, Protobuf and JSON Schema values as JSON, and encode its output with the same schema.
	Decode bool `json:"decode,omitempty"`
	// The format of the values that the stage writes: json, subject:NAME, or destination for the subject that the topic
	// or the derivation's output requires. It implies decode, but values without a schema reach the module as they are.
	// The prefix prune: drops the fields that the format cannot hold.
	Encode string `json:"encode,omitempty"`
	// The schema with which encode writes. When absent in a request, the subject's latest version.
	SchemaID int `json:"schema_id,omitempty"`
	// Compacted topics that the module may read by key. When absent, the topic that the table member of config names.
	Tables []string `json:"tables,omitempty"`
	// Identifies a stage of a derivation across versions, so that it keeps its state. Assigned to a stateful stage that
	// has none. Refused in write pipelines and views.
	ID string `json:"id,omitempty"`
	// In a derivation, fail the records whose key the module changes. Later stages then need no repartitioning.
	KeepsKeys bool `json:"keeps_keys,omitempty"`
}

// MaxStages is the most stages that a pipeline, a view, a derivation or a fetch may have.
const MaxStages = 16

// StageFailures counts the records on which a stage fails: its module traps, violates the ABI or routes the record to a
// missing topic. The stage's on_error policy then applies.
type StageFailures struct {
	Stage  int    `json:"stage" schema:"min=0"` // Zero-based.
	Module string `json:"module"`               // name@version
	// Counted since this broker loaded this pipeline version. For a derivation, the count covers all brokers that run
	// it.
	Records int64 `json:"records" schema:"min=1"`
	// The module has failed on at least the last 16 records. The stage admits few concurrent requests, and the others
	// get OVERLOADED.
	BreakerOpen bool      `json:"breaker_open"`
	LastAt      time.Time `json:"last_at"`
	LastError   string    `json:"last_error"`
	// When the unbroken series of failures began, if the breaker of this broker is open.
	BreakerOpenSince time.Time `json:"breaker_open_since,omitzero"`
}

// StageStats are a stage's statistics since this broker loaded this pipeline version. For a derivation, they cover all
// brokers that run it. The metrics wasmill_module_records_total and wasmill_module_fuel_total give totals per module
// version.
type StageStats struct {
	Stage        int    `json:"stage" schema:"min=0"` // Zero-based.
	Module       string `json:"module"`               // name@version
	Records      int64  `json:"records"`              // Records that the stage received.
	Kept         int64  `json:"kept"`
	Emitted      int64  `json:"emitted"`       // New records in the same topic.
	Routed       int64  `json:"routed"`        // Records sent to other topics, dead letters included.
	DeadLettered int64  `json:"dead_lettered"` // Records sent to the stage's dead-letter topic.
	Dropped      int64  `json:"dropped"`
	Rejected     int64  `json:"rejected"`
	// Records that the module failed on. They are also counted under their on_error result.
	Failed    int64 `json:"failed"`
	Fuel      int64 `json:"fuel"`       // Fuel used by the module, in units of about an instruction.
	ElapsedNS int64 `json:"elapsed_ns"` // Time in the module.
	// Instances that were replaced because a call failed. The records of such a call are repeated on a new instance, and may pass.
	Replaced int64 `json:"replaced,omitempty"`
}

// Counts are all numbers of the stage that add up.
func (s *StageStats) Counts() []*int64 {
	return []*int64{
		&s.Records, &s.Kept, &s.Emitted, &s.Routed, &s.DeadLettered, &s.Dropped, &s.Rejected, &s.Failed, &s.Fuel, &s.ElapsedNS,
		&s.Replaced,
	}
}

// PipelineSpec is the body of PUT /v1/topics/{topic}/pipeline.
type PipelineSpec struct {
	Stages    []Stage        `json:"stages" schema:"nullable"` // The stages in order. May be empty if there is a candidate.
	Candidate *CandidateSpec `json:"candidate,omitempty"`      // Stages to try.
	// Also apply the pipeline to routed, derived and dead-lettered records. If absent, the current setting stays; it is
	// true for a new pipeline.
	AllWrites *bool `json:"all_writes,omitempty"`
}

// CandidateSpec has trial stages that may replace the active stages. As a canary, they process a percentage of the
// records or selected partitions instead of the active stages. With neither set, they run as a shadow on copies, change
// nothing, and their results are compared.
type CandidateSpec struct {
	Stages []Stage `json:"stages" schema:"nullable"` // The stages in order.
	// The percentage of records, selected by key. All records with the same key use the same version.
	Percent    int     `json:"percent,omitempty" schema:"min=0 max=100"`
	Partitions []int32 `json:"partitions,omitempty" schema:"nullable"`
}

// Candidate is a candidate with its statistics since this broker loaded it.
type Candidate struct {
	CandidateSpec
	Failures   []StageFailures `json:"failures,omitempty"` // Absent when no stage has failed.
	Stats      []StageStats    `json:"stats,omitempty"`
	Comparison *Comparison     `json:"comparison,omitempty"` // Present if it runs as a shadow.
}

// Comparison counts the records for which the active stages and the candidate had equal or different results.
type Comparison struct {
	Compared  int64 `json:"compared"`
	Differing int64 `json:"differing"` // A subset of the compared records.
	Skipped   int64 `json:"skipped"`   // Records not compared because the candidate was busy or not loaded.
	// Why the candidate cannot be loaded, or did not finish the latest records.
	Problem string       `json:"problem,omitempty"`
	Samples []Difference `json:"samples,omitempty"` // The most recent records with different results.
}

// Difference is a record for which the candidate had a different result.
type Difference struct {
	Partition int32     `json:"partition"`
	Timestamp time.Time `json:"timestamp"`
	// A prefix, in which bytes that are not text are replaced. Absent if the record has no key.
	Key *string `json:"key,omitempty"`
	// The verdict of the active stages: kept, changed, dropped, rejected, routed.
	Active    string `json:"active"`
	Candidate string `json:"candidate"`         // The verdict of the candidate.
	Message   string `json:"message,omitempty"` // Why the candidate rejected the record, or failed on it.
	// verdict, or the output fields that differ: key, value, headers, timestamp, topic.
	Differs []string `json:"differs"`
}

// Pipeline is a topic's write pipeline.
type Pipeline struct {
	Topic     string     `json:"topic"`
	Version   uint64     `json:"version"`                  // Counts every change of this topic's pipeline.
	Stages    []Stage    `json:"stages" schema:"nullable"` // The stages in order.
	UpdatedAt time.Time  `json:"updated_at"`
	Candidate *Candidate `json:"candidate,omitempty"`
	// Why the pipeline cannot be loaded. It refuses all records until it loads.
	Error    string          `json:"error,omitempty"`
	Failures []StageFailures `json:"failures,omitempty"` // Absent when no stage has failed.
	// One for each stage; absent when this broker has not loaded the pipeline.
	Stats []StageStats `json:"stats,omitempty"`
	// The pipeline also applies to routed, derived and dead-lettered records. Absent when they bypass it.
	AllWrites bool `json:"all_writes,omitempty"`
	// Records from other topics that bypassed this version since the brokers loaded it.
	Bypassed int64 `json:"bypassed,omitempty"`
	// Ways in which records bypass this pipeline or the pipelines of its destinations. In the response to a PUT or a
	// promotion, the findings of the set-up check come first.
	Warnings []string `json:"warnings,omitempty"`
	Account  *Account `json:"account,omitempty"`
}

// ViewSpec is the body of PUT /v1/views/{view}.
type ViewSpec struct {
	Topic  string  `json:"topic"`
	Stages []Stage `json:"stages" schema:"nullable"` // The stages in order.
	// What readers get for a record that the stages hide: a tombstone with its key, or nothing. A view that begins to filter a
	// compacted topic needs it. If absent, an existing view keeps its value.
	HiddenRows string `json:"hidden_rows,omitempty" schema:"enum=tombstone|omit"`
}

// The values of ViewSpec.HiddenRows.
const (
	HiddenRowsTombstone = "tombstone" // Readers delete a row that becomes hidden, and learn the keys of all hidden rows.
	HiddenRowsOmit      = "omit"      // Readers keep the last version of the row that the view has shown.
)

// View is a read-only topic name: a topic seen through a read pipeline.
type View struct {
	Name      string    `json:"name"`
	Topic     string    `json:"topic"`
	Version   uint64    `json:"version"`
	Stages    []Stage   `json:"stages" schema:"nullable"` // The stages in order.
	UpdatedAt time.Time `json:"updated_at"`
	// Why the pipeline cannot be loaded. It refuses all records until it loads.
	Error    string          `json:"error,omitempty"`
	Failures []StageFailures `json:"failures,omitempty"` // Absent when no stage has failed.
	// One for each stage; absent when this broker has not loaded the pipeline.
	Stats   []StageStats `json:"stats,omitempty"`
	Account *Account     `json:"account,omitempty"`
	// The record at which a reader was last stopped. Absent once a read passes it, and 24 hours after a read last met it.
	Stop  *ViewStop  `json:"stop,omitempty"`
	Skips []ViewSkip `json:"skips,omitempty"` // The records that it omits instead of stopping.
	// As in ViewSpec. If absent, hidden records are omitted.
	HiddenRows string `json:"hidden_rows,omitempty" schema:"enum=tombstone|omit"`
	// In the response to a PUT: where the stages do not fit the topic's schema or records.
	Warnings []string `json:"warnings,omitempty"`
}

// ViewStop is a record at which on_error=pause stops the readers of a view.
type ViewStop struct {
	Partition int32     `json:"partition" schema:"min=0"`
	Offset    int64     `json:"offset" schema:"min=0"`
	At        time.Time `json:"at"`               // When a read last met it.
	Stage     string    `json:"stage,omitempty"`  // For example "stage 1 (validate@2)".
	Reason    string    `json:"reason,omitempty"` // At most 256 bytes. It needs read on the view's topic.
}

// ViewSkip is the body of POST /v1/views/{view}/skips.
type ViewSkip struct {
	Partition int32 `json:"partition" schema:"min=0"`
	Offset    int64 `json:"offset" schema:"min=0"`
}

// ViewList is the response to GET /v1/views.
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

// IdleTimeoutAuto is the default IdleTimeoutMS: 30 seconds, but on a quiet input only if the broker has set its timestamps.
const IdleTimeoutAuto = -2

// The values of DerivationSpec.Reads.
const (
	ReadsEvents = "events" // Each record counts once, and forever.
	ReadsRows   = "rows"   // A record replaces everything that its key has contributed, and a tombstone removes it.
)

// DerivationSpec is the body of PUT /v1/derivations/{derivation}.
type DerivationSpec struct {
	Topic string `json:"topic" schema:"optional"` // The source topic. With inputs, it is absent or the first of them.
	// 2 to 16 source topics, in place of topic. They cannot be changed.
	Inputs []DerivationInput `json:"inputs,omitempty"`
	Output string            `json:"output" schema:"optional"` // The output topic for records that no action routes elsewhere.
	// earliest (default), latest, an offset, or a time such as 2006-01-02T15:04:05Z. A new partition is always derived
	// from its start.
	StartFrom string  `json:"start_from,omitempty"`
	Stages    []Stage `json:"stages" schema:"nullable"` // The stages in order.
	// How long the source may be quiet before stream time advances without records. -1 disables it. -2 is 30000, but
	// applies to a whole input only if the broker has set its timestamps. If absent or 0, an existing derivation keeps its
	// value and a new one gets -2.
	IdleTimeoutMS int64 `json:"idle_timeout_ms,omitempty" schema:"min=-2 max=31536000000"`
	// Whether a record is an event, or the new version of the row with its key. If absent, the broker chooses rows where
	// events would give wrong results. Only a rebuild changes it.
	Reads string `json:"reads,omitempty" schema:"enum=rows|events"`
}

// DerivationChange is the body of PATCH /v1/derivations/{derivation}. Omitted fields are unchanged.
type DerivationChange struct {
	Paused    *bool  `json:"paused,omitempty" schema:"nullable"`
	StartFrom string `json:"start_from,omitempty"` // The position to restart from, as in DerivationSpec.
	// Also restart at records that were stored before a deployment moved a mask upstream.
	AllowMixed bool `json:"allow_mixed,omitempty"`
	// Also restart if that deletes state which the source's records may not rebuild.
	AllowDataLoss bool `json:"allow_data_loss,omitempty"`
	// Also restart if a stateful derivation, sink or queue would get the output a second time.
	AllowDuplicates bool        `json:"allow_duplicates,omitempty"`
	Skip            *RecordSkip `json:"skip,omitempty"`
}

// RecordPosition names a record of a derivation's source topic.
type RecordPosition struct {
	Topic     string `json:"topic,omitempty"` // Present if the derivation has several inputs.
	Partition int32  `json:"partition" schema:"min=0"`
	Offset    int64  `json:"offset" schema:"min=0"`
}

// RecordSkip resumes a derivation, and applies on_error=drop or on_error=dead_letter to its paused_record in place of
// on_error=pause. Any other record is refused. If no stage fails on the record any more, it is derived as usual. It
// excludes the other fields of the change.
type RecordSkip struct {
	Topic     string `json:"topic,omitempty"` // As in paused_record.
	Partition int32  `json:"partition" schema:"min=0"`
	Offset    int64  `json:"offset" schema:"min=0"`
	// Without it, the record is discarded. It needs write on this topic, and read on the source and the stages' tables.
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`
}

// Derivation continuously runs a topic's records through a pipeline into other topics.
type Derivation struct {
	ID        uint64            `json:"id"` // Never reused, unlike the name.
	Name      string            `json:"name"`
	Topic     string            `json:"topic"`            // The source, or the first of the inputs.
	Inputs    []DerivationInput `json:"inputs,omitempty"` // Present if there are several sources.
	Output    string            `json:"output"`
	StartFrom string            `json:"start_from"`
	Version   uint64            `json:"version"`
	// Nothing is derived until it is resumed. Absent when it runs.
	Paused    bool                 `json:"paused,omitempty"`
	Stages    []Stage              `json:"stages" schema:"nullable"` // The stages in order.
	UpdatedAt time.Time            `json:"updated_at"`
	Progress  []DerivationProgress `json:"progress" schema:"nullable"`
	Failures  []StageFailures      `json:"failures,omitempty"` // Absent when no stage has failed.
	// One for each stage; absent when no broker has loaded the pipeline.
	Stats []StageStats `json:"stats,omitempty"`
	// Write pipelines that the derivation's records bypass, and groups that may span partitions. In the response to a
	// PUT, the findings of the set-up check come first.
	Warnings []string `json:"warnings,omitempty"`
	Account  *Account `json:"account,omitempty"`
	// Why the derivation has paused itself. Absent if it runs, or a user paused it. updated_at is then the time of the
	// pause.
	PauseReason string `json:"pause_reason,omitempty"`
	// The record of the source at which it has paused itself, if that can be skipped.
	PausedRecord *RecordPosition `json:"paused_record,omitempty"`
	// The record of the source that it last discarded, while its account has a problem. Absent after a restart or a
	// change of leader.
	DiscardedRecord *RecordPosition `json:"discarded_record,omitempty"`
	// When the oldest error in progress began, if that is known.
	FailingSince time.Time `json:"failing_since,omitzero"`
	// As in DerivationSpec. Absent in a derivation that predates the setting.
	IdleTimeoutMS int64 `json:"idle_timeout_ms,omitempty"`
	// As in DerivationSpec.
	Reads string `json:"reads,omitempty" schema:"enum=rows|events"`
	// It reads events, although its definition does not say so.
	ReadsByDefault bool `json:"reads_by_default,omitempty"`
	// It reads a table as events by default, so changed and deleted rows leave wrong results. A rebuild corrects that.
	MisreadsRows bool     `json:"misreads_rows,omitempty"`
	Rebuild      *Rebuild `json:"rebuild,omitempty"` // Present while it is being rebuilt.
	// Present if records pass through an internal topic that brings their groups together.
	Repartition *Repartition `json:"repartition,omitempty"`
	// A group can be in several source partitions, each with its own state. A replay repartitions the derivation.
	SplitGroups bool `json:"split_groups,omitempty"`
}

// Repartition describes the automatic repartitioning of a derivation.
type Repartition struct {
	// The first stage after the repartitioning; the number of stages if there is none.
	Stage int `json:"stage"`
	// key, partition, inputs (the key of each), value or a field. Absent if all records go to one partition.
	By         string `json:"by,omitempty"`
	Partitions int32  `json:"partitions"` // Partitions of the state.
	// Offsets of the internal topic that are not processed yet. The progress includes them.
	Pending int64 `json:"pending"`
}

// DerivationProgress is a derivation's progress in one source partition.
type DerivationProgress struct {
	Topic      string `json:"topic,omitempty"` // Present if the derivation has several inputs.
	Partition  int32  `json:"partition"`       // -1 for an error of the whole derivation.
	NextOffset int64  `json:"next_offset"`     // The next offset of the source.
	Lag        int64  `json:"lag"`             // Records behind the source's high watermark.
	Error      string `json:"error,omitempty"`
	// The lowest stream time of the stateful stages, in Unix milliseconds. Absent if there is none yet.
	StreamTimeMS int64 `json:"stream_time_ms,omitempty"`
	// What keeps stream time from reaching the next timer, and so a window from closing.
	WaitingFor string `json:"waiting_for,omitempty"`
}

// DerivationList is the response to GET /v1/derivations.
type DerivationList struct {
	Derivations []Derivation `json:"derivations"`
}
