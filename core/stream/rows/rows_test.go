package rows

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	sumByGroup = `aggregate {"rows":true,"by":"value.g","fields":["n"]}`
	onlySum    = `compute {"value":"value.fields.n.sum"}`
	addRow     = `lookup {"table":"t","key":"value.g","into":"row","missing":"drop"}`
)

// expect runs a script whose lines are "RECORD -> WRITTEN ...".
func (k *task) expect(lines ...string) {
	k.t.Helper()
	for _, line := range lines {
		input, want, _ := strings.Cut(line, " ->")
		if got := k.run(rowsOf(input)...)[0]; !slices.Equal(got, strings.Fields(want)) {
			k.t.Fatalf("%s: writes %q; faults: %+v", line, got, k.result.Faults)
		}
	}
}

func TestAFilterDeletesOnlyTheRowsThatItHasPassed(t *testing.T) {
	s := newStep(t, nil, `filter {"keep":"value.n > 0"}`)
	s.KeepsKeys = true
	newTask(t, s).expect(`a={"n":0} ->`, `a ->`, `a={"n":1} -> a={"n":1}`, `a={"n":1} ->`, `a={"n":0} -> a`, `a ->`,
		`{"id":7}={"n":1} -> {"id":7}={"n":1}`, `{"id":"7"}={"n":2} -> {"id":7}={"n":2}`, `{"other":7} ->`, `{"id":"7"} -> {"id":7}`)
}

func TestANewKeyKeepsItsFirstSpelling(t *testing.T) {
	k := newTask(t, newStep(t, nil, `compute {"key":"string(value.k)","value":"value.v"}`))
	k.expect(`a={"k":7,"v":1} -> 7=1`, `a={"k":{"id":7},"v":1} ->`, `a={"k":{"id":7},"v":2} -> 7=2`, `a={"k":{"user":8},"v":2} -> 7 {"user":8}=2`,
		`a={"k":{"order":8},"v":2} -> {"user":8} {"order":8}=2`, `a={"k":8,"v":3} -> {"order":8}=3`, `a -> {"order":8}`)
	if left := k.stored(); len(left) > 0 {
		t.Errorf("the state has %q", left)
	}
}

func TestTheNextResultAppearsWhenTheWinnerLeaves(t *testing.T) {
	k := newTask(t, newStep(t, nil, `compute {"key":"value.k","value":"value.v","timestamp":"value.t"}`))
	k.expect(`b={"k":"x","v":1,"t":5} -> x=1`, `a={"k":"x","v":2,"t":5} ->`, `b0={"k":"x","v":3,"t":5} -> x=3`, `0={"k":"x","v":4,"t":6} -> x=4`,
		`0={"k":"x","v":4,"t":4} -> x=3`, `b ->`, `b0={"k":"y","v":3,"t":5} -> x=2 y=3`, `a -> x=4`, `0 -> x`, `b0 -> y`)
	if left := k.stored(); len(left) > 0 {
		t.Errorf("the state has %q", left)
	}
}

func TestARowThatAggregateRefusesHasNoResult(t *testing.T) {
	k := newTask(t, newStep(t, nil, `split {"field":"l"}`, strings.Replace(sumByGroup, " ", "!dead_letter ", 1), onlySum))
	got := k.run(rowsOf(`a={"l":[{"g":"x","n":1}]}`, `a={"l":[{"g":"x","n":2},{"g":"y","n":"?"}]}`, `a={"l":[{"g":"y","n":3}]}`)...)
	if want := [][]string{{"x=1"}, {"x", `letters:a={"g":"y","n":"?"}`}, {"y=3"}}; !reflect.DeepEqual(got, want) {
		t.Errorf("it writes %q, want %q", got, want)
	}
	if r := &k.result; len(r.Faults) != 1 || r.Outcome(1) != pipeline.OutcomeDeadLettered || string(r.Routed[0].Headers[0].Key) != pipeline.HeaderCode {
		t.Errorf("%+v, %+v", r.Faults, r.Routed[0].Headers)
	}
}

