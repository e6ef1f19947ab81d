// Package rows runs the stages of a derivation that reads rows. It has one rule: a changed row replaces everything that its key
// has contributed. The stages see only rows, never tombstones, and the state remembers each key's contribution.
//
// A change passes these phases, each with a file of its own:
//
//	transform  the stateless stages turn the row into its complete list of results
//	send       a head sends the parts of that list to their partitions, and an empty one to those that the row has left
//	total      aggregate takes back the former list and adds the new one; each changed group is then a row of its own
//	write      each key of an output gets its winning result, or a tombstone
//
// transform also remembers the rows that have read a lookup table. Scanner finds those whose answers have changed.
//
// The state and the rows of the outputs are a function of the records and the answers, and not of how the records are divided into
// runs. A task can therefore repeat any range of its source. See docs/formats/rows.md for the state.
package rows

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/keyvalue"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxRunBytes bounds the state that one run changes here. Together with that of aggregate, it must fit in a checkpoint.
const maxRunBytes = 24 << 20

// FaultModule is the Module of the faults that no stage has caused.
const FaultModule = "rows"

// Step is the part of a derivation that one task runs: all of it, its head or its tail. It is safe for concurrent use.
type Step struct {
	Stages *pipeline.Pipeline
	// Aggregate is the index of that stage among Stages, or -1.
	Aggregate int
	// Totaled has the members of a value that the aggregate reads, and Needed those of a source row on which any result depends.
	// The state keeps no others.
	Totaled, Needed *Excerpt
	// MayCombine says that the stages after aggregate keep keys and route nothing; see Position.Combines.
	MayCombine bool
	// Events means that the records are events, which the stages up to Aggregate get as they are. Only the groups are rows.
	Events bool
	// Tail means that the records are the lists that a head has sent.
	Tail bool
	// Assign is set in a head. It sets the Partition of each result to one of the shuffle topic.
	Assign func(ctx context.Context, results []pipeline.Emitted, partitions int32) error
	// MaxListBytes is the size of the largest record that a head can send.
	MaxListBytes int
	// Input is the index of the source among those of the derivation. The rows of different inputs are distinct.
	Input int
	// Output is the topic that gets the results that are not routed. It is empty in a head whose tail has an aggregate.
	Output string
	// KeepsKeys says that each result of a row has that row's key, and KeepsGroups that each result of a group has the group's key.
	// No two rows can then compete for a key, so their results need not be stored.
	KeepsKeys, KeepsGroups bool
	// CountsKeys says that the groups are the keys of the source. The stages then get them as pipeline.State.Compared spells them.
	CountsKeys bool
	// OpenKeys provides a decoder of keys.
	OpenKeys func(context.Context) Keys
	// OpenTables provides the tables of a stage, whose index counts all stages of the derivation. It is nil if no stage has any.
	OpenTables func(ctx context.Context, stage int) (Tables, error)
}

// Position describes the source of the runs of a task. A trial has none.
type Position struct {
	// Partitions is the partition count of a head's shuffle topic, and Sources that of its source.
	Partitions, Sources int32
	// Generation is metadata.Topic.Generation for an offset of the task's partition.
	Generation func(offset int64) int32
	// Replaced reports whether an input record, for which Input.Waive holds, has a later version in the source. It may be nil.
	Replaced func(source int) bool
	// Combines lets a run write only the last version of each group, as the result of the last record that changes it. No output
	// may have a position within the run, because it would have an earlier version.
	Combines bool
	// Reruns is a result of Scanner.Next during the run of a tick, and otherwise empty.
	Reruns []byte
}

type positionKey struct{}

// WithPosition returns a context for runs that use p.
func WithPosition(ctx context.Context, p *Position) context.Context {
	return context.WithValue(ctx, positionKey{}, p)
}

// change is a new version of a row or of a group.
type change struct {
	source    int           // the index of the input record that causes it
	row       record.Record // it has no value if it is deleted; in a tail, the record of the list
	origin    origin
	results   []result
	loaded    int  // the index of its entry in store.entries, plus 1; 0 until it is known
	versioned bool // in a tail: the list has the version
	final     bool // no change of the row can follow, so nothing about it is stored
	void      bool // it is unusable and Position.Replaced, so the row keeps its former results
}

// result is one record that a row contributes.
type result struct {
	*record.Record
	topic     string // empty: the output, or the aggregate
	partition int32  // of topic, or abi.ByKey
	shuffle   int32  // in a head: the partition of the tail that gets it
}

// run is one call of Step.Run. Its memory stays with the result, whose records use it.
type run struct {
	*Step
	ctx      context.Context
	in       pipeline.Input
	out      pipeline.Composition
	position Position
	state    pipeline.State // of the stages, for which a tick is no tick
	store    store
	end      int // the first input record at which the derivation pauses

	rows, groups []change
	phases       [4]phase // before, in and after aggregate, and the questions to it
	combines     bool     // see Position.Combines
	bytes        []byte   // only grows during a run
	records      []record.Record
	normalizer   keyvalue.Normalizer
	excerpt      []byte
	seen         map[uint64]int // by the hash of its key, the index of a change in groups
}

