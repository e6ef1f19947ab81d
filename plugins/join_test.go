//go:build !race

package plugins_test

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/sdk/conformance"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
	"github.com/wasmill/wasmill/wasm/state"
)

// joined is a record of the input a (side 0) or b.
type joined struct {
	side, pad int
	key       string
	at, n     int64
}

func (j joined) value() string {
	return fmt.Sprintf(`{"n":%d,"pad":%q}`, j.n, strings.Repeat("x", j.pad))
}

// joining is the configuration of a join, in milliseconds. A negative maxLag is absent.
type joining struct {
	kind                         string
	before, after, grace, maxLag int64
	unique                       string
}

func (c joining) config() string {
	optional := ""
	if c.maxLag >= 0 {
		optional = fmt.Sprintf(`"max_lag":"%dms",`, c.maxLag)
	}
	if c.unique != "" {
		optional += fmt.Sprintf(`"unique":%q,`, c.unique)
	}
	return fmt.Sprintf(`{"type":%q,"before":"%dms","after":"%dms","grace":"%dms",%s"inputs":[{"topic":"a"},{"topic":"b"}]}`,
		c.kind, c.before, c.after, c.grace, optional)
}

func (c joining) pairs(x, y joined) bool {
	if x.side == 1 {
		x, y = y, x
	}
	return x.side != y.side && x.key == y.key && x.at-c.before <= y.at && y.at <= x.at+c.after
}

func (c joining) closes(j joined) int64 {
	return j.at + [2]int64{c.after, c.before}[j.side] + c.grace + 1
}

func (c joining) isOuter(side int) bool {
	return c.kind == "full" || c.kind == [2]string{"left", "right"}[side]
}

// joinOutcome is the code with which a record is rejected, or 0.
type joinOutcome uint16

const (
	joinAccepted joinOutcome = 0
	joinLate     joinOutcome = 3
	joinRepeated joinOutcome = 6
)

// joinResult names the records of a result by their numbers, which are above 0.
type joinResult struct{ a, b, at int64 }

// joinRun feeds a join under held stream time, as the broker does.
type joinRun struct {
	joining
	*partition
	now      int64
	accepted []joined
	late     int64
	results  []joinResult
}

func newJoinRun(t *testing.T, c joining) *joinRun {
	h := &joinRun{partition: newPartition(t, "join")}
	h.state.Held, h.offset = true, 1
	h.set(c)
	return h
}

func (h *joinRun) set(c joining) {
	h.t.Helper()
	wasm := moduleOf(h.t, "join")
	stage := pipeline.StageSpec{
		Module: "join", Version: 1, Hash: conformance.Hash(wasm), Config: json.RawMessage(c.config()),
		Counters: []string{"matched", "unmatched", "late"},
	}
	spec := pipeline.Spec{Name: "test", Topic: "a", Place: abi.PlaceDerivation, Stages: []pipeline.StageSpec{stage}}
	p, err := pipeline.Compile(h.t.Context(), shared, moduleSource(wasm), spec)
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(p.Close)
	h.joining, h.pipeline = c, p
}

func (h *joinRun) run(side int, r record.Record) joinOutcome {
	h.t.Helper()
	in, result := pipeline.Input{Topic: "ab"[side : side+1], BaseOffset: h.offset, Records: []record.Record{r}}, &pipeline.Result{}
	if err := h.pipeline.Run(pipeline.WithState(h.t.Context(), &h.state), in, result); err != nil {
		h.t.Fatal(err)
	}
	h.state.Table.Commit()
	h.offset++
	for _, e := range result.Own {
		var v struct{ A, B struct{ N int64 } }
		if err := json.Unmarshal(e.Value, &v); err != nil {
			h.t.Fatal(err)
		}
		h.results = append(h.results, joinResult{v.A.N, v.B.N, e.Timestamp})
	}
	v := result.Verdicts[0]
	outcome := joinOutcome(v.Code)
	if v.Message != "" && outcome != joinLate && outcome != joinRepeated {
		h.t.Fatal(v.Message)
	}
	return outcome
}

func (h *joinRun) send(j joined) joinOutcome {
	h.t.Helper()
	j.n = h.offset
	outcome := h.run(j.side, record.Record{Key: []byte(j.key), Timestamp: j.at, Value: []byte(j.value())})
	switch outcome {
	case joinLate:
		h.late++
	case joinAccepted:
		h.accepted = append(h.accepted, j)
	case joinRepeated:
	}
	return outcome
}