func TestATotalRemembersOnlyWhatItReads(t *testing.T) {
	k := newTask(t, newStep(t, nil, strings.Replace(sumByGroup, " ", "!dead_letter ", 1), onlySum))
	k.expect(`a={"mail":"private","g":"x","o":{"n":9},"n":1} -> x=1`, `b={"n":2,"g":"x","mail":"private"} -> x=3`, `c=[{"g":"x","n":4}] -> x=7`)
	for key, value := range k.stored() {
		if strings.Contains(string(value), "private") {
			t.Errorf("%q has the value %q", key, value)
		}
	}
	k.expect(`b={"g":"x","n":"?","mail":"private"} -> x=5 letters:b={"g":"x","n":"?","mail":"private"}`, `a -> x=4`, `c -> x`)
	k.expect(`a={"\u0067":"x","n":1} -> x=1`, `a -> x`)
}

func TestAJoinRemembersOnlyWhatItReads(t *testing.T) {
	table := memoryTable{"x": "1"}
	k := newTask(t, newStep(t, table, addRow, `compute {"value":"value.row * value.n"}`))
	k.step.Needed = NewExcerpt([]string{"g", "n"})
	k.expect(`a={"mail":"private","g":"x","n":3} -> a=3`)
	for key, value := range k.stored() {
		if strings.Contains(string(value), "private") {
			t.Errorf("%q has the value %q", key, value)
		}
	}
	table["x"] = "2"
	if got := k.follow([]uint64{xxhash.Sum64String("x")}, false); !slices.Equal(got, []string{"a=6"}) {
		t.Errorf("a change of x writes %q", got)
	}
}

func TestARunWritesTheLastVersionOfEachTotal(t *testing.T) {
	const inverse = `compute {"value":"6 / value.fields.n.sum"}`
	for name, c := range map[string]struct {
		last  string
		input []string
		want  [][]string
	}{
		"changes":      {onlySum, []string{`a={"g":"x","n":1}`, `b={"g":"y","n":2}`, `c={"g":"x","n":3}`}, [][]string{nil, {"y=2"}, {"x=4"}}},
		"no change":    {onlySum, []string{`a={"g":"x","n":1}`, `a`}, [][]string{nil, nil}},
		"a pause":      {onlySum, []string{`a={"g":"x","n":1}`, `b={"g":"x","n":"?"}`, `c={"g":"x","n":3}`}, [][]string{{"x=1"}, nil, nil}},
		"a late pause": {inverse, []string{`a={"g":"x","n":1}`, `b={"g":"y","n":0}`, `c={"g":"x","n":2}`}, [][]string{{"x=6"}, nil, nil}},
	} {
		k := newTask(t, newStep(t, nil, sumByGroup, c.last))
		k.step.KeepsGroups, k.step.MayCombine, k.position.Combines = true, true, true
		if got := k.run(rowsOf(c.input...)...); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: it writes %q, want %q", name, got, c.want)
		}
	}
}

// A repetition may combine other versions, so the state and the rows must be the same after each run.
func TestCombiningChangesNeitherTheStateNorTheRows(t *testing.T) {
	const split, isNumber = `split {"field":"l"}`, `filter {"keep":"value.n != '?'"}`
	for i, stages := range [][]string{
		{split, isNumber, sumByGroup, `filter {"keep":"value.count > 1"}`, onlySum},
		{split, strings.Replace(sumByGroup, " ", "!drop ", 1), `lookup {"table":"t","into":"row"}`},
		{split, strings.Replace(sumByGroup, " ", "!dead_letter ", 1)},
		{split, isNumber, `aggregate {"rows":true,"by":"value.g","distinct":["n"],"size":"2ms","advance":"1ms"}`},
		{split, isNumber, `aggregate {"rows":true,"by":"value.g","fields":["n"],"top_groups":2}`},
	} {
		step := newStep(t, memoryTable{"g0": "0", "g1": "1"}, stages...)
		step.KeepsGroups, step.MayCombine = true, true
		saved := 0
		for seed := range uint64(10) {
			random, single, combined := rand.New(rand.NewPCG(seed, uint64(i))), newTask(t, step), newTask(t, step)
			combined.position.Combines = true
			want, got := map[string]string{}, map[string]string{}
			for batch := range slices.Chunk(randomRows(random, 150), 1+random.IntN(30)) {
				all, last := single.run(batch...), combined.run(batch...)
				fold(want, all)
				if fold(got, last); !maps.Equal(got, want) || !reflect.DeepEqual(combined.stored(), single.stored()) {
					t.Fatalf("stages %d, seed %d: the rows are %q instead of %q, or the states differ", i, seed, got, want)
				}
				saved += len(slices.Concat(all...)) - len(slices.Concat(last...))
			}
		}
		if saved <= 0 {
			t.Errorf("stages %d: combining has saved %d records", i, saved)
		}
	}
}

