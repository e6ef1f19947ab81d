package state

import (
	"bytes"
	"iter"
)

// Stage is the part of a table that belongs to one stage. It implements abi.State.
type Stage struct {
	Counters Counters

	table          *Table
	values, timers string // key prefixes
	timersEnd      []byte // the first key after the timers
	clockKey       []byte
	key, end       []byte                   // scratch
	isLive         func(stored []byte) bool // live, without an allocation for each scan
	clock
	lowered    lowering
	reached    int64 // see Reached
	future     Future
	recordTime int64 // of the current call, if it began with BeginHeld
	readTime   bool  // the current call has read stream time
	usedExpiry bool  // the current call has read or written a value that expires
	begun      clock // at Begin
	mark       int
	written    int
	tableBytes int // the table's written at Begin
}

// Stage opens the state of the stage with this name, which must not contain a zero byte.
func (t *Table) Stage(name string) *Stage {
	if s := t.stages[name]; s != nil {
		return s
	}
	s := &Stage{
		table: t, values: prefixOf(name, kindValue), timers: prefixOf(name, kindTimer),
		clockKey: []byte(prefixOf(name, kindClock)), recordTime: unknown, reached: unknown,
		Counters: Counters{table: t, prefix: prefixOf(name, kindCount)},
	}
	s.timersEnd, s.isLive = []byte(behind(s.timers)), s.live
	s.clock = clock{time: unknown, seen: unknown, timerFrom: s.timers, timerAt: unknown}
	if stored := t.get(s.clockKey); stored != nil {
		s.decode(stored)
	}
	if s.delay > 0 {
		s.lowered = lowering{to: s.Counters.Total(loweredTo), until: s.Counters.Total(loweredUntil)}
	}
	t.stages[name] = s
	return s
}

// Begin starts a call for a record or a timer, and advances stream time to its timestamp.
func (s *Stage) Begin(timestamp int64) {
	s.begun, s.mark, s.written, s.tableBytes = s.clock, s.table.undo.beginCall(&s.table.entries), 0, s.table.written
	s.time, s.recordTime, s.readTime, s.usedExpiry = max(s.time, timestamp), unknown, false, false
}

// Undo reverts the changes of the call. Stream time stays, so that the call can be repeated.
func (s *Stage) Undo() {
	s.table.revert(s.mark)
	s.Counters.undo()
	s.timerFrom, s.timerAt, s.written, s.table.written, s.readTime = s.begun.timerFrom, s.begun.timerAt, 0, s.tableBytes, false
}

// Abort reverts the call, including its effect on stream time.
func (s *Stage) Abort() {
	s.Undo()
	s.clock = s.begun
}

// Written is the size of the keys and values that the call has changed.
func (s *Stage) Written() int { return s.written }

// UsedExpiry reports whether the call has read or written a value that expires.
func (s *Stage) UsedExpiry() bool { return s.usedExpiry }

// Count adds to a metric of the module, if Counters tracks it.
func (s *Stage) Count(name []byte, delta int64) { s.Counters.add(name, delta) }

// Flush writes stream time and the counters to the table. It must follow the last call of a run.
func (s *Stage) Flush() {
	s.Counters.flush()
	s.recordTime = unknown
	if now := s.encode(); !bytes.Equal(s.table.get(s.clockKey), now) {
		s.table.set(s.clockKey, now)
	}
}

// Time is the stream time. For the rest of the call, values expire relative to it: see BeginHeld.
func (s *Stage) Time() int64 {
	s.readTime = true
	return s.time
}

func (s *Stage) valueKey(key []byte) []byte {
	s.key = append(append(s.key[:0], s.values...), key...)
	return s.key
}

func (s *Stage) timerKey(key []byte, at int64) []byte {
	s.key = append(appendTime(append(s.key[:0], s.timers...), at), key...)
	return s.key
}

// set stores the bytes of head and body. Without any, it deletes.
func (s *Stage) set(key, head, body []byte) {
	s.written += len(key) + len(head) + len(body)
	s.table.setBlock(key, s.table.entries.add(head, body))
}

