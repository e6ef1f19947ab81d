// Package answers records what lookup tables answer while a derivation processes a range of its source, so that a retry
// of the range gets the same answers although the tables have changed.
package answers

import (
	"bytes"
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
	// overheadBytes is what an answer counts for, besides its table, key and value.
	overheadBytes = 64
)

// ErrTooLarge means that the answers for one record exceed the limit.
var ErrTooLarge = fmt.Errorf("one record looks up more than %d bytes of table rows", maxRecordBytes)

// kind is stored.
type kind uint8

const (
	kindMissing kind = iota
	kindFound
	kindFailed // the row is unusable, and the value is the reason
)

// question includes the stage, because each stage decodes rows in its own way.
type question struct {
	stage      int
	table, key string
}

type answer struct {
	kind  kind
	value []byte
}

// Set has one answer for each stage, table and key. The zero value is empty.
type Set struct {
	all   map[question]answer
	bytes int
}

// Bytes is the memory that the answers take, which is more than their stored form takes.
func (s *Set) Bytes() int { return s.bytes }

func (s *Set) add(q question, a answer) {
	if s.all == nil {
		s.all = map[question]answer{}
	}
	s.all[q] = a
	s.bytes += overheadBytes + len(q.table) + len(q.key) + len(a.value)
}

// Recorder gives the runs of one range one answer for each key. Not for concurrent use.
type Recorder struct {
	// Earlier are the answers of an earlier attempt. They take precedence over the tables.
	Earlier Set
	// Kept are the answers of the runs whose results count.
	Kept Set
	// New is set if Kept has an answer that Earlier lacks.
	New bool

	run     Set        // of the current run, except those in Kept
	records func() int // of the current run
}

// Hook returns the hook for the runs.
func (r *Recorder) Hook() *pipeline.TableHook {
	return &pipeline.TableHook{Wrap: func(stage int, live abi.Tables) abi.Tables { return recording{r, stage, live} }}
}

// BeginRun forgets the answers that were not kept. records returns the size of the run's input, which shrinks if the
// recorder ends the run with pipeline.ErrSplit.
func (r *Recorder) BeginRun(records func() int) { r.run, r.records = Set{}, records }

// Keep adds the answers of the current run to Kept.
func (r *Recorder) Keep() {
	for q, a := range r.run.all {
		_, known := r.Earlier.all[q]
		r.Kept.add(q, a)
		r.New = r.New || !known
	}
	r.run = Set{}
}

// Full reports that the range must end.
func (r *Recorder) Full() bool { return r.Kept.bytes >= fullBytes }

// recording is the tables of one stage.
type recording struct {
	*Recorder
	stage int
	live  abi.Tables
}

// Get implements abi.Tables.
func (r recording) Get(table string, key []byte) (value []byte, found bool, err error) {
	q := question{r.stage, table, string(key)}
	a, known := r.Kept.all[q]
	if !known {
		a, known = r.run.all[q]
	}
	if !known {
		if a, err = r.ask(q, key); err != nil {
			return nil, false, err
		}
	}
	if a.kind == kindFailed {
		return nil, false, errors.New(string(a.value))
	}
	return a.value, a.kind == kindFound, nil
}

// ask adds an answer to the current run. Its error ends the run.
func (r recording) ask(q question, key []byte) (answer, error) {
	a, known := r.Earlier.all[q]
	if !known {
		switch value, found, err := r.live.Get(q.table, key); {
		case errors.As(err, new(*pipeline.AbortError)):
			return a, err
		case err != nil:
			a = answer{kindFailed, []byte(err.Error())}
		case found:
			a = answer{kindFound, bytes.Clone(value)}
		}
	}
	switch r.run.add(q, a); {
	case r.run.bytes > maxRunBytes && r.records() > 1:
		r.run = Set{}
		return a, &pipeline.AbortError{Err: pipeline.ErrSplit}
	case r.run.bytes > maxRecordBytes:
		return a, &pipeline.AbortError{Err: ErrTooLarge}
	}
	return a, nil
}