// Run is pipeline.Pipeline.Run. After a fault that pauses, the state has changes that the caller must roll back.
func (s *Step) Run(ctx context.Context, in pipeline.Input, out *pipeline.Result) error {
	outer, err := s.Stages.StateFor(ctx, &in)
	if err != nil {
		return err
	}
	r, _ := out.Composer.(*run)
	if r == nil {
		r = new(run)
		out.Composer = r
	}
	r.Step, r.in, r.state, r.position = s, in, *outer, Position{}
	if p, _ := ctx.Value(positionKey{}).(*Position); p != nil {
		r.position = *p
	}
	r.state.Tick = nil
	r.ctx = pipeline.WithState(ctx, &r.state)
	defer r.release()
	mark := r.state.Table.Mark()
	r.combines = s.MayCombine && r.position.Combines
	err = r.attempt(outer, out)
	if err == nil && r.combines && (r.end < len(in.Records) || len(r.out.Routed) > 0) { // the task may take only some of the results
		r.state.Table.Rollback(mark)
		r.combines = false
		err = r.attempt(outer, out)
	}
	if err != nil {
		r.state.Table.Rollback(mark)
		return err
	}
	r.out.Finish()
	return nil
}

// attempt computes the results and changes the state. outer is the state that the caller has provided.
func (r *run) attempt(outer *pipeline.State, out *pipeline.Result) (err error) {
	r.out, r.end = pipeline.Compose(out, r.in.Records), len(r.in.Records)
	r.rows, r.groups, r.bytes, r.records = r.rows[:0], r.groups[:0], r.bytes[:0], r.records[:0]
	r.store.begin(r.state.Table)
	switch {
	case !r.Events:
		err = r.replaceRows()
	case len(r.position.Reruns) > 0:
		r.recall()
		err = r.replaceGroups()
	default:
		err = r.totalEvents(pipeline.WithState(r.ctx, outer))
	}
	if err == nil {
		err = r.commit()
	}
	return cmp.Or(err, r.store.err, r.state.Table.Err())
}

// release drops what belongs to the task, because the result is shared with other tasks afterward.
func (r *run) release() {
	r.normalizer.Release()
	r.Step, r.ctx, r.in, r.state, r.position, r.store.table = nil, nil, pipeline.Input{}, pipeline.State{}, Position{}, nil
}

// replaceRows takes the input through the phases.
func (r *run) replaceRows() (err error) {
	switch {
	case len(r.position.Reruns) > 0:
		r.recall()
	case r.Tail:
		err = r.receive()
	default:
		err = r.read()
	}
	before := r.Stages.StageCount()
	if r.Aggregate >= 0 {
		before = r.Aggregate
	}
	if err == nil && !r.Tail {
		r.rows, err = r.transform(r.rows, 0, before)
	}
	if err != nil {
		return err
	}
	if r.Assign != nil {
		r.send()
		return nil
	}
	if r.Aggregate >= 0 {
		err = r.total()
	}
	if err == nil {
		w := writer{run: r, unique: r.KeepsKeys, routesOnly: r.Aggregate >= 0, checked: !r.Tail && before > 0}
		err = w.write(r.rows)
	}
	if err != nil || r.Aggregate < 0 {
		return err
	}
	return r.replaceGroups()
}

// replaceGroups takes the changed groups through the stages after aggregate, and writes their results.
func (r *run) replaceGroups() (err error) {
	if r.groups, err = r.transform(r.groups, r.Aggregate+1, r.Stages.StageCount()); err != nil {
		return err
	}
	w := writer{run: r, unique: r.KeepsGroups, checked: r.Aggregate+1 < r.Stages.StageCount()}
	return w.write(r.groups)
}

// commit stores the entries.
func (r *run) commit() error {
	if r.store.flush(); r.store.written > maxRunBytes && r.in.MaySplit && len(r.in.Records) > 1 {
		return pipeline.ErrSplit
	} else if r.store.written > maxRunBytes {
		r.pause(0, fmt.Sprintf("the row would change more than %d bytes of state; give it fewer or smaller results", maxRunBytes))
	}
	return nil
}

// takes reports whether the state and the results include an input record.
func (r *run) takes(source int) bool {
	at := r.offsetOf(source)
	return source < r.end && r.state.Begin <= at && at < r.state.End
}

func (r *run) offsetOf(source int) int64 {
	return r.in.BaseOffset + int64(r.in.Records[source].OffsetDelta)
}

func (r *run) taken(changes []change) []change {
	return slices.DeleteFunc(changes, func(c change) bool { return c.void || !r.takes(c.source) })
}

// faultOf adds the fault of a stage on a change, if the run takes it. The offset of a tick tells a user nothing, so the key is named.
func (r *run) faultOf(c *change, f pipeline.Fault) {
	if len(r.position.Reruns) > 0 {
		f.Message = fmt.Sprintf("a lookup table has changed, so the row with the key %.64q runs again: %s", c.row.Key, f.Message)
	}
	if f.Waived && c.origin.id[0] == kindRow && r.position.Replaced != nil {
		c.void = r.position.Replaced(c.source)
	}
	if f.Source = c.source; r.takes(c.source) {
		r.addFault(f)
	}
}

// addFault adds a fault whose source is an input record.
func (r *run) addFault(f pipeline.Fault) {
	if r.out.AddFault(f); f.Paused {
		r.end = min(r.end, f.Source)
	}
}

// pause stops the derivation at an input record, whatever on_error says. The message includes the remedy.
func (r *run) pause(source int, message string) {
	r.addFault(pipeline.Fault{Source: source, Module: FaultModule, Outcome: pipeline.OutcomeFailed, Message: message, Paused: true, Limit: true})
}

// keep returns the bytes that were appended to r.bytes from an index on. They are valid as long as the result.
func (r *run) keep(from int) []byte { return r.bytes[from:len(r.bytes):len(r.bytes)] }

// newRecord returns a copy that is valid as long as the result.
func (r *run) newRecord(rec *record.Record) *record.Record {
	if len(r.records) == cap(r.records) {
		r.records = make([]record.Record, 0, max(64, 2*cap(r.records)))
	}
	r.records = append(r.records, *rec)
	return &r.records[len(r.records)-1]
}