func TestNothingFollowsAPause(t *testing.T) {
	refuse := func(l *pipeline.Leaving) error {
		if l.Value == nil {
			return errors.New("no tombstones")
		}
		return nil
	}
	for input, says := range map[string]string{`a={"g":"x","n":"?"}`: "not a number", `a`: "no tombstones"} {
		k := newTask(t, newStep(t, nil, sumByGroup, onlySum))
		k.leave = refuse
		got := k.run(rowsOf(`a={"g":"x","n":1}`, input, `b={"g":"y","n":2}`)...)
		if f := k.result.Faults; len(f) == 0 || !f[0].Paused || f[0].Source != 1 || !strings.Contains(f[0].Message, says) || len(got[0]) != 1 || got[2] != nil {
			t.Errorf("%s: it writes %q, with the faults %+v", input, got, f)
		}
	}
}

func TestRunningTotalsOfEventsAreRows(t *testing.T) {
	s := newStep(t, nil, `aggregate {"by":"value.g","fields":["n"]}`, `filter {"keep":"value.fields.n.sum < 0"}`, onlySum)
	s.Events, s.KeepsGroups = true, true
	newTask(t, s).expect(`a={"g":"x","n":1} ->`, `a={"g":"x","n":-3} -> x=-2`, `a={"g":"x","n":0} ->`, `a={"g":"x","n":2} -> x`, `a={"n":-1} -> =-1`)
}

func TestOnlyRowsWithOtherAnswersRunAgain(t *testing.T) {
	table := memoryTable{"x": "1"}
	k := newTask(t, newStep(t, table, addRow, `compute {"value":"value.row"}`))
	k.expect(`a={"g":"x"} -> a=1`, `b={"g":"y"} ->`, `c={"g":"x"} -> c=1`, `c={"g":"z"} -> c`)
	table["x"], table["y"] = "2", "3"
	if got := k.follow([]uint64{xxhash.Sum64String("x"), xxhash.Sum64String("z")}, false); !slices.Equal(got, []string{"a=2"}) {
		t.Errorf("a change of x writes %q", got)
	}
	if got, ticks := k.follow(nil, true), k.next; !slices.Equal(got, []string{"b=3"}) || k.follow(nil, true) != nil || k.next != ticks {
		t.Errorf("a scan of all rows writes %q, and another makes %d ticks", got, k.next-ticks)
	}
}

func TestOneChangeOfManyRowsTakesBoundedTicks(t *testing.T) {
	const rows = 3 * maxTicks * maxTickRows / 2
	table := memoryTable{}
	k := newTask(t, newStep(t, table, addRow))
	k.step.KeepsKeys = true
	for i := 0; i < rows; i += 512 {
		var batch []record.Record
		for n := range 512 {
			batch = append(batch, rowsOf(fmt.Sprintf(`%d={"g":"x"}`, i+n))...)
		}
		k.apply(batch)
	}
	table["x"] = "1"
	// The first of the two calls of Next ends within a tick.
	if got := k.follow([]uint64{xxhash.Sum64String("x")}, false); len(got) != rows || k.next != rows+rows/maxTickRows+1 {
		t.Errorf("%d ticks write %d rows", k.next-rows, len(got))
	}
}

func randomRows(random *rand.Rand, n int) (records []record.Record) {
	for range n {
		text := fmt.Sprint(random.IntN(12))
		if random.IntN(4) > 0 {
			var parts []string
			for range random.IntN(4) {
				number := []string{"1", "2", "3", "4", "5", "6", `"?"`}[random.IntN(7)]
				parts = append(parts, fmt.Sprintf(`{"g":"g%d","n":%s}`, random.IntN(5), number))
			}
			text += `={"l":[` + strings.Join(parts, ",") + `]}`
		}
		records = append(records, rowsOf(text)...)
		records[len(records)-1].Timestamp += random.Int64N(3)
	}
	return records
}

