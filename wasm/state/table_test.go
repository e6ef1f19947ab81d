package state

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

type mapBase map[string][]byte

func (b mapBase) Get(key []byte) ([]byte, error) { return bytes.Clone(b[string(key)]), nil }

func (b mapBase) Scan(from, to string, visit func(key, value []byte) bool) error {
	for _, key := range slices.Sorted(maps.Keys(b)) {
		if key >= from && key < to && !visit([]byte(key), b[key]) {
			break
		}
	}
	return nil
}

func (b mapBase) Write(_ int, changes iter.Seq2[[]byte, []byte]) error {
	for key, value := range changes {
		if b[string(key)] = bytes.Clone(value); value == nil {
			delete(b, string(key))
		}
	}
	return nil
}

type modelValue struct {
	value   string
	expires int64
}

type modelTimer struct {
	at  int64
	key string
}

type model struct {
	time   int64
	values map[string]modelValue
	timers map[modelTimer]bool
}

func (m model) clone() model { return model{m.time, maps.Clone(m.values), maps.Clone(m.timers)} }

func (m model) first(from, to string) (key, value string, found bool) {
	for _, key := range slices.Sorted(maps.Keys(m.values)) {
		if v := m.values[key]; key >= from && (to == "" || key < to) && v.expires > m.time {
			return key, v.value, true
		}
	}
	return "", "", false
}

func (m model) pop() (modelTimer, bool) {
	for _, t := range slices.SortedFunc(maps.Keys(m.timers), func(a, b modelTimer) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key))
	}) {
		if t.at <= m.time {
			delete(m.timers, t)
			return t, true
		}
	}
	return modelTimer{}, false
}

// operate applies one random operation to a stage and to its model.
func operate(t *rapid.T, s *Stage, m model) {
	keys := rapid.SampledFrom([]string{"", "a", "a\x00", "ab", "b", "\xff"})
	key, n := keys.Draw(t, "key"), rapid.Int64Range(0, 6).Draw(t, "n")
	switch rapid.IntRange(0, 5).Draw(t, "operation") {
	case 0:
		v := modelValue{keys.Draw(t, "value"), m.time + n}
		if s.Put([]byte(key), []byte(v.value), n); n == 0 {
			v.expires = math.MaxInt64
		}
		m.values[key] = v
	case 1:
		s.Delete([]byte(key))
		delete(m.values, key)
	case 2:
		s.SetTimer([]byte(key), m.time+n-1)
		m.timers[modelTimer{m.time + n - 1, key}] = true
	case 3:
		s.DeleteTimer([]byte(key), m.time+n-1)
		delete(m.timers, modelTimer{m.time + n - 1, key})
	case 4:
		value, found := s.Get([]byte(key))
		if _, want, ok := m.first(key, key+"\x00"); found != ok || string(value) != want {
			t.Fatalf("get %q: %q, %v; want %q, %v", key, value, found, want, ok)
		}
	case 5:
		to := keys.Draw(t, "to")
		k, v, found := s.First([]byte(key), []byte(to))
		if wantKey, want, ok := m.first(key, to); found != ok || string(k) != wantKey || string(v) != want {
			t.Fatalf("range %q to %q: %q=%q, %v; want %q=%q, %v", key, to, k, v, found, wantKey, want, ok)
		}
	}
}

// call processes one record, and fires the timers that are due.
func call(t *rapid.T, s *Stage, m model) model {
	before, at := m.clone(), max(m.time, -5)+rapid.Int64Range(-2, 3).Draw(t, "step")
	s.Begin(at)
	m.time = max(m.time, at)
	for range rapid.IntRange(0, 6).Draw(t, "operations") {
		operate(t, s, m)
	}
	if rapid.IntRange(0, 4).Draw(t, "fails") == 0 {
		s.Abort()
		m = before
	}
	for more := true; more; {
		key, at, due := s.PopTimer()
		want, ok := m.pop()
		if more = due; due != ok || want != (modelTimer{at, string(key)}) {
			t.Fatalf("timer %q at %d, %v; want %+v, %v", key, at, due, want, ok)
		}
	}
	s.Flush()
	return m
}

// checkpoint keeps the content of all checkpoints in base, which is not that of the table.
func checkpoint(t *rapid.T, table *Table, base mapBase) {
	table.Sweep(rapid.IntRange(1, 9).Draw(t, "swept"), math.MaxInt)
	for key, value := range table.Changes() {
		if base[key] = value; value == nil {
			delete(base, key)
		}
		if !Valid([]byte(key), value) {
			t.Fatalf("%q=%q is not valid", key, value)
		}
	}
	table.SetLimit(rapid.OneOf(rapid.SampledFrom([]int{1, defaultLimit}), rapid.IntRange(0, 4000)).Draw(t, "limit"))
	table.Checkpointed()
	if own := table.base.(mapBase); table.complete && len(own) > 0 || !table.complete && !maps.EqualFunc(own, base, bytes.Equal) {
		t.Fatalf("the base has %q of %q; complete is %t", own, base, table.complete)
	}
	counted := NewTable(nil, Usage{})
	for key, value := range base {
		counted.set([]byte(key), value)
	}
	if table.Usage() != counted.Usage() {
		t.Fatalf("usage %+v, stored %+v", table.Usage(), counted.Usage())
	}
}

func TestTableMatchesModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		base, models := mapBase{}, map[string]model{}
		table := NewTable(mapBase{}, Usage{})
		for _, name := range []string{"s", "s#2"} {
			models[name] = model{math.MinInt64, map[string]modelValue{}, map[modelTimer]bool{}}
		}
		saved, usage := maps.Clone(models), Usage{}
		for range 60 {
			name, mark := rapid.SampledFrom([]string{"s", "s#2"}).Draw(t, "stage"), table.Mark()
			after := call(t, table.Stage(name), models[name].clone())
			then := rapid.SampledFrom([]string{"rollback", "restore", "commit", "go on", "drop the index", "checkpoint", "reopen", "load"}).Draw(t, "then")
			if then != "rollback" {
				models[name] = after
			}
			switch then {
			case "rollback":
				table.Rollback(mark)
			case "restore":
				if table.Restore(); table.Usage() != usage || table.Changed() > 0 {
					t.Fatalf("the restored table has the usage %+v instead of %+v, and %d changes", table.Usage(), usage, table.Changed())
				}
				models = maps.Clone(saved)
			case "drop the index":
				if table.DropIndex(); table.indexBytes() > 0 {
					t.Fatalf("the index has %d bytes", table.indexBytes())
				}
			case "commit":
				table.Commit()
			case "checkpoint", "reopen", "load":
				checkpoint(t, table, base)
				saved, usage = maps.Clone(models), table.Usage()
			}
			switch then {
			case "reopen":
				table = NewTable(maps.Clone(base), usage)
			case "load":
				table = NewTable(mapBase{}, Usage{})
				for _, key := range slices.Sorted(maps.Keys(base)) {
					table.Load([]byte(key), base[key])
				}
				table.Checkpointed()
			}
		}
	})
}

func TestTableWithAllValuesDoesNotReadItsBase(t *testing.T) {
	base := &countingBase{mapBase: mapBase{}}
	table := NewTable(base, Usage{})
	s := table.Stage("s")
	s.Put([]byte("a"), []byte("1"), 0)
	s.SetTimer(nil, 7)
	table.Checkpointed()
	if _, found := s.Get([]byte("b")); found || base.gets > 0 {
		t.Errorf("an absent key: found %t after %d reads", found, base.gets)
	}
	for _, step := range []string{"checkpoint", "compaction"} {
		base.scans = 0
		if key, _, _ := s.First(nil, nil); string(key) != "a" || s.NextTimer() != 7 || base.scans > 0 {
			t.Errorf("after a %s: the first key is %q and the first timer %d, after %d scans", step, key, s.NextTimer(), base.scans)
		}
		table.compact(math.MaxInt)
		table.Rollback(0) // a stage remembers its first timer
		s = table.Stage("s")
	}
	table.SetLimit(0)
	table.Checkpointed()
	for _, s := range []*Stage{s, NewTable(base, Usage{}).Stage("s")} { // the second has a wrong usage
		if value, _ := s.Get([]byte("a")); string(value) != "1" {
			t.Errorf("a value that is only in the base is %q", value)
		}
	}
}

func TestChangesFillATableWithAnyLimit(t *testing.T) {
	for _, valueBytes := range []int{10, 1 << 20} {
		table, size := NewTable(mapBase{}, Usage{}), 0
		table.SetLimit(math.MaxInt / 2)
		for n := 0; !table.Full(); n++ {
			table.Stage("s").Put(numbered(n), make([]byte, valueBytes), 0)
		}
		for key, value := range table.BorrowChanges() {
			size += FramingBytes + len(key) + len(value)
		}
		if excess := size - 2*CheckpointBytes; excess < 0 || excess > 1000+valueBytes {
			t.Errorf("values of %d bytes fill the table with %d bytes", valueBytes, size)
		}
	}
}

func TestARevertedChangeIsNotInTheCheckpoint(t *testing.T) {
	base := mapBase{"s\x00ka": make([]byte, 2*CheckpointBytes), "s\x00kb": {permanent}}
	table := NewTable(base, Usage{Keys: 2})
	table.SetLimit(math.MaxInt / 2)
	s := table.Stage("s")
	s.Begin(0)
	s.Put([]byte("b"), []byte("kept"), 0)
	s.Begin(0)
	s.Put([]byte("a"), nil, 0)
	s.Delete([]byte("a"))
	s.Delete([]byte("b"))
	s.Abort()
	if keys := slices.Collect(maps.Keys(maps.Collect(table.Changes()))); !slices.Equal(keys, []string{"s\x00kb"}) || table.Full() {
		t.Errorf("the changes have the keys %q; full: %t", keys, table.Full())
	}
}

func TestSweepStaysWithinOneCheckpoint(t *testing.T) {
	const keyBytes, keys = 4000, 2 * maxSweptBytes / 4000
	base := mapBase{"s\x00c": appendTime(nil, 10)}
	for n := range keys {
		base["s\x00k"+string(numbered(n))+strings.Repeat("k", keyBytes)] = appendHeader(nil, 10)
	}
	table := NewTable(base, Usage{Expiring: keys, Keys: keys + 1})
	table.Sweep(math.MaxInt, math.MaxInt)
	if size := table.Changed() * keyBytes; size > maxSweptBytes || size < maxSweptBytes*9/10 {
		t.Errorf("the sweep deleted keys of %d bytes", size)
	}
}

func TestSweepFreesExpiredValues(t *testing.T) {
	base := mapBase{"s\x00c": appendTime(nil, 10), "s\x00ka": appendHeader(nil, 10), "s\x00kb": appendHeader(nil, 11)}
	table := NewTable(base, Usage{Bytes: 37, Expiring: 2, Keys: 3})
	table.Sweep(10, math.MaxInt)
	if changes := maps.Collect(table.Changes()); len(changes) != 1 || table.Usage() != (Usage{Bytes: 24, Expiring: 1, Keys: 2}) {
		t.Errorf("changes %q, usage %+v", changes, table.Usage())
	}
}
