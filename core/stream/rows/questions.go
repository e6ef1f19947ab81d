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
	step      *Step
	open      []Tables // by stage
	names     []string // see name
	locations []uint64
}

func (o *openTables) of(ctx context.Context, stage int) (t Tables, err error) {
	if stage < len(o.open) && o.open[stage] != nil {
		return o.open[stage], nil
	}
	if t, err = o.step.OpenTables(ctx, stage); err != nil {
		return nil, &pipeline.AbortError{Err: err}
	}
	for len(o.open) <= stage {
		o.open = append(o.open, nil)
	}
	o.open[stage] = t
	return t, nil
}

// name converts the name of a table without an allocation for each question.
func (o *openTables) name(table []byte) string {
	for _, name := range o.names {
		if name == string(table) {
			return name
		}
	}
	o.names = append(o.names, string(table))
	return o.names[len(o.names)-1]
}

// locate appends the stored form of a question's locations.
func (o *openTables) locate(dst []byte, t Tables, q *question) (_ []byte, err error) {
	o.locations, err = t.Locate(o.locations[:0], o.name(q.table), q.key)
	for _, l := range o.locations {
		dst = binary.BigEndian.AppendUint64(dst, l)
	}
	return dst, err
}

func (o *openTables) close() {
	for _, t := range o.open {
		if t != nil {
			t.Close()
		}
	}
}

// question is one lookup of a row.
type question struct {
	stage     int
	table     []byte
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
	dst = protowire.AppendBytes(protowire.AppendBytes(protowire.AppendVarint(dst, uint64(q.stage)), q.table), q.key)
	return protowire.AppendBytes(protowire.AppendVarint(protowire.AppendFixed64(dst, q.answer), uint64(q.size)), q.locations)
}

// questions yields those at the start of a sectionRow.
func (f *fields) questions(yield func(question) bool) {
	if !f.more() {
		return
	}
	for n := f.uint(); n > 0 && *f.err == nil; n-- {
		if !yield(question{stage: int(f.uint()), table: f.bytes(), key: f.bytes(), answer: f.fixed(), size: int(f.uint()), locations: f.bytes()}) {
			return
		}
	}
}

// questions collects the lookups of one phase.
type questions struct {
	list, sorted []askedQuestion
	starts       []int  // see bySource
	keys         []byte // and the names of the tables
	source       int    // of the call at hand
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
	if !pipeline.Aborts(err) {
		o.keys = append(append(o.keys, table...), key...)
		both := o.keys[len(o.keys)-len(table)-len(key):]
		q := question{stage: o.stage, table: both[:len(table)], key: both[len(table):], answer: hashOf(value, found, err), size: len(value)}
		o.list = append(o.list, askedQuestion{q, o.source})
	}
	return value, found, err
}

// bySource returns the questions in the order of the phase's records, of which there are n. A counting sort is stable.
func (qs *questions) bySource(n int) []askedQuestion {
	qs.starts = slices.Grow(qs.starts[:0], n+1)[:n+1]
	clear(qs.starts)
	for i := range qs.list {
		qs.starts[qs.list[i].source+1]++
	}
	for i := range n {
		qs.starts[i+1] += qs.starts[i]
	}
	qs.sorted = slices.Grow(qs.sorted[:0], len(qs.list))[:len(qs.list)]
	for _, q := range qs.list {
		qs.sorted[qs.starts[q.source]] = q
		qs.starts[q.source]++
	}
	return qs.sorted
}

// remember stores an excerpt of each row that has read a table, with its questions, and indexes it by their locations.
func (r *run) remember(p *phase, changes []change, needed *Excerpt) error {
	asked, tables := p.asked.bySource(len(p.records)), openTables{step: r.Step}
	defer tables.close()
	r.store.load(changes)
	for i := range changes {
		n := 0
		for n < len(asked) && p.changes[asked[n].source] == i {
			n++
		}
		if c := &changes[i]; r.takes(c.source) && !c.void {
			c.final = c.final && n == 0
			if err := r.rememberRow(c, asked[:n], &tables, needed); err != nil {
				return err
			}
		}
		asked = asked[n:]
	}
	return nil
}

func (r *run) rememberRow(c *change, asked []askedQuestion, tables *openTables, needed *Excerpt) error {
	for i := range asked {
		q, from := &asked[i], len(r.bytes)
		t, err := tables.of(r.ctx, q.stage)
		if err != nil {
			return err
		}
		if r.bytes, err = tables.locate(r.bytes, t, &q.question); err != nil {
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
		row := c.row
		row.Value = needed.Of(row.Value, &r.excerpt)
		r.bytes = appendRecord(appendVersion(r.bytes, c.origin.version), &row)
	}
	e, next := r.store.entry(c), r.keep(from)
	r.store.reindex(c.origin.id, e.sections[sectionRow], next)
	e.set(sectionRow, next)
	return nil
}

// recall makes a change of each row and group that a tick names. One that has been deleted since then is omitted.
func (r *run) recall() {
	s := &r.store
	for ids := s.fields(r.position.Reruns); ids.more() && r.takes(0); {
		r.rows = append(r.rows, change{origin: origin{id: ids.id()}})
	}
	s.load(r.rows)
	named := r.rows
	r.rows = r.rows[:0]
	for _, c := range named {
		f := s.fields(s.entry(&c).sections[sectionRow])
		if f.questions(func(question) bool { return true }); !f.more() {
			continue
		}
		if c.origin.version, c.row = f.version(), f.record(); c.origin.id[0] == kindGroup {
			r.groups = append(r.groups, c)
		} else {
			r.rows = append(r.rows, c)
		}
	}
}
