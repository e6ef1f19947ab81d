// Package answers records what lookup tables answer while a derivation processes a range of its source, so that a retry
// of the range gets the same answers although the tables have changed.
package answers

import (
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	// fullBytes of answers end a range.
	fullBytes = 2 << 20
	// A run of several records is split at maxRunBytes of answers. A single record may have maxRecordBytes.
	maxRunBytes, maxRecordBytes = 4 << 20, 32 << 20
)

// ErrTooLarge means that the answers for one record exceed the limit.
var ErrTooLarge = fmt.Errorf("one record looks up more than %d bytes of table rows", maxRecordBytes)

// Recorder gives the runs of one range one answer for each key. Not for concurrent use.
type Recorder struct {
	// Earlier are the answers of an earlier attempt. They take precedence over the tables.
	Earlier Set
	// Kept are the answers of the runs whose results count.
	Kept Set
	// New is set if Kept has an answer that Earlier lacks.
	New bool

	all      index      // Kept, followed by the answers of the current run
	earlier  index      // of Earlier, from the first question on
	runIsNew bool       // the current run has an answer that Earlier lacks
	records  func() int // of the current run
	question question   // memory for the one at hand
}

// Hook returns the hook for the runs.
func (r *Recorder) Hook() *pipeline.TableHook {
	return &pipeline.TableHook{Wrap: func(stage int, live abi.Tables) abi.Tables { return recording{r, stage, live} }}
}

// BeginRun forgets the answers that were not kept. records returns the size of the run's input, which shrinks if the
// recorder ends the run with pipeline.ErrSplit.
func (r *Recorder) BeginRun(records func() int) {
	r.forgetRun()
	r.records = records
}

func (r *Recorder) forgetRun() {
	if r.runIsNew = false; r.all.count > r.Kept.count {
		r.all = newIndex(r.Kept)
	}
}

// Keep adds the answers of the current run to Kept.
func (r *Recorder) Keep() { r.Kept, r.New = r.all.Set, r.New || r.runIsNew }

// Full reports that the range must end.
func (r *Recorder) Full() bool { return r.Kept.Bytes() >= fullBytes }

// recording is the tables of one stage.
type recording struct {
	*Recorder
	stage int
	live  abi.Tables
}

// Get implements abi.Tables.
func (r recording) Get(table string, key []byte) (value []byte, found bool, err error) {
	r.question = r.question.set(r.stage, table, key)
	hash := r.question.hash()
	a, known := r.all.find(r.question, hash)
	if !known {
		if a, err = r.ask(table, key, hash); err != nil {
			return nil, false, err
		}
	}
	if a.kind == kindFailed {
		return nil, false, errors.New(string(a.value))
	}
	return a.value, a.kind == kindFound, nil
}

// ask adds the answer to the question at hand to the current run. Its error ends the run.
func (r recording) ask(table string, key []byte, hash uint32) (answer, error) {
	if r.earlier.count < r.Earlier.count {
		r.earlier = newIndex(r.Earlier)
	}
	a, known := r.earlier.find(r.question, hash)
	if !known {
		switch value, found, err := r.live.Get(table, key); {
		case err == nil && found:
			a = answer{kindFound, value}
		case err == nil:
		case errors.As(err, new(*pipeline.AbortError)):
			return a, err
		default:
			a = answer{kindFailed, []byte(err.Error())}
		}
		r.runIsNew = true
	}
	a = r.all.put(r.question, hash, a)
	switch size := r.all.Bytes() - r.Kept.Bytes(); {
	case size > maxRunBytes && r.records() > 1:
		r.forgetRun()
		return a, &pipeline.AbortError{Err: pipeline.ErrSplit}
	case size > maxRecordBytes:
		return a, &pipeline.AbortError{Err: ErrTooLarge}
	}
	return a, nil
}
