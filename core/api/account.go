package api

import "time"

// Account gives each input record of a pipeline, view or derivation exactly one outcome. If a stage splits a record and
// the parts have different outcomes, the record has the first of: failed, rejected, dead-lettered, stored, absorbed.
//
// The account of a derivation is stored with its position and covers all versions since its creation or last replay.
// That of a write pipeline or a view covers the current version since each broker loaded it.
type Account struct {
	Records      int64         `json:"records"`       // the sum of the seven outcomes
	Stored       RecordOutcome `json:"stored"`        // written to a topic, or returned to the reader of a view
	Filtered     RecordOutcome `json:"filtered"`      // dropped on purpose
	Absorbed     RecordOutcome `json:"absorbed"`      // changed a stage's state and produced no output
	Rejected     RecordOutcome `json:"rejected"`      // rejected by a module
	Failed       RecordOutcome `json:"failed"`        // a module failed, or its output did not fit the destination
	DeadLettered RecordOutcome `json:"dead_lettered"` // written to a dead-letter topic
	Missed       RecordOutcome `json:"missed"`        // offsets that retention deleted before the derivation read them

	// Discarded counts the rejected, failed and missed records that no producer was told of, and the outputs of timers
	// that were lost in the same way. It is not a further outcome.
	Discarded RecordOutcome `json:"discarded"`
	// Problem describes the discarded records. It is set for 24 hours after the last one, unless they were
	// acknowledged, or the derivation was resumed.
	Problem string `json:"problem,omitempty"`
	// ProblemSince is when the first record of the problem was discarded. It is unknown after a restart or a change of leader.
	ProblemSince time.Time `json:"problem_since,omitzero"`
	// Partial means that the counts are too low, because a broker or a partition did not report its part.
	Partial bool `json:"partial,omitempty"`
}

// RecordOutcome counts the records with one outcome. The other fields describe the last such record; they are empty for
// stored, filtered and absorbed records.
type RecordOutcome struct {
	Records    int64     `json:"records"`
	LastAt     time.Time `json:"last_at,omitzero"`
	LastStage  string    `json:"last_stage,omitempty"` // for example "stage 1 (validate@2)"
	LastReason string    `json:"last_reason,omitempty"`
}
