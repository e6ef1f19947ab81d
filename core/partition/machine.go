package partition

import (
	"bytes"
	"fmt"
	"io"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/replica"
)

// maxStateBytes bounds a snapshot that is read back.
const maxStateBytes = 256 << 20

// machine is a partition as its replica drives it. It implements replica.StateMachine.
type machine struct{ p *Partition }

// Apply advances the high watermark over committed entries. An entry that cannot be read is impossible
// here (it was validated before it was proposed and checked by the log when read), so it stops the
// partition rather than being passed over. Readers never see the half of an entry: the bounds are those
// of the last entry that was applied whole.
func (m machine) Apply(entries []replica.Entry) (applied int, err error) {
	p := m.p
	p.stateMu.Lock()
	next, start := p.state.next, p.state.logStart
	for applied < len(entries) {
		e := &entries[applied]
		if err = p.state.apply(e.Data, e.Extensions, e.AppendedAt); err != nil {
			break
		}
		next, start = p.state.next, p.state.logStart
		p.aging.observe(p.state.lastMs)
		applied++
	}
	stable := p.state.stableBefore(next)
	p.stateMu.Unlock()
	p.publish(next, stable, start)
	return applied, err
}

// Snapshot copies the state; the records stay in the log.
func (m machine) Snapshot() (io.WriterTo, error) {
	version5 := m.p.readsVersion5 != nil && m.p.readsVersion5()
	m.p.stateMu.RLock()
	defer m.p.stateMu.RUnlock()
	return bytes.NewReader(m.p.state.encodeFor(version5)), nil
}

// Pass lets readers see records which the state knows already.
func (m machine) Pass(entries []replica.Entry) error {
	next := int64(0)
	for i := range entries {
		for b, err := range record.All(entries[i].Data) {
			if err != nil {
				return fmt.Errorf("entry %d: %w", entries[i].Index, err)
			}
			next = b.NextOffset()
		}
	}
	m.p.stateMu.RLock()
	stable, start := m.p.state.stableBefore(next), m.p.state.logStart
	m.p.stateMu.RUnlock()
	m.p.publish(next, stable, start)
	return nil
}

// Restore replaces the state by a snapshot's. Of the records that it knows, readers see those that are committed
// in this log. What the log has dropped cannot be read, whatever log start the snapshot knows.
func (m machine) Restore(r io.Reader, committed int64) error {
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
	if err := recoverAborted(m.p, s, committed); err != nil {
		return err
	}
	m.p.stateMu.Lock()
	m.p.state = s
	m.p.aging.observe(s.undoubted())
	m.p.stateMu.Unlock()
	next := s.next
	if committed >= 0 {
		next = committed
	}
	m.p.publish(next, s.stableBefore(next), max(s.logStart, m.p.log.StartOffset()))
	return nil
}
