package rows

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Tables are the lookup tables of one stage.
type Tables interface {
	pipeline.TableReader
	// Locate appends the locations at which a change of a key's row is reported; see Scanner.Begin.
	Locate(dst []uint64, table string, key []byte) ([]uint64, error)
}

// ErrNoTables is the error of Step.OpenTables for a stage without tables.
var ErrNoTables = errors.New("the stage has no tables")

// openTables opens the tables of each stage when they are first needed.
type openTables struct {
	step *Step
	open map[int]Tables
}

func (o *openTables) of(ctx context.Context, stage int) (t Tables, err error) {
	if t = o.open[stage]; t != nil {
		return t, nil
	}
	if t, err = o.step.OpenTables(ctx, stage); err != nil {
		return nil, &pipeline.AbortError{Err: err}
	}
	if o.open == nil {
		o.open = map[int]Tables{}
	}
	o.open[stage] = t
	return t, nil
}

func (o *openTables) close() {
	for _, t := range o.open {
		t.Close()
	}
}

// question is one lookup of a row.
type question struct {
	stage     int
	table     string
	key       []byte
	answer    uint64 // see hashOf
	size      int    // of the answer
	locations []byte // 8 bytes each
}

// hashOf identifies an answer. All unusable rows are the same answer.
func hashOf(value []byte, found bool, err error) uint64 {
	switch {
	case err != nil:
		return 1
	case !found:
		return 0
	}
	return xxhash.Sum64(value)
}

func (q *question) append(dst []byte) []byte {
	dst = protowire.AppendBytes(protowire.AppendString(protowire.AppendVarint(dst, uint64(q.stage)), q.table), q.key)
	return protowire.AppendBytes(protowire.AppendVarint(protowire.AppendFixed64(dst, q.answer), uint64(q.size)), q.locations)
}

func (f *fields) question() question {
	return question{stage: int(f.uint()), table: string(f.bytes()), key: f.bytes(), answer: f.fixed(), size: int(f.uint()), locations: f.bytes()}
}

// locate appends the stored form of the question's locations.
func (q *question) locate(dst []byte, t Tables) ([]byte, error) {
	var few [2]uint64
	locations, err := t.Locate(few[:0], q.table, q.key)
	for _, l := range locations {
		dst = binary.BigEndian.AppendUint64(dst, l)
	}
	return dst, err
}

// questions collects the lookups of one phase.
type questions struct {
	list   []askedQuestion
	keys   []byte
	source int // of the call at hand
}

type askedQuestion struct {
	question
	source int // the index of the phase's record
}

func (qs *questions) reset() { qs.list, qs.keys = qs.list[:0], qs.keys[:0] }

// observe returns a context in which the lookups of stages are collected.
func (qs *questions) observe(ctx context.Context, r *run) context.Context {
	if r.OpenTables == nil {
		return ctx
	}
	outer := pipeline.HookOf(ctx)
	return pipeline.WithTables(ctx, &pipeline.TableHook{
		Enter: func(source int) { qs.source = source },
		Wrap: func(stage int, live abi.Tables) abi.Tables {
			if outer != nil {
				live = outer.Wrap(stage, live)
			}
			return observed{qs, stage, live}
		},
	})
}

// observed is the tables of one stage.
type observed struct {
	*questions
	stage  int
	tables abi.Tables
}

// Get implements abi.Tables.
func (o observed) Get(table string, key []byte) (value []byte, found bool, err error) {
	value, found, err = o.tables.Get(table, key)
	if !errors.As(err, new(*pipeline.AbortError)) {
		o.keys = append(o.keys, key...)
		q := question{stage: o.stage, table: table, key: o.keys[len(o.keys)-len(key):], answer: hashOf(value, found, err), size: len(value)}
		o.list = append(o.list, askedQuestion{q, o.source})
	}
	return value, found, err
}

// remember stores each row that has read a table, with its questions, and indexes it by their locations.
func (r *run) remember(p *phase, changes []change) error {
	asked, tables := p.asked.list, openTables{step: r.Step}
	defer tables.close()
	slices.SortStableFunc(asked, func(a, b askedQuestion) int { return a.source - b.source })
	for i := range changes {
		n := 0
		for n < len(asked) && p.changes[asked[n].source] == i {
			n++
		}
		if c := &changes[i]; r.takes(c.source) && !c.void {
			c.final = c.final && n == 0
			if err := r.rememberRow(c, asked[:n], &tables); err != nil {
				return err
			}
		}
		asked = asked[n:]
	}
	return nil
}

func (r *run) rememberRow(c *change, asked []askedQuestion, tables *openTables) error {
	for i := range asked {
		q, from := &asked[i], len(r.bytes)
		t, err := tables.of(r.ctx, q.stage)
		if err != nil {
			return err
		}
		if r.bytes, err = q.locate(r.bytes, t); err != nil {
			return err
		}
		q.locations = r.keep(from)
	}
	from := len(r.bytes)
	if len(asked) > 0 {
		r.bytes = protowire.AppendVarint(r.bytes, uint64(len(asked)))
		for i := range asked {
			r.bytes = asked[i].append(r.bytes)
		}
		r.bytes = appendRecord(appendVersion(r.bytes, c.origin.version), &c.row)
	}
	e, next := r.store.entry(c), r.keep(from)
	r.reindex(c.origin.id, e.sections[sectionRow], next)
	e.set(sectionRow, next)
	return nil
}

// reindex changes the index from the locations of one sectionRow to those of another.
func (r *run) reindex(row id, old, next []byte) {
	s := &r.store
	before, after := s.locationsOf(old), s.locationsOf(next)
	for _, l := range before {
		if _, stays := slices.BinarySearch(after, l); !stays {
			s.delete(s.readerKey(l, row[:]))
		}
	}
	for _, l := range after {
		if _, was := slices.BinarySearch(before, l); !was {
			s.put(s.readerKey(l, row[:]), nil)
		}
	}
}

func (s *store) readerKey(location uint64, row []byte) []byte {
	var head [8]byte
	binary.BigEndian.PutUint64(head[:], location)
	return s.keyOf(prefixReader, head[:], row)
}

// questionsOf returns the questions of a sectionRow, and what follows them.
func (s *store) questionsOf(section []byte) (list []question, rest fields) {
	f := s.fields(section)
	if f.more() {
		for n := f.uint(); n > 0 && s.err == nil; n-- {
			list = append(list, f.question())
		}
	}
	return list, f
}

// locationsOf returns the sorted locations of a sectionRow.
func (s *store) locationsOf(section []byte) (locations []uint64) {
	list, _ := s.questionsOf(section)
	for _, q := range list {
		for b := q.locations; len(b) >= 8; b = b[8:] {
			locations = append(locations, binary.BigEndian.Uint64(b))
		}
	}
	slices.Sort(locations)
	return slices.Compact(locations)
}

// recall makes a change of each row and group that a tick names. One that has been deleted since then is omitted.
func (r *run) recall() {
	for ids := r.store.fields(r.position.Reruns); ids.more() && r.takes(0); {
		c := change{origin: origin{id: ids.id()}}
		_, f := r.store.questionsOf(r.store.entry(&c).sections[sectionRow])
		if !f.more() {
			continue
		}
		if c.origin.version, c.row = f.version(), f.record(); c.origin.id[0] == kindGroup {
			r.groups = append(r.groups, c)
		} else {
			r.rows = append(r.rows, c)
		}
	}
}
