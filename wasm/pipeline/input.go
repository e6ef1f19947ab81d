package pipeline

import (
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
)

// Input is one batch of records of one partition.
type Input struct {
	Topic      string
	Partition  int32
	Place      abi.Place // the one that the pipeline was compiled for
	BaseOffset int64     // of OffsetDelta 0; -1: not known yet
	Records    []record.Record
	Principal  string // of the producer; empty if there is none
	// Nonce identifies a batch without offsets. Runs get the same random bytes only if it is equal.
	Nonce uint64
	// Leave is asked about every record that is about to leave the pipeline, and may change it. An error is a failure
	// of the stage on the record that it comes from. nil allows everything.
	Leave func(*Leaving) error
	// Rekey is asked about every record that a stage with StageSpec.Rekeys passes on. An error is a failure of the stage on
	// that record. nil allows everything.
	Rekey func(Rekeying) error
	// Waive is asked about an input record at which a stage with on_error=pause would stop. If it returns true, the stage writes
	// the record to the dead-letter topic, or discards it if that is empty. nil waives nothing.
	Waive func(source int) (deadLetterTopic string, waived bool)
	// MayStay says that Leave need not be asked about records that stay in their topic as they were.
	MayStay bool
	// Brief says that the result may be so: nobody needs a verdict for each record. Only with MayStay, or without Leave.
	Brief bool
	// MaySplit makes Run return ErrSplit instead of failing records when several together produce too much.
	MaySplit bool
	// Trial takes what the modules do in place of their logs, metrics and totals; nil: it is no trial.
	Trial *engine.Trial
	// From is the index of the first stage to run, for records that have passed the earlier ones. That stage must exist.
	From int
	// To, unless 0, is the index after the last stage to run. The records that this stage passes on are the result.
	To int
}

// keepsState reports whether a run of the stages [from, to) needs state.
func (p *Pipeline) keepsState(from, to int) bool {
	return len(p.stateNames) > 0 && slices.ContainsFunc(p.stages[from:to], func(s *stage) bool { return s.stateful })
}

// Rekeying is a record that has passed a stage with StageSpec.Rekeys. It is valid during the call.
type Rekeying struct {
	Source   int // index of the input record that it comes from
	Old, New *record.Record
}

// Leaving is a record that is about to leave a pipeline. It is valid during the call.
type Leaving struct {
	*record.Record        // its headers may be replaced, not written to
	Source         int    // index of the input record that it comes from
	Intact         bool   // it is its source, unchanged
	Topic          string // where it is routed to; empty: it stays in its own
	Partition      int32  // of Topic; abi.ByKey: any
	Last           bool   // it comes from the last stage
	DeadLetter     bool   // the broker routes it, as on_error says, and not the module
	Recalled       bool   // it comes from state, and not from a stage: it may be refused, but not changed
}

// canSplit reports whether a run may end with ErrSplit.
func (in *Input) canSplit() bool { return in.MaySplit && len(in.Records) > 1 }
