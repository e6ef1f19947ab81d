package partition

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/storage/tier"
)

// The snapshot of a partition, little-endian; integrity is the snapshot store's duty:
//
//	u32 magic "WMPS", u16 version (1 to 6), i64 next, i64 logStart, i64 lastMs,
//	i64 passed, i64 jump by, i64 jump at: versions 1 and 2 had none
//	u32 producers, each: i64 id, i16 epoch, i64 lastMs, u8 n, n * (i32 first, i32 last, i64 offset), plan
//	u32 positions, each: i64 0 (earlier versions: when it was written), u16 length, position as in an entry, plan
//	plan: u16 length, that many bytes; version 1 had none
//	version 4: u32 open transactions, each: i64 producer id, i16 epoch, i64 first offset
//	           u32 aborted ones, each: i64 producer id, i64 first offset, i64 offset of the marker
//	version 5: i64 forgottenBelow
//	           u32 producers with a serial or returning, each: i64 id, i64 serial, u8 returning
//	           u32 open transactions with a serial, each: i64 producer id, i64 serial
//	version 6: a tier.Manifest
const (
	stateMagic         = 0x53504d57
	stateTiered        = 6 // written for a partition that was tiered
	stateVersion       = 5 // written for any other
	stateTransactional = 4 // the first version with transactions
	statePlanned       = 2 // the first version with plans
	stateClocked       = 3 // the first version with more of the clock than lastMs
)

// encode writes the state in canonical order.
func (s *state) encode() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(nil, stateMagic)
	version := uint16(stateVersion)
	if s.tier.Sequence > 0 {
		version = stateTiered
	}
	b = le.AppendUint16(b, version)
	for _, v := range []int64{s.next, s.logStart, s.lastMs, s.passed, s.jump.by, s.jump.at} {
		b = le.AppendUint64(b, uint64(v))
	}
	ids := slices.Sorted(maps.Keys(s.producers))
	b = le.AppendUint32(b, uint32(len(ids)))
	for _, id := range ids {
		b = appendProducer(b, id, s.producers[id])
	}
	positions := s.storedPositions()
	origins := slices.Sorted(maps.Keys(positions))
	b = le.AppendUint32(b, uint32(len(origins)))
	for _, o := range origins {
		p := positions[o]
		b = le.AppendUint64(b, 0)
		b = le.AppendUint16(b, uint16(positionFixed+len(o)))
		b = appendPosition(b, p)
		b = appendPlan(b, p.Plan)
	}
	b = s.appendSerials(s.appendTransactions(b), ids)
	if version == stateTiered {
		b = s.tier.Encode(b)
	}
	return b
}

// appendSerials writes the part of version 5. It reuses ids, which are those of all producers, sorted.
func (s *state) appendSerials(b []byte, ids []int64) []byte {
	le := binary.LittleEndian
	ids = slices.DeleteFunc(ids, func(id int64) bool { return s.producers[id].serial == 0 && !s.producers[id].returning })
	b = le.AppendUint32(le.AppendUint64(b, uint64(s.forgottenBelow)), uint32(len(ids)))
	for _, id := range ids {
		p, returning := s.producers[id], byte(0)
		if p.returning {
			returning = 1
		}
		b = append(le.AppendUint64(le.AppendUint64(b, uint64(id)), uint64(p.serial)), returning)
	}
	ids = slices.DeleteFunc(slices.Sorted(maps.Keys(s.open)), func(id int64) bool { return s.open[id].serial == 0 })
	b = le.AppendUint32(b, uint32(len(ids)))
	for _, id := range ids {
		b = le.AppendUint64(le.AppendUint64(b, uint64(id)), uint64(s.open[id].serial))
	}
	return b
}

func (s *state) decodeSerials(r *stateReader) error {
	s.forgottenBelow = r.i64()
	for n := r.u32(); n > 0 && !r.bad; n-- {
		id := r.i64()
		p := s.producers[id]
		if p == nil {
			return fmt.Errorf("%w: a serial of the unknown producer %d", ErrState, id)
		}
		p.serial, p.returning = r.i64(), r.take(1)[0] != 0
	}
	for n := r.u32(); n > 0 && !r.bad; n-- {
		id := r.i64()
		open, isOpen := s.open[id]
		if !isOpen {
			return fmt.Errorf("%w: a serial of producer %d, which has no open transaction", ErrState, id)
		}
		open.serial = r.i64()
		s.open[id] = open
	}
	return nil
}

func (t *transactions) appendTransactions(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(len(t.open)))
	for _, id := range slices.Sorted(maps.Keys(t.open)) {
		b = le.AppendUint64(b, uint64(id))
		b = le.AppendUint16(b, uint16(t.open[id].epoch))
		b = le.AppendUint64(b, uint64(t.open[id].first))
	}
	b = le.AppendUint32(b, uint32(t.abortedCount))
	for _, id := range slices.Sorted(maps.Keys(t.aborted)) {
		for _, a := range t.aborted[id] {
			b = le.AppendUint64(b, uint64(id))
			b = le.AppendUint64(b, uint64(a.first))
			b = le.AppendUint64(b, uint64(a.marker))
		}
	}
	return b
}

