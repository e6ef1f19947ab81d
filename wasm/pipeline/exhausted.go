package pipeline

import (
	"fmt"

	"github.com/wasmill/wasmill/wasm/abi"
)

// maxExhausted is how many records in a row a derivation lets a module not come to an end on.
const maxExhausted = 16

// ExhaustedError means that a module of a derivation does not come to an end, record after record. Nobody waits for a
// derivation's records, and each costs all the fuel that it may have: what goes on with them is for people to decide.
type ExhaustedError struct {
	Stage  int
	Module string // name@version
	Offset int64  // of the last record that it did not come to an end on
	Reason string
}

func (e *ExhaustedError) Error() string {
	return fmt.Sprintf("stage %d (%s) did not come to an end on %d records in a row, the last at offset %d: %s",
		e.Stage, e.Module, maxExhausted, e.Offset, e.Reason)
}

// exhausted notes that the module used up its fuel on record i alone. The error, of a derivation, ends the run.
func (r *run) exhausted(i int, reason string) error {
	s := r.current
	if s.exhausted.Add(1) < maxExhausted || r.pipeline.place != abi.PlaceDerivation {
		return nil
	}
	offset := r.in.BaseOffset + int64(r.in.Records[r.source(i)].OffsetDelta)
	return &ExhaustedError{Stage: s.index, Module: s.label, Offset: offset, Reason: reason}
}

// halves runs the two halves of records [a, b), to find those that a module fails on.
func (r *run) halves(a, b int) error {
	middle := a + (b-a)/2
	if err := r.process(a, middle, true); err != nil {
		return err
	}
	return r.process(middle, b, true)
}

// each runs records [a, b) one by one. Where a module ran out of fuel, halves would use all of it up again and again on
// the way to the record that it loops on.
func (r *run) each(a, b int, searching bool) error {
	for i := a; i < b; i++ {
		if err := r.process(i, i+1, searching); err != nil {
			return err
		}
	}
	return nil
}
