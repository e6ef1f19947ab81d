package partition

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/storage/tier"
)

// ErrEntry is returned for entry extensions that this version cannot read.
var ErrEntry = errors.New("malformed entry extensions")

// A Raft entry of a partition carries record batches in Data and, rarely, Extensions:
//
//	u8 version (1), then any number of fields: u8 tag, u16 LE length, that many bytes
//	  tag 1 position: u8 kind, i16 LE epoch, i64 LE next offset or last sequence, then the origin's name
//	  tag 2 trim: i64 LE log start offset
//	  tag 3 plan of the position before it
//	  tag 4 plan of an idempotent producer: i64 LE producer id, i16 LE epoch, then the plan
//	  tag 5 end of an origin: its name; its position is forgotten
//	  tag 6 change of the tier manifest: a tier.Change
//
// A plain produce has no extensions at all. A version that does not know a tag stops at the entry.
const (
	extVersion      = 1
	extPosition     = 1
	extTrim         = 2
	extPositionPlan = 3
	extProducerPlan = 4
	extOriginEnd    = 5
	extTier         = 6

	producerPlanFixed = 8 + 2 // of tag 4, without the plan
)

// entryMeta is the decoded form of an entry's extensions.
type entryMeta struct {
	positions []Position
	trimTo    int64         // log start offset, -1 for none
	producer  *producerPlan // nil for none
	ended     []string      // origins
	tier      *tier.Change  // nil for none
}

// producerPlan is what is fixed for where the records of an idempotent producer are routed, from its next
// batch on.
type producerPlan struct {
	id    int64
	epoch int16
	plan  string
}

func (m entryMeta) encode() []byte {
	if len(m.positions) == 0 && m.trimTo < 0 && m.producer == nil && len(m.ended) == 0 && m.tier == nil {
		return nil
	}
	le := binary.LittleEndian
	b := []byte{extVersion}
	for _, p := range m.positions {
		b = appendPosition(appendTag(b, extPosition, positionFixed+len(p.Origin)), p)
		if p.Plan != "" {
			b = append(appendTag(b, extPositionPlan, len(p.Plan)), p.Plan...)
		}
	}
	if m.trimTo >= 0 {
		b = le.AppendUint64(appendTag(b, extTrim, 8), uint64(m.trimTo))
	}
	if q := m.producer; q != nil {
		b = le.AppendUint64(appendTag(b, extProducerPlan, producerPlanFixed+len(q.plan)), uint64(q.id))
		b = append(le.AppendUint16(b, uint16(q.epoch)), q.plan...)
	}
	for _, origin := range m.ended {
		b = append(appendTag(b, extOriginEnd, len(origin)), origin...)
	}
	if m.tier != nil {
		change := m.tier.Encode()
		b = append(appendTag(b, extTier, len(change)), change...)
	}
	return b
}

func appendTag(b []byte, tag byte, size int) []byte {
	return binary.LittleEndian.AppendUint16(append(b, tag), uint16(size))
}

func decodeEntryMeta(b []byte) (entryMeta, error) {
	m := entryMeta{trimTo: -1}
	if len(b) == 0 {
		return m, nil
	}
	if b[0] != extVersion {
		return m, fmt.Errorf("%w: version %d, this broker supports %d", ErrEntry, b[0], extVersion)
	}
	for b = b[1:]; len(b) > 0; {
		if len(b) < 3 {
			return m, fmt.Errorf("%w: %d stray bytes", ErrEntry, len(b))
		}
		tag, n := b[0], int(binary.LittleEndian.Uint16(b[1:]))
		if b = b[3:]; n > len(b) {
			return m, fmt.Errorf("%w: field %d claims %d bytes of %d", ErrEntry, tag, n, len(b))
		}
		if err := m.decodeField(tag, b[:n]); err != nil {
			return m, err
		}
		b = b[n:]
	}
	return m, nil
}

func (m *entryMeta) decodeField(tag byte, field []byte) error {
	le := binary.LittleEndian
	switch tag {
	case extPosition:
		p, err := decodePosition(field)
		if err != nil {
			return err
		}
		m.positions = append(m.positions, p)
	case extTrim:
		if len(field) != 8 {
			return fmt.Errorf("%w: trim of %d bytes", ErrEntry, len(field))
		}
		if m.trimTo = int64(le.Uint64(field)); m.trimTo < 0 {
			return fmt.Errorf("%w: trim to offset %d", ErrEntry, m.trimTo)
		}
	case extPositionPlan:
		if len(m.positions) == 0 || len(field) > MaxPlanBytes {
			return fmt.Errorf("%w: a plan of %d bytes behind %d positions", ErrEntry, len(field), len(m.positions))
		}
		m.positions[len(m.positions)-1].Plan = string(field)
	case extProducerPlan:
		if len(field) < producerPlanFixed || len(field) > producerPlanFixed+MaxPlanBytes {
			return fmt.Errorf("%w: a producer's plan of %d bytes", ErrEntry, len(field))
		}
		m.producer = &producerPlan{
			id: int64(le.Uint64(field)), epoch: int16(le.Uint16(field[8:])), plan: string(field[producerPlanFixed:]),
		}
	case extOriginEnd:
		m.ended = append(m.ended, string(field))
	case extTier:
		change, err := tier.DecodeChange(field)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrEntry, err)
		}
		m.tier = &change
	default:
		return fmt.Errorf("%w: unknown field %d", ErrEntry, tag)
	}
	return nil
}
