package rows

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"strings"
	"sync"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

var sharedEngine = sync.OnceValues(func() (*engine.Engine, error) { return engine.New(engine.Options{}) })

type modules map[string][]byte

func (m modules) Get(_ context.Context, hash string) ([]byte, error) { return m[hash], nil }

// memoryTable is the lookup table of all stages.
type memoryTable map[string]string

func (m memoryTable) Get(_ string, key []byte) ([]byte, bool, error) {
	value, found := m[string(key)]
	return []byte(value), found, nil
}

func (memoryTable) Locate(dst []uint64, _ string, key []byte) ([]uint64, error) {
	return append(dst, xxhash.Sum64(key)), nil
}

func (memoryTable) Close() {}

type plainKeys struct{}

func (plainKeys) JSON([]byte) ([]byte, error)           { return nil, nil }
func (plainKeys) Respell(key, _ []byte) ([]byte, error) { return key, nil }
func (plainKeys) Close()                                {}

// newStep compiles stages such as `aggregate!drop {"rows":true}` for a derivation that is not repartitioned.
func newStep(t testing.TB, table memoryTable, stages ...string) *Step {
	t.Helper()
	e, err := sharedEngine()
	if err != nil {
		t.Fatal(err)
	}
	s := &Step{Aggregate: -1, Output: "out", MaxListBytes: 1 << 20, OpenKeys: func(context.Context) Keys { return plainKeys{} }}
	spec, source := pipeline.Spec{Name: "test", Place: abi.PlaceDerivation, Topic: "in", Output: "out"}, modules{}
	for i, text := range stages {
		name, config, _ := strings.Cut(text, " ")
		name, policy, _ := strings.Cut(name, "!")
		wasm, err := plugins.Module(name)
		if err != nil {
			t.Fatal(err)
		}
		stage := pipeline.StageSpec{Module: name, Hash: fmt.Sprintf("%x", sha256.Sum256(wasm)), Config: json.RawMessage(config), OnError: abi.OnErrorPause}
		if source[stage.Hash] = wasm; policy != "" {
			stage.OnError = abi.OnError(policy)
		}
		if stage.OnError == abi.OnErrorDeadLetter {
			stage.DeadLetterTopic = "letters"
		}
		switch name {
		case "aggregate":
			s.Aggregate, s.Totaled = i, NewExcerpt(builtin.Needs(stage.Hash, []byte(config), nil))
		case "lookup":
			stage.Tables, stage.OpenTables = []string{"t"}, func(context.Context) (pipeline.TableReader, error) { return table, nil }
			s.OpenTables = func(context.Context, int) (Tables, error) { return table, nil }
		}
		spec.Stages = append(spec.Stages, stage)
	}
	if s.Stages, err = pipeline.Compile(t.Context(), e, source, spec); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stages.Close)
	return s
}

// task is the state of one partition of a step.
type task struct {
	t        testing.TB
	step     *Step
	number   int32
	position Position
	table    *state.Table
	next     int64
	result   pipeline.Result
	leave    func(*pipeline.Leaving) error
}

func newTask(t testing.TB, s *Step) *task {
	return &task{t: t, step: s, table: state.NewTable(nil, state.Usage{}), leave: func(*pipeline.Leaving) error { return nil }}
}

// rowsOf parses records such as "key=value". A key alone is a tombstone.
func rowsOf(texts ...string) (records []record.Record) {
	for _, text := range texts {
		key, value, isRow := strings.Cut(text, "=")
		r := record.Record{Timestamp: 1000, Key: []byte(key)}
		if isRow {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	return records
}

// apply runs the next records of the source.
func (k *task) apply(records []record.Record) {
	k.t.Helper()
	for i := range records {
		records[i].OffsetDelta = int32(i)
	}
	ctx := pipeline.WithState(WithPosition(k.t.Context(), &k.position), &pipeline.State{Table: k.table, End: math.MaxInt64})
	in := pipeline.Input{Topic: "in", Partition: k.number, Place: abi.PlaceDerivation, BaseOffset: k.next, Records: records, Leave: k.leave}
	if err := k.step.Run(ctx, in, &k.result); err != nil {
		k.t.Fatal(err)
	}
	k.table.Commit()
	k.next += int64(len(records))
}

// run is apply. It returns what is written for each record, as "[TOPIC:]KEY[=VALUE]".
func (k *task) run(records ...record.Record) [][]string {
	k.t.Helper()
	k.apply(records)
	written := make([][]string, len(records))
	for _, e := range append(k.result.Own[:len(k.result.Own):len(k.result.Own)], k.result.Routed...) {
		text := string(e.Key)
		if e.Topic != "" {
			text = e.Topic + ":" + text
		}
		if e.Value != nil {
			text += "=" + string(e.Value)
		}
		written[e.Source] = append(written[e.Source], text)
	}
	return written
}

// follow runs the ticks that a scan finds, and returns what they write.
func (k *task) follow(locations []uint64, all bool) (written []string) {
	k.t.Helper()
	var s Scanner
	for s.Begin(locations, all); !s.Done(); {
		ticks, err := s.Next(k.t.Context(), k.step, k.table)
		if err != nil {
			k.t.Fatal(err)
		}
		for _, k.position.Reruns = range ticks {
			written = append(written, k.run(record.Record{})[0]...)
		}
	}
	k.position.Reruns = nil
	return written
}

// stored returns the values of all stages.
func (k *task) stored() map[string][]byte {
	values := maps.Collect(k.table.Changes())
	maps.DeleteFunc(values, func(key string, value []byte) bool { return value == nil || !strings.Contains(key, "\x00k") })
	return values
}
