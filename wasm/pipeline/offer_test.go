package pipeline

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/state"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// counterModule returns a module that counts its calls of process under the key "p", including timers, and the records of its calls
// of bulk under "a". The former return the actions. The latter reject the record whose index an answer leaves on the stack, unless
// that is the number of records. The answer gets the imports by name.
func counterModule(answer func(c *wasmtest.Code, imports map[string]int), actions ...[]byte) []byte {
	const cell, none, rejection, output = 8, 32, 64, 256
	const reject, indexAt = 4, 20
	const i32, pair = wasmtest.I32, wasmtest.I32 + wasmtest.I32
	result, imports := wasmtest.Answer(actions...), map[string]int{}
	m := wasmtest.New().Data(0, "pa").Data(output, string(result))
	m.Data(none, string(wasmtest.Answer())).Data(rejection, string(wasmtest.Answer(wasmtest.Action(reject, 0, 0))))
	for _, f := range abi.HostFunctions {
		imports[f.Name] = m.Import(abi.ImportModule, f.Name, f.Params, f.Results)
	}
	count := func(c *wasmtest.Code, key int32) {
		c.I32(cell).I32(0).Store32(0).I32(key).I32(1).I32(cell).I32(4).Call(imports[abi.ImportStateGet]).Drop()
		recordCount(c.I32(cell).I32(cell).Load32(0)).Add().Store32(0)
		c.I32(key).I32(1).I32(cell).I32(4).I64(0).Call(imports[abi.ImportStatePut])
	}
	m.Func(abi.ExportAlloc, i32, i32, 0, func(c *wasmtest.Code) { c.I32(1024) })
	m.Func(abi.ExportProcess, pair, wasmtest.I64, 0, func(c *wasmtest.Code) {
		count(c, 0)
		c.I64(output<<32 | int64(len(result)))
	})
	m.Func(abi.ExportBulk, pair, wasmtest.I64, 0, func(c *wasmtest.Code) {
		count(c, 1)
		answer(c.I32(rejection), imports)
		c.Store32(indexAt).I64(none<<32 | 16).I64(rejection<<32 | 80)
		recordCount(c.I32(rejection).Load32(indexAt)).Eq().Select()
	})
	return m.Bytes()
}

func recordCount(c *wasmtest.Code) *wasmtest.Code { return c.Get(0).Load32(8) }

// after returns an answer that absorbs all records after calling an import, whose result it drops.
func after(name string, arguments func(c *wasmtest.Code)) func(*wasmtest.Code, map[string]int) {
	return func(c *wasmtest.Code, imports map[string]int) {
		arguments(c)
		c.Call(imports[name])
		if abi.HostFunctions[imports[name]].Results != "" {
			c.Drop()
		}
		recordCount(c)
	}
}

func absorbsAll(c *wasmtest.Code, _ map[string]int) { recordCount(c) }

// counted runs eight records with the timestamps 10 to 17 through stages that end with a counter. It returns the counts.
func (f *fixture) counted(t *testing.T, in Input, prepare func(*state.Stage), stages ...StageSpec) string {
	t.Helper()
	table := state.NewTable(nil, state.Usage{})
	prepare(table.Stage("counter"))
	in.Records = input(slices.Repeat([]string{"v"}, 8)...).Records
	for i := range in.Records {
		in.Records[i].Timestamp = int64(10 + i)
	}
	var out Result
	p := f.compile(t, abi.PlaceDerivation, stages...)
	if err := p.Run(WithState(context.Background(), &State{Table: table, End: math.MaxInt64}), in, &out); err != nil {
		t.Fatal(err)
	}
	for i := range in.Records {
		if out.Outcome(i) != OutcomeAbsorbed || len(out.Faults) > 0 {
			t.Fatalf("record %d has the outcome %d; faults: %+v", i, out.Outcome(i), out.Faults)
		}
	}
	st := table.Stage("counter")
	if st.Time() != 17 {
		t.Errorf("stream time is %d", st.Time())
	}
	count := func(key string) uint32 {
		value, _ := st.Get([]byte(key))
		return binary.LittleEndian.Uint32(append(slices.Clone(value), 0, 0, 0, 0))
	}
	return fmt.Sprintf("%d absorbed, %d calls", count("a"), count("p"))
}

func (f *fixture) counter(answer func(*wasmtest.Code, map[string]int)) StageSpec {
	return StageSpec{Module: "counter", Hash: f.shelf.put(counterModule(answer)), Limits: engine.Limits{FuelPerRecord: 1_000_000}}
}