func (t *transactions) decodeTransactions(r *stateReader) {
	for n := r.u32(); n > 0 && !r.bad; n-- {
		id := r.i64()
		t.open[id] = openTransaction{epoch: int16(r.u16()), first: r.i64()}
	}
	for n := r.u32(); n > 0 && !r.bad; n-- {
		t.addAborted(r.i64(), abortedTransaction{first: r.i64(), marker: r.i64()})
	}
}

func appendPlan(b []byte, plan string) []byte {
	return append(binary.LittleEndian.AppendUint16(b, uint16(len(plan))), plan...)
}

func appendProducer(b []byte, id int64, p *producer) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, uint64(id))
	b = le.AppendUint16(b, uint16(p.epoch))
	b = le.AppendUint64(b, uint64(p.lastMs))
	b = append(b, p.n)
	for _, r := range p.batches[:p.n] {
		b = le.AppendUint32(b, uint32(r.first))
		b = le.AppendUint32(b, uint32(r.last))
		b = le.AppendUint64(b, uint64(r.baseOffset))
	}
	return appendPlan(b, p.planned())
}

// stateReader reads little-endian fields and remembers the first shortage.
type stateReader struct {
	b       []byte
	bad     bool
	version uint16
}

// plan reads a plan; there is none in the version before plans.
func (r *stateReader) plan() string {
	if r.version < statePlanned {
		return ""
	}
	return string(r.take(int(r.u16())))
}

// clock reads the clock. Before there was more of it, silence was measured by the append times themselves.
func (r *stateReader) clock() entryClock {
	c := entryClock{lastMs: r.i64()}
	if c.passed = c.lastMs; r.version >= stateClocked {
		c.passed, c.jump = r.i64(), jump{by: r.i64(), at: r.i64()}
	}
	return c
}

func (r *stateReader) take(n int) []byte {
	if r.bad || n > len(r.b) {
		r.bad = true
		return make([]byte, min(n, 8))
	}
	v := r.b[:n]
	r.b = r.b[n:]
	return v
}

func (r *stateReader) u16() uint16 { return binary.LittleEndian.Uint16(r.take(2)) }
func (r *stateReader) u32() uint32 { return binary.LittleEndian.Uint32(r.take(4)) }
func (r *stateReader) i64() int64  { return int64(binary.LittleEndian.Uint64(r.take(8))) }

func (s *state) decodeProducer(r *stateReader) error {
	id, p := r.i64(), &producer{epoch: int16(r.u16()), lastMs: r.i64()}
	if p.n = r.take(1)[0]; p.n > keptBatches {
		return fmt.Errorf("%w: producer %d with %d batches", ErrState, id, p.n)
	}
	for i := range p.n {
		p.batches[i] = batchRange{first: int32(r.u32()), last: int32(r.u32()), baseOffset: r.i64()}
	}
	plan := r.plan()
	s.planBytes += len(plan)
	p.fix(plan)
	s.remember(id, p)
	return nil
}

func (s *state) decodePosition(r *stateReader) error {
	r.i64()
	field := r.take(int(r.u16()))
	if r.bad {
		return nil // the caller sees it
	}
	p, err := decodePosition(field)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrState, err)
	}
	p.Plan = r.plan()
	s.positions[p.Origin] = p
	return nil
}

func decodeState(b []byte) (*state, error) {
	r := &stateReader{b: b}
	if magic := r.u32(); magic != stateMagic {
		return nil, fmt.Errorf("%w: magic %#x", ErrState, magic)
	}
	if r.version = r.u16(); r.version < 1 || r.version > stateTiered {
		return nil, fmt.Errorf("%w: version %d, this broker supports 1 to %d", ErrState, r.version, stateTiered)
	}
	s := newState()
	s.next, s.logStart, s.entryClock = r.i64(), r.i64(), r.clock()
	for n := r.u32(); n > 0 && !r.bad; n-- {
		if err := s.decodeProducer(r); err != nil {
			return nil, err
		}
	}
	for n := r.u32(); n > 0 && !r.bad; n-- {
		if err := s.decodePosition(r); err != nil {
			return nil, err
		}
	}
	s.restoreOthers()
	if r.version >= stateTransactional {
		s.decodeTransactions(r)
	}
	if r.version >= stateVersion {
		if err := s.decodeSerials(r); err != nil {
			return nil, err
		}
	}
	if r.version == stateTiered && !r.bad {
		var err error
		if s.tier, err = tier.DecodeManifest(r.take(len(r.b))); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrState, err)
		}
	}
	if r.bad || len(r.b) != 0 {
		return nil, fmt.Errorf("%w: wrong length", ErrState)
	}
	return s, nil
}