// fold applies written records to a table.
func fold(rows map[string]string, written [][]string) {
	for _, text := range slices.Concat(written...) {
		if key, value, isRow := strings.Cut(text, "="); !isRow {
			delete(rows, key)
		} else if !strings.HasPrefix(key, "letters:") {
			rows[key] = value
		}
	}
}

// A repetition may divide the records differently, and the past must leave no trace.
func TestResultsDependOnlyOnTheRecords(t *testing.T) {
	const split, route = `split {"field":"l"}`, `route {"routes":[{"when":"value.g == 'g0'","to":"other"}],"copy":true}`
	sum := strings.Replace(sumByGroup, " ", "!dead_letter ", 1)
	for i, stages := range [][]string{
		{split, route, `rekey {"fields":["g"]}`},
		{split, route, addRow, sum, onlySum},
		{split, sum, `compute {"key":"value.count"}`},
		{split, `aggregate!drop {"rows":true,"by":"value.g","fields":["n"],"top_groups":2}`},
	} {
		step := newStep(t, memoryTable{"g0": "0", "g1": "1", "g2": "2"}, stages...)
		for seed := range uint64(10) {
			random := rand.New(rand.NewPCG(seed, uint64(i)))
			records, single, batched := randomRows(random, 150), newTask(t, step), newTask(t, step)
			var want, got [][]string
			last := map[string]record.Record{}
			for _, r := range records {
				want, last[string(r.Key)] = append(want, single.run(r)...), r
			}
			for batch := range slices.Chunk(records, 2+random.IntN(60)) {
				got = append(got, batched.run(batch...)...)
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("stages %d, seed %d: batches write\n%q\ninstead of\n%q", i, seed, got, want)
			}
			rows, fresh := map[string]string{}, map[string]string{}
			fold(rows, got)
			fold(fresh, newTask(t, step).run(slices.Collect(maps.Values(last))...))
			if i != 2 && !maps.Equal(rows, fresh) { // there, the timestamps of totals decide between equal counts
				t.Fatalf("stages %d, seed %d: the history leaves %q, and the current rows give %q", i, seed, rows, fresh)
			}
			if fold(rows, batched.run(rowsOf(slices.Collect(maps.Keys(last))...)...)); len(rows)+len(batched.stored()) > 0 {
				t.Fatalf("stages %d, seed %d: without rows, the output has %q and the state %q", i, seed, rows, batched.stored())
			}
		}
	}
}

// send returns the lists that a head makes for a single tail.
func (k *task) send(timestamp int64, text string) record.Record {
	k.position = Position{Partitions: 1, Generation: func(int64) int32 { return 0 }}
	rows := rowsOf(text)
	rows[0].Timestamp = timestamp
	k.apply(rows)
	list := *k.result.Own[0].Record
	list.Value = slices.Clone(list.Value)
	return list
}

func newHeadAndTail(t testing.TB) (head, tail *Step) {
	head, tail = newStep(t, nil, `filter {"keep":"value.n > 0"}`), newStep(t, nil, sumByGroup, onlySum)
	head.Output = ""
	head.Assign, tail.Tail, tail.KeepsGroups = func(context.Context, []pipeline.Emitted, int32) error { return nil }, true, true
	return head, tail
}

func TestASingleTailKeepsTheNewestVersionOfARow(t *testing.T) {
	head, tail := newHeadAndTail(t)
	first, second := newTask(t, head), newTask(t, head)
	second.number = 1
	for _, lists := range [][]record.Record{
		{first.send(1, `a={"g":"x","n":1}`), second.send(2, `a={"g":"y","n":2}`), first.send(1, `b={"g":"y","n":4}`), second.send(2, `b`)},
		{second.send(2, `a={"g":"y","n":2}`), second.send(2, `b`), first.send(1, `a={"g":"x","n":1}`), first.send(1, `b={"g":"y","n":4}`)},
	} {
		rows := map[string]string{}
		if fold(rows, newTask(t, tail).run(lists...)); !maps.Equal(rows, map[string]string{"y": "2"}) {
			t.Errorf("the totals are %q", rows)
		}
	}
}