func TestAnOfferCountsOnlyIfAllRecordsAreAbsorbed(t *testing.T) {
	const undone = "0 absorbed, 8 calls"
	none, key := func(*wasmtest.Code) {}, func(c *wasmtest.Code) *wasmtest.Code { return c.I32(0).I32(1) }
	f := newFixture(t, nil)
	for name, c := range map[string]struct {
		answer func(*wasmtest.Code, map[string]int)
		want   string
	}{
		"all":      {absorbsAll, "8 absorbed, 0 calls"},
		"none":     {func(c *wasmtest.Code, _ map[string]int) { c.I32(0) }, undone},
		"five":     {func(c *wasmtest.Code, _ map[string]int) { c.I32(5) }, "5 absorbed, 3 calls"},
		"too many": {func(c *wasmtest.Code, _ map[string]int) { c.I32(9) }, undone},
		"negative": {func(c *wasmtest.Code, _ map[string]int) { c.I32(-1) }, undone},
		"one less": {func(c *wasmtest.Code, _ map[string]int) { recordCount(c).I32(1).Sub() }, undone},
		"a trap":   {func(c *wasmtest.Code, _ map[string]int) { c.Unreachable() }, undone},
		"a loop":   {func(c *wasmtest.Code, _ map[string]int) { c.Forever().Unreachable() }, undone},
		"much fuel": {func(c *wasmtest.Code, _ map[string]int) {
			for range 3 {
				c.I32(2048).I32(0).I32(60_000).MemoryFill()
			}
			c.I32(8)
		}, undone},
		"stream time":      {after(abi.ImportStateTime, none), undone},
		"the clock":        {after(abi.ImportNow, none), undone},
		"random bytes":     {after(abi.ImportRandom, func(c *wasmtest.Code) { c.I32(16).I32(1) }), undone},
		"a metric":         {after(abi.ImportMetricAdd, func(c *wasmtest.Code) { key(c).I64(1) }), "8 absorbed, 0 calls"},
		"an expiry":        {after(abi.ImportStatePut, func(c *wasmtest.Code) { c.I32(0).I32(2).I32(0).I32(0).I64(5) }), undone},
		"a later timer":    {after(abi.ImportTimerSet, func(c *wasmtest.Code) { key(c).I64(18) }), "8 absorbed, 0 calls"},
		"an earlier timer": {after(abi.ImportTimerSet, func(c *wasmtest.Code) { key(c).I64(14) }), "4 absorbed, 5 calls"},
		"a deleted timer": {func(c *wasmtest.Code, imports map[string]int) {
			key(c).I64(10).Call(imports[abi.ImportTimerSet])
			recordCount(key(c).I64(10).Call(imports[abi.ImportTimerDelete]))
		}, undone},
	} {
		if got := f.counted(t, Input{}, func(*state.Stage) {}, f.counter(c.answer)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestOffersEndBeforeATimer(t *testing.T) {
	f := newFixture(t, nil)
	got := f.counted(t, Input{}, func(st *state.Stage) { st.SetTimer([]byte("k"), 13) }, f.counter(absorbsAll))
	if got != "7 absorbed, 2 calls" { // the record at 13, and the timer
		t.Error(got)
	}
}

func TestOffersEndBeforeABoundThatFiresATimer(t *testing.T) {
	const keep = 1
	f := newFixture(t, nil)
	leader := StageSpec{
		Module: "leader", Timing: Timing{Known: true, OnlyTimers: true},
		Hash: f.shelf.put(counterModule(func(c *wasmtest.Code, _ map[string]int) { c.I32(0) }, wasmtest.Action(keep, 0, 0))),
	}
	onlyFour := f.counter(func(c *wasmtest.Code, _ map[string]int) { recordCount(c).I32(4).Eq().I32(4).Mul() })
	onlyFour.ClosesWindows = true
	if got := f.counted(t, Input{}, func(st *state.Stage) { st.SetTimer([]byte("k"), 13) }, leader, onlyFour); got != "8 absorbed, 1 calls" {
		t.Error(got)
	}
}

func TestAnOfferCannotReadAValueThatExpires(t *testing.T) {
	f, reads := newFixture(t, nil), after(abi.ImportStateGet, func(c *wasmtest.Code) { c.I32(0).I32(2).I32(0).I32(0) })
	for ttl, want := range map[int64]string{0: "8 absorbed, 0 calls", 12: "0 absorbed, 8 calls"} {
		put := func(st *state.Stage) {
			st.Begin(0)
			st.Put([]byte("pa"), nil, ttl)
		}
		if got := f.counted(t, Input{}, put, f.counter(reads)); got != want {
			t.Errorf("with the time to live %d: %s, want %s", ttl, got, want)
		}
	}
}

func TestNoOffersBesideAStageThatReadsTheClock(t *testing.T) {
	const keep = 1
	var actions [][]byte
	for i := range uint32(8) {
		actions = append(actions, wasmtest.Action(keep, 0, i))
	}
	f, answer := newFixture(t, nil), wasmtest.Answer(actions...)
	for want, imports := range map[string][][4]string{
		"8 absorbed, 0 calls": nil,
		"0 absorbed, 8 calls": {{abi.ImportModule, abi.ImportNow, "", wasmtest.I64}},
	} {
		keeps := StageSpec{Module: "keeps", Hash: f.shelf.put(wasmtest.With(wasmtest.Parts{
			Imports: imports, Data: string(answer), Process: func(c *wasmtest.Code) { c.I64(wasmtest.DataAt<<32 | int64(len(answer))) },
		}))}
		if got := f.counted(t, Input{}, func(*state.Stage) {}, keeps, f.counter(absorbsAll)); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestTrialsAndPartsOfRecordsAreNotOffered(t *testing.T) {
	f, unchanged := newFixture(t, nil), func(*state.Stage) {}
	if got := f.counted(t, Input{Trial: &engine.Trial{}}, unchanged, f.counter(absorbsAll)); got != "0 absorbed, 8 calls" {
		t.Errorf("in a trial: %s", got)
	}
	copies := StageSpec{Module: "copies", Hash: f.shelf.put(wasmtest.Copies(3))}
	if got := f.counted(t, Input{}, unchanged, copies, f.counter(absorbsAll)); got != "0 absorbed, 24 calls" {
		t.Errorf("after copies: %s", got)
	}
}