func (h *joinRun) tick(watermark int64) {
	h.t.Helper()
	h.state.Tick = &state.Tick{Watermark: watermark}
	for h.run(0, record.Record{}); h.stage().NextTimer() <= h.stage().Time(); {
		h.run(0, record.Record{})
	}
	h.state.Tick, h.now = nil, h.stage().Time()
}

func (h *joinRun) stage() *state.Stage { return h.state.Table.Stage("join") }

func (h *joinRun) hasPartner(j joined) bool {
	return slices.ContainsFunc(h.accepted, func(other joined) bool { return h.pairs(j, other) })
}

func (h *joinRun) isLate(j joined) bool {
	return h.closes(j) <= h.now || h.maxLag >= 0 && j.at < h.now-h.maxLag || slices.ContainsFunc(h.accepted, func(other joined) bool {
		return h.pairs(j, other) && h.isOuter(other.side) && h.closes(other) <= h.now && !h.hasPartner(other)
	})
}

func (h *joinRun) outcomeOf(j joined) joinOutcome {
	repeats := func(other joined) bool {
		return other.side == j.side && other.key == j.key && max(other.at-j.at, j.at-other.at) <= h.before+h.after
	}
	switch {
	case h.isLate(j):
		return joinLate
	case h.unique == "ab"[j.side:j.side+1] && slices.ContainsFunc(h.accepted, repeats):
		return joinRepeated
	}
	return joinAccepted
}

// expect closes all intervals, and compares the results, the counters and the remaining state with the model.
func (h *joinRun) expect() {
	h.t.Helper()
	h.tick(math.MaxInt32)
	var want []joinResult
	counts := map[string]int64{"late": h.late, "matched": 0, "unmatched": 0}
	for _, j := range h.accepted {
		for _, other := range h.accepted {
			if j.side == 0 && h.pairs(j, other) {
				want = append(want, joinResult{j.n, other.n, max(j.at, other.at)})
			}
		}
		if h.hasPartner(j) {
			counts["matched"]++
		} else if counts["unmatched"]++; h.isOuter(j.side) {
			want = append(want, joinResult{j.n * int64(1-j.side), j.n * int64(j.side), h.closes(j)})
		}
	}
	for _, list := range [][]joinResult{want, h.results} {
		slices.SortFunc(list, func(x, y joinResult) int { return cmp.Or(cmp.Compare(x.a, y.a), cmp.Compare(x.b, y.b)) })
	}
	for i := range max(len(want), len(h.results), 1) {
		if i >= len(want) || i >= len(h.results) || want[i] != h.results[i] {
			h.t.Fatalf("%s: result %d of %d and %d is %v, want %v", h.config(), i, len(h.results), len(want),
				h.results[i:min(i+1, len(h.results))], want[i:min(i+1, len(want))])
		}
	}
	for name, n := range counts {
		if got := h.stage().Counters.Total(name); got != n {
			h.t.Errorf("%s: %s is %d, want %d", h.config(), name, got, n)
		}
	}
	if key, _, found := h.stage().First([]byte("layout\x00"), nil); found || h.stage().NextTimer() != math.MaxInt64 {
		h.t.Errorf("%s: the state still has %q or a timer", h.config(), key)
	}
}

func TestJoinEqualsItsModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(96) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := joining{[]string{"inner", "left", "right", "full"}[seed%4], r.Int64N(3) * 160, r.Int64N(3) * 160, r.Int64N(2) * 50, -1, ""}
		if seed >= 48 {
			c.unique, c.after = []string{"a", "b"}[seed/4%2], c.after+20 // with an empty interval, a run may have no pair
		}
		if seed%3 == 0 {
			c.maxLag = c.grace + r.Int64N(3)*40
		}
		h, keys, pad, odds := newJoinRun(t, c), 1+r.IntN(30), []int{1, 300}[r.IntN(2)], []int{2, 20}[r.IntN(2)]
		for now := int64(1000); now < 2500; now += r.Int64N(8) {
			j := joined{side: min(r.IntN(odds), 1), key: fmt.Sprint("z", r.IntN(keys)), at: now - r.Int64N(1+r.Int64N(300)), pad: r.IntN(pad)}
			if r.IntN(100) == 0 {
				j.pad = 4000 + r.IntN(100) // around the size of a run
			}
			if want, got := h.outcomeOf(j), h.send(j); got != want {
				t.Fatalf("seed %d, %s: %+v has the code %d at %d, want %d", seed, c.config(), j, got, h.now, want)
			}
			if r.IntN(10) == 0 {
				h.tick(now - 100)
			}
		}
		h.expect()
	}
}

