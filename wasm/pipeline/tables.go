package pipeline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// TableReader reads the lookup tables of one stage during one run. An error of Get is a failure of the stage on the
// record, unless it is an *AbortError.
type TableReader interface {
	abi.Tables
	Close()
}

// TableHook lets the caller of a run observe or replace the lookups of its stages.
type TableHook struct {
	// Wrap is called once per run for each stage that has tables, which then reads the result. live is valid until the
	// stage ends. Errors have the meaning that they have for a TableReader.
	Wrap func(stage int, live abi.Tables) abi.Tables
	// Enter, if set, gives each record a call of its own in those stages. It precedes the call, and gets the record's source.
	Enter func(source int)
}

type tableHookKey struct{}

// WithTables returns a context for runs whose lookups pass through h.
func WithTables(ctx context.Context, h *TableHook) context.Context {
	return context.WithValue(ctx, tableHookKey{}, h)
}

// HookOf returns the hook that WithTables has set, or nil.
func HookOf(ctx context.Context) *TableHook {
	hook, _ := ctx.Value(tableHookKey{}).(*TableHook)
	return hook
}

// tablesOf returns engine.LogLine.Tables for the last of the stages. Its input can contain rows that earlier stages read.
func tablesOf(stages []StageSpec) string {
	var names []string
	for _, s := range stages {
		names = append(names, s.Tables...)
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " ")
}

// stageTables is the tables of the current stage as the engine gets them.
type stageTables struct {
	names  []string
	source abi.Tables
	enter  func(source int) // see TableHook
	found  int64
	missed int64
}

func (t *stageTables) noteCall(source int) {
	if t.enter != nil {
		t.enter(source)
	}
}

// Lookups counts what one stage has asked its tables during a run.
type Lookups struct {
	Stage         int
	Module        string // as in Fault
	Found, Missed int64
	ExpectsRows   bool // see StageSpec
}

func (t *stageTables) Get(table string, key []byte) (value []byte, found bool, err error) {
	if !slices.Contains(t.names, table) {
		return nil, false, fmt.Errorf("%w: the stage may not read table %.64q; add it to the stage's tables", abi.ErrLookup, table)
	}
	value, found, err = t.source.Get(table, key)
	if err != nil && !errors.As(err, new(*AbortError)) && !errors.Is(err, abi.ErrLookup) {
		err = fmt.Errorf("%w: %w", abi.ErrLookup, err)
	}
	if found {
		t.found++
	} else if err == nil {
		t.missed++
	}
	return value, found, err
}

// callsWithTables is calls for a stage that has tables.
func (r *run) callsWithTables() error {
	s := r.current
	if len(r.from.records) == 0 && !s.stateful {
		return nil
	}
	live, err := s.openTables(r.ctx)
	if err != nil {
		return &AbortError{Err: err}
	}
	defer live.Close()
	r.tables = stageTables{names: s.tables, source: live}
	if hook := HookOf(r.ctx); hook != nil {
		r.tables.source, r.tables.enter = hook.Wrap(s.index, live), hook.Enter
	}
	if r.tables.enter != nil && !s.stateful {
		defer s.pool.Reserve(&r.use)()
	}
	r.call.Tables = &r.tables
	defer func() { r.call.Tables, r.tables = nil, stageTables{} }()
	if r.pipeline.place == abi.PlaceWrite {
		r.refuseRouted()
	}
	err = r.calls()
	r.out.Lookups = r.tables.appendCounts(r.out.Lookups, r.current, r.from.records)
	return err
}

// appendCounts appends what a stage has asked for some records, if anything.
func (t *stageTables) appendCounts(all []Lookups, s *stage, records []record.Record) []Lookups {
	counts := Lookups{Stage: s.index, Module: s.label, Found: t.found, Missed: t.missed, ExpectsRows: s.expectsRows}
	if s.looksUpEach {
		var values int64
		for i := range records {
			if records[i].Value != nil {
				values++
			}
		}
		counts.Missed = max(values-counts.Found, 0)
	}
	if counts.Found+counts.Missed > 0 {
		return append(all, counts)
	}
	return all
}

// A producer's retry runs a write pipeline again, possibly after a table has changed, and must route exactly what the
// first attempt routed. Routes must therefore not depend on a table:
//
//   - No stage routes at or after one that has tables.
//   - A record whose copy was routed must not reach such a stage, because a rejection would withdraw the copy.
//   - No stage routes to the pipeline's own topic, because the place of such a record depends on the records that stay.
//
// What stays in the topic is one append, which a retry repeats as a whole or not at all.

// restrictRoutes applies the first and the last rule to a write pipeline of a topic.
func (p *Pipeline) restrictRoutes(topic string) {
	first := slices.IndexFunc(p.stages, func(s *stage) bool { return s.openTables != nil })
	if first < 0 {
		return
	}
	for _, s := range p.stages {
		routable := s.routable
		s.routable = func(to string) error {
			switch {
			case s.index >= first:
				return fmt.Errorf("route: stage %d reads a table, so a retry could route differently; "+
					"route in an earlier stage, or use a derivation", first)
			case to == topic:
				return errors.New("route: a write pipeline that reads a table cannot route to its own topic; use a derivation")
			}
			return routable(to)
		}
	}
}

// refuseRouted applies the second rule.
func (r *run) refuseRouted() {
	if len(r.out.Routed) == 0 {
		return
	}
	routed := make([]bool, len(r.in.Records))
	for _, e := range r.out.Routed {
		routed[e.Source] = true
	}
	for i := range r.from.records {
		if source := r.source(i); routed[source] && r.out.Verdicts[source].Kind != Rejected {
			r.refuseRecord(i, cause{outcome: OutcomeFailed, message: "an earlier stage routed a copy of the record and " +
				"this stage reads a table, so a retry could route differently; use a derivation"})
		}
	}
}
