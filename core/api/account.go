package api

import "time"

// Account gives each input record of a pipeline, view or derivation exactly one outcome. If a stage splits a record and
// the parts have different outcomes, the record has the first of: failed, rejected, dead-lettered, stored, absorbed.
//
// The account of a derivation is stored with its position and covers all versions since its creation or last replay.
// That of a write pipeline or a view covers the current version since each broker loaded it.
type Account struct {
	Records      int64         `json:"records"`       // The sum of the seven outcomes.
	Stored       RecordOutcome `json:"stored"`        // Written to a topic, or returned to the reader of a view.
	Filtered     RecordOutcome `json:"filtered"`      // Dropped on purpose.
	Absorbed     RecordOutcome `json:"absorbed"`      // Changed a stage's state and produced no output.
	Rejected     RecordOutcome `json:"rejected"`      // Rejected by a module.
	Failed       RecordOutcome `json:"failed"`        // A module failed, or its output did not fit the destination.
	DeadLettered RecordOutcome `json:"dead_lettered"` // Written to a dead-letter topic.
	Missed       RecordOutcome `json:"missed"`        // Offsets that retention deleted before the derivation read them.

	// The rejected, failed and missed records that no producer was told of, and lost outputs of timers. Not a further
	// outcome.
	Discarded RecordOutcome `json:"discarded"`
	// Present for 24 hours after a record was discarded, until an acknowledgement or a resume.
	Problem string `json:"problem,omitempty"`
	// When the first record of the problem was discarded. Absent after a restart or a change of leader.
	ProblemSince time.Time `json:"problem_since,omitzero"`
	// The counts are too low, because a broker or a partition did not report its part.
	Partial bool `json:"partial,omitempty"`
	// Present if a stage is the plugin join. The counts begin anew with the state of that stage.
	Join *JoinCounts `json:"join,omitempty"`
	// The records that the plugin aggregate found late. Not a further outcome. It begins anew with the state
	// of that stage.
	Late int64 `json:"late,omitempty"`
	// Present if a stage has read a table. The counts begin anew with each version.
	Lookups *LookupCounts `json:"lookups,omitempty"`
}

// LookupCounts counts the lookups of stages in their tables. A record that is processed again can count twice.
type LookupCounts struct {
	Stages []StageLookups `json:"stages"`
	// Present while a stage that expects rows has missed at least 10 and found none.
	Problem string `json:"problem,omitempty"`
}

// StageLookups counts the lookups of one stage.
type StageLookups struct {
	Stage  int    `json:"stage"`  // The index of the stage.
	Module string `json:"module"` // For example "lookup@1".
	Found  int64  `json:"found"`
	Missed int64  `json:"missed"` // For the plugin lookup, this includes the records that lack the key.
	// The stage is the plugin lookup, and keeps the records that have a row.
	ExpectsRows bool `json:"expects_rows,omitempty"`
}

// RecordOutcome counts the records with one outcome. The other fields describe the last such record; they are empty for
// stored, filtered and absorbed records.
type RecordOutcome struct {
	Records    int64     `json:"records"`
	LastAt     time.Time `json:"last_at,omitzero"`
	LastStage  string    `json:"last_stage,omitempty"`  // For example "stage 1 (validate@2)".
	LastReason string    `json:"last_reason,omitempty"` // At most 256 bytes. It needs read on the source topic.
}