func (s *Stage) live(stored []byte) bool {
	_, expires := decodeValue(stored)
	s.usedExpiry = s.usedExpiry || expires != never
	return expires == never || expires > s.now()
}

// Get returns a value unless it has expired. The value is valid until the next Begin, Undo, Rollback or Commit.
func (s *Stage) Get(key []byte) (value []byte, found bool) {
	stored := s.table.get(s.valueKey(key))
	if stored == nil || !s.live(stored) {
		return nil, false
	}
	value, _ = decodeValue(stored)
	return value, true
}

// Prefetched yields the numbers below n, each shortly after it has brought the entry of a key into the processor's cache. key returns
// the key for a number, and may reuse its memory.
func (s *Stage) Prefetched(n int, key func(i int) []byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		var hashes [prefetchKeys]uint32
		for i := range n {
			if i%prefetchKeys == 0 && s.table.entries.count() >= minPrefetchEntries {
				group := hashes[:min(prefetchKeys, n-i)]
				for k := range group {
					group[k] = hashOf(s.valueKey(key(i + k)))
				}
				s.table.entries.prefetch(group)
			}
			if !yield(i) {
				return
			}
		}
	}
}

// Put stores a value that expires after ttl milliseconds of stream time, or never if ttl is 0.
func (s *Stage) Put(key, value []byte, ttl int64) {
	s.usedExpiry = s.usedExpiry || ttl > 0
	expires := s.now() + ttl
	if expires <= s.now() { // no ttl, or an overflow
		expires = never
	}
	var head [1 + timeBytes]byte
	s.set(s.valueKey(key), appendHeader(head[:0], expires), value)
}

// Delete removes a value, if there is one.
func (s *Stage) Delete(key []byte) { s.set(s.valueKey(key), nil, nil) }

// First returns the first entry with from <= key < to. An empty to means no upper bound. See Get for the value.
func (s *Stage) First(from, to []byte) (key, value []byte, found bool) {
	if s.end = append(append(s.end[:0], s.values...), to...); len(to) == 0 {
		s.end = append(s.end[:0], behind(s.values)...)
	}
	storedKey, stored := s.table.first(&s.table.values, s.valueKey(from), s.end, s.isLive)
	if stored == nil {
		return nil, nil, false
	}
	value, _ = decodeValue(stored)
	return bytes.Clone(storedKey[len(s.values):]), value, true
}

// behind is the first key after those that start with a stage's prefix.
func behind(prefix string) string {
	n := len(prefix) - 1
	return prefix[:n] + string(prefix[n]+1)
}

var timerValue = []byte{0}

// SetTimer adds a timer, unless one with this key and time exists.
func (s *Stage) SetTimer(key []byte, at int64) {
	stored := s.timerKey(key, at)
	s.set(stored, timerValue, nil)
	if string(stored) < s.timerFrom {
		s.timerFrom, s.timerAt = string(stored), at
	}
}

// DeleteTimer removes a timer, if there is one.
func (s *Stage) DeleteTimer(key []byte, at int64) { s.set(s.timerKey(key, at), nil, nil) }

// PopTimer removes the first timer, by time and then by key, if stream time has reached it.
func (s *Stage) PopTimer() (key []byte, at int64, due bool) {
	if s.timerAt > s.time || !s.findTimer() || s.timerAt > s.time {
		return nil, 0, false
	}
	stored := []byte(s.timerFrom)
	s.table.set(stored, nil)
	return stored[len(s.timers)+timeBytes:], s.timerAt, true
}

// firstTimer returns the stored key of the first timer that is not before from, or nil.
func (s *Stage) firstTimer(from []byte) []byte {
	key, _ := s.table.first(&s.table.timers, from, s.timersEnd, func([]byte) bool { return true })
	return key
}

// findTimer moves timerFrom and timerAt to the first timer, and reports whether there is one.
func (s *Stage) findTimer() bool {
	s.key = append(s.key[:0], s.timerFrom...)
	first := s.firstTimer(s.key)
	if first == nil {
		s.timerFrom, s.timerAt = string(s.timersEnd), never
		return false
	}
	s.timerFrom, s.timerAt = string(first), timeOf(first[len(s.timers):])
	return true
}