func TestARowWithoutResultsIsNotSentAgain(t *testing.T) {
	table := memoryTable{}
	head := newStep(t, table, addRow, `filter {"keep":"value.row > 1"}`)
	head.Output, head.Assign = "", func(context.Context, []pipeline.Emitted, int32) error { return nil }
	k := newTask(t, head)
	k.send(1, `a={"g":"x"}`)
	for i, lists := range []int{0, 1, 1, 0} {
		table["x"] = []string{"1", "2", "0", "1"}[i]
		if got := k.follow(nil, true); len(got) != lists {
			t.Errorf("the answer %s sends %q", table["x"], got)
		}
	}
}

func TestADeletionWinsAtEqualTimestamps(t *testing.T) {
	head, tail := newHeadAndTail(t)
	for number := range int32(2) {
		writer, deleter := newTask(t, head), newTask(t, head)
		writer.number, deleter.number = number, 1-number
		row, removal := writer.send(2, `a={"g":"x","n":1}`), deleter.send(2, `a`)
		for _, lists := range [][]record.Record{{row, removal}, {removal, row}} {
			rows := map[string]string{}
			if fold(rows, newTask(t, tail).run(lists...)); len(rows) > 0 {
				t.Errorf("with the row in partition %d, the totals are %q", number, rows)
			}
		}
	}
}

func TestStoredForms(t *testing.T) {
	k := newTask(t, newStep(t, memoryTable{"x": "1"}, addRow, `compute {"key":"value.g","value":"1"}`))
	k.run(rowsOf(`a={"g":"x"}`, `b={"g":"x"}`)...)
	var got []string
	for key, value := range k.stored() {
		got = append(got, fmt.Sprintf("%x %x", strings.TrimPrefix(key, stageName+"\x00k"), value[1:]))
	}
	slices.Sort(got)
	head, _ := newHeadAndTail(t)
	got = append(got, fmt.Sprintf("%x", newTask(t, head).send(1, `a={"n":1}`).Value))
	want := []string{
		"6c02e349c20f83fba4886beec50647eb6d7ffffffffffffc179effff006a9662194f63c1d38f6685d65fd9d3 00d00f0278023100",
		"705c80c0968304112300 0201006a9662194f63c1d38f6685d65fd9d300a2ae47a49e7ae66ef13a0315fb3a54",
		"72006a9662194f63c1d38f6685d65fd9d3 20030001781b7ffffffffffffc179effff006a9662194f63c1d38f6685d65fd9d300002e" +
			"010001740178d46405367612b4b701085c80c096830411230000d00f000000d00f02610a7b2267223a2278227d00",
		"7200a2ae47a49e7ae66ef13a0315fb3a54 20030001781b7ffffffffffffc179dffff00a2ae47a49e7ae66ef13a0315fb3a5400002e" +
			"010001740178d46405367612b4b701085c80c096830411230000d00f000000d00f02620a7b2267223a2278227d00",
		"7702e349c20f83fba4886beec50647eb6d 011b7ffffffffffffc179dffff00a2ae47a49e7ae66ef13a0315fb3a5400d00f0278023100",
		"02006a9662194f63c1d38f6685d65fd9d30000020000000100020261087b226e223a317d00",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the stored forms are\n%s", strings.Join(got, "\n"))
	}
}

func FuzzList(f *testing.F) {
	head, tail := newHeadAndTail(f)
	f.Add(newTask(f, head).send(1, `a={"g":"x","n":1}`).Value)
	f.Fuzz(func(t *testing.T, list []byte) {
		k := newTask(t, tail)
		ctx := pipeline.WithState(t.Context(), &pipeline.State{Table: k.table, End: 1})
		err := tail.Run(ctx, pipeline.Input{Topic: "in", Records: []record.Record{{Value: list}}}, &k.result)
		if err != nil && (!errors.Is(err, ErrFormat) || len(k.stored()) > 0) {
			t.Errorf("%v, with the state %q", err, k.stored())
		}
	})
}
