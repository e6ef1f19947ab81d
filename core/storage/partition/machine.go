package partition

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
)

// maxStateBytes bounds a snapshot that is read back.
const maxStateBytes = 256 << 20

// machine applies committed entries to the partition's state, and answers questions about that state. It implements
// replica.StateMachine.
type machine struct {
	name  string
	log   *log.Log
	marks *watermarks

	// stateMu covers state, aging and produced: for writing while a batch of entries is applied, for reading during a look-up.
	stateMu  sync.RWMutex
	state    *state
	aging    retentionClock
	produced produced
}

// Apply advances the high watermark over committed entries. An entry that cannot be read is impossible
// here (it was validated before it was proposed and checked by the log when read), so it stops the
// partition rather than being passed over. Readers never see the half of an entry: the bounds are those
// of the last entry that was applied whole.
func (m *machine) Apply(entries []replica.Entry) (applied int, err error) {
	m.stateMu.Lock()
	next, start, newest := m.state.next, m.state.logStart, int64(math.MinInt64)
	for applied < len(entries) {
		e := &entries[applied]
		m.state.index = e.Index
		if err = m.state.apply(e.Data, e.Extensions, e.AppendedAt); err != nil {
			break
		}
		newest = max(newest, m.state.producedTime(e, next))
		next, start = m.state.next, m.state.logStart
		m.aging.observe(m.state.lastMs)
		applied++
	}
	m.produced.observe(newest)
	m.keepMarkerRoomLocked()
	stable := m.state.stableBefore(next)
	m.stateMu.Unlock()
	m.marks.publish(next, stable, start)
	return applied, err
}

// Snapshot copies the state; the records stay in the log.
func (m *machine) Snapshot() (io.WriterTo, error) {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return bytes.NewReader(m.state.encode()), nil
}

// Pass lets readers see records which the state knows already.
func (m *machine) Pass(entries []replica.Entry) error {
	next := int64(0)
	for i := range entries {
		for b, err := range record.All(entries[i].Data) {
			if err != nil {
				return fmt.Errorf("entry %d: %w", entries[i].Index, err)
			}
			next = b.NextOffset()
		}
	}
	m.stateMu.RLock()
	stable, start := m.state.stableBefore(next), m.state.logStart
	m.stateMu.RUnlock()
	m.marks.publish(next, stable, start)
	return nil
}

// Restore replaces the state by a snapshot's. Of the records that it knows, readers see those that are committed
// in this log. What the log has dropped cannot be read, whatever log start the snapshot knows, unless it is tiered.
func (m *machine) Restore(r io.Reader, committed int64) error {
	b, err := io.ReadAll(io.LimitReader(r, maxStateBytes+1))
	if err != nil {
		return err
	}
	if len(b) > maxStateBytes {
		return fmt.Errorf("%w: more than %d bytes", ErrState, maxStateBytes)
	}
	s, err := decodeState(b)
	if err != nil {
		return err
	}
	if err := m.recoverAborted(s, committed); err != nil {
		return err
	}
	m.stateMu.Lock()
	start := s.logStart
	if s.tier.Sequence == 0 && m.state.tier.Sequence == 0 { // an installed snapshot may be older than the state
		start = max(start, m.log.StartOffset())
	}
	m.state = s
	m.keepMarkerRoomLocked()
	m.aging.observe(s.undoubted())
	m.stateMu.Unlock()
	next := s.next
	if committed >= 0 {
		next = committed
	}
	m.marks.publish(next, s.stableBefore(next), start)
	return nil
}

// position is how far an origin's records have been applied; false if it never wrote.
func (m *machine) position(origin string) (Position, bool) {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	if origin == OthersOrigin {
		return OffsetPosition(origin, m.state.othersEnd), true
	}
	saved, ok := m.state.positions[origin]
	return saved, ok
}

// origins are the origins that have a position, in no order.
func (m *machine) origins() []string {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return slices.Collect(maps.Keys(m.state.positions))
}

// readClock advances the retention clock and returns its time. It also returns the last stable offset, and whether
// there are at least crowdedAborted aborted transactions, both as of that reading.
func (m *machine) readClock(system time.Time) (now time.Time, stable int64, crowded bool) {
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	return m.aging.read(system), m.state.stableBefore(m.state.next), m.state.abortedCount >= crowdedAborted
}
