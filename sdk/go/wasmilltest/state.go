package wasmilltest

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	wasmill "github.com/wasmill/wasmill/sdk/go"
)

const maxStateKey, maxStateValue = 4096, 1 << 20

// RunStateful runs a transform that uses state as a derivation does: record by record, each followed by the timers that
// are due. The actions of a timer have the index of that record. The state stays for the next run.
func (r *Runner) RunStateful(records ...Record) *Result {
	r.t.Helper()
	result, err := r.TryStateful(records...)
	if err != nil {
		r.t.Fatalf("the call failed: %v", err)
	}
	return result
}

// TryStateful is RunStateful that returns the error of the first call that fails. That call's changes are undone.
func (r *Runner) TryStateful(records ...Record) (*Result, error) {
	r.t.Helper()
	all := &Result{t: r.t, topic: r.call.topic, records: len(records)}
	for i, record := range records {
		for isTimer, more := false, true; more; isTimer = true {
			result, err := r.statefulCall(record, isTimer)
			if err != nil {
				return nil, err
			}
			for _, a := range result.Actions {
				a.Index = i
				all.Actions = append(all.Actions, a)
			}
			record, more = r.store.popTimer()
		}
	}
	return all, nil
}

func (r *Runner) statefulCall(record Record, isTimer bool) (*Result, error) {
	r.t.Helper()
	before, c := r.store.clone(), r.call
	r.store.time = max(r.store.time, record.Timestamp)
	r.call.place, r.call.now, r.call.timer, r.state = wasmill.PlaceDerivation, record.Timestamp, isTimer, &r.store
	result, err := r.Try(record)
	r.call, r.state = c, nil
	if err != nil || result.Verdict(0) == Rejected {
		r.store = before
	}
	return result, err
}

// StateGet returns a value of the transform's state, unless it is missing or has expired.
func (r *Runner) StateGet(key []byte) (value []byte, found bool) { return r.store.Get(key) }

// store implements wasmill.HostState. Its panics fail the call.
type store struct {
	time   int64
	values map[string]storedValue
	timers map[timer]bool
}

type storedValue struct {
	bytes       []byte
	stored, ttl int64
}

type timer struct {
	at  int64
	key string
}

func newStore() store {
	return store{time: math.MinInt64, values: map[string]storedValue{}, timers: map[timer]bool{}}
}

func (s *store) clone() store { return store{s.time, maps.Clone(s.values), maps.Clone(s.timers)} }

func stateKey(key []byte) string {
	if len(key) > maxStateKey {
		panic("a state key has more than 4096 bytes")
	}
	return string(key)
}

func (s *store) Get(key []byte) ([]byte, bool) {
	v, found := s.values[stateKey(key)]
	if !found || v.ttl > 0 && s.time-v.stored >= v.ttl {
		return nil, false
	}
	return v.bytes, true
}

func (s *store) Put(key, value []byte, ttl int64) {
	if len(value) > maxStateValue || ttl < 0 {
		panic("a state value has more than 1 MiB, or a negative time to live")
	}
	s.values[stateKey(key)] = storedValue{bytes.Clone(value), s.time, ttl}
}

func (s *store) First(from, to []byte) (key, value []byte, found bool) {
	for _, k := range slices.Sorted(maps.Keys(s.values)) {
		if value, found := s.Get([]byte(k)); found && k >= string(from) && (len(to) == 0 || k < string(to)) {
			return []byte(k), value, true
		}
	}
	return nil, nil, false
}

func (s *store) Delete(key []byte)                { delete(s.values, stateKey(key)) }
func (s *store) Time() int64                      { return s.time }
func (s *store) SetTimer(key []byte, at int64)    { s.timers[timer{at, stateKey(key)}] = true }
func (s *store) DeleteTimer(key []byte, at int64) { delete(s.timers, timer{at, stateKey(key)}) }

// popTimer removes the first timer, by time and then by key, if it is due.
func (s *store) popTimer() (_ Record, due bool) {
	timers := slices.SortedFunc(maps.Keys(s.timers), func(a, b timer) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key))
	})
	if len(timers) == 0 || timers[0].at > s.time {
		return Record{}, false
	}
	delete(s.timers, timers[0])
	return Record{Key: []byte(timers[0].key), Timestamp: timers[0].at, Offset: -1}, true
}