// The search of the last record takes several steps. Its first steps visit only records outside its interval.
func TestJoinFindsPartnersBehindManyOthers(t *testing.T) {
	t.Parallel()
	for _, pad := range []int{0, 20_000} {
		h := newJoinRun(t, joining{"full", 0, 1600, 0, -1, ""})
		for n := range int64(1200) {
			h.send(joined{side: 1, key: "z", at: 950 + n/12})
		}
		h.send(joined{key: "z", at: 1000, pad: pad})
		h.expect()
	}
}

func TestJoinStoresRecordsOnlyForTheirLag(t *testing.T) {
	t.Parallel()
	h := newJoinRun(t, joining{"inner", 0, 1600, 0, 10, ""})
	h.send(joined{side: 1, key: "z", at: 1000})
	h.tick(1010)
	if h.send(joined{key: "z", at: 1000}) == joinLate {
		t.Error("a record within the lag is late")
	}
	h.send(joined{side: 1, key: "zz", at: 1000})
	h.tick(1011)
	if key, _, found := h.stage().First([]byte("zz"), nil); found {
		t.Errorf("the state still has %q", key)
	}
	h.set(joining{"inner", 0, 1600, 0, -1, ""})
	if h.send(joined{key: "zz", at: 1000}) != joinLate {
		t.Error("a record whose partner was removed is not late")
	}
	h.expect()
}

func TestJoinDoesNotStoreRecordsWhoseUniquePartnerIsKnown(t *testing.T) {
	t.Parallel()
	for unique, wantStored := range map[string]bool{"": true, "a": false} {
		h := newJoinRun(t, joining{"full", 100, 100, 0, -1, unique})
		h.send(joined{key: "z", at: 1000})
		h.send(joined{side: 1, key: "z", at: 1050, pad: 50})
		stored := false
		for _, value := range h.state.Table.Changes() {
			stored = stored || strings.Contains(string(value), strings.Repeat("x", 50))
		}
		if stored != wantStored {
			t.Errorf("unique %q: the matched record is stored: %t", unique, stored)
		}
		h.expect()
	}
}

func TestJoinFindsRepetitionsOfRecordsFromBeforeUnique(t *testing.T) {
	t.Parallel()
	h := newJoinRun(t, joining{"inner", 0, 100, 0, -1, ""})
	h.send(joined{key: "z", at: 1000})
	h.send(joined{key: "z", at: 1001})
	h.set(joining{"inner", 0, 100, 0, -1, "a"})
	h.send(joined{side: 1, key: "z", at: 1050}) // has both partners
	if got := h.send(joined{key: "z", at: 1040}); got != joinRepeated {
		t.Errorf("the repetition has the code %d", got)
	}
	h.expect()
}

// The first version of the plugin stored each record alone, without a count.
func TestJoinReadsSingleRecords(t *testing.T) {
	t.Parallel()
	h := newJoinRun(t, joining{"left", 100, 100, 0, -1, ""})
	for _, key := range []string{"zmatched", "zalone"} {
		j := joined{key: key, at: 1000, n: h.offset}
		id := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte(key+"\x00\x00"), 1000), uint64(j.n))
		h.stage().Put(id, []byte("\x00"+j.value()), 0)
		h.stage().SetTimer(append([]byte("c"), id...), 1101)
		h.stage().SetTimer(append([]byte("r"), id...), 1201)
		h.accepted, h.offset = append(h.accepted, j), h.offset+1
	}
	h.send(joined{key: "zmatched", at: 1001})
	h.send(joined{side: 1, key: "zmatched", at: 1050})
	h.expect()
}

func TestJoinRefusesMistakes(t *testing.T) {
	for config, want := range map[string]string{
		`{"type":"left"}`: "give the interval", `{"withn":"1s"}`: "is not known",
		`{"within":"1s","grace":"2s","max_lag":"1s"}`: `must not be shorter than "grace"`,
		`{"within":"1s","unique":"c"}`:                "must be the topic of an input",
	} {
		if _, err := start(t, "join", config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", config, err)
		}
	}
}
