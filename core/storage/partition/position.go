package partition

import (
	"encoding/binary"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// positionFixed is the size of an encoded position without its origin.
const positionFixed = 1 + 2 + 8

// PositionKind says how the positions of an origin are ordered.
type PositionKind uint8

const (
	// PositionOffset positions only grow: source offsets of a derivation.
	PositionOffset PositionKind = 1
	// PositionSequence positions are producer sequences: modulo 2^31, below an epoch.
	PositionSequence PositionKind = 2
)

// Position says how far an origin's records have been written to this partition. It is stored in the
// same entry as the records, so that either both survive a crash or neither; an append whose positions
// are all reached already is a repetition and writes nothing.
type Position struct {
	Origin string // for example "derivation/7/3": stable, unique per source
	Kind   PositionKind
	Epoch  int16 // PositionSequence: the producer's epoch
	Next   int64 // what comes next from the origin; all before it is here
	// Plan is what the origin's owner has fixed for all that comes from Next on, until its next position. It
	// says nothing to the partition. At most MaxPlanBytes.
	Plan string
}

// MaxOriginBytes bounds an origin's name in new positions.
const MaxOriginBytes = 255

// MaxPlanBytes bounds a plan: that of a position or of an idempotent producer.
const MaxPlanBytes = 48 << 10

// OffsetPosition is the position of an origin whose records before the offset next are written.
func OffsetPosition(origin string, next int64) Position {
	return Position{Origin: origin, Kind: PositionOffset, Next: next}
}

// SequencePosition is the position of an idempotent producer whose records up to the end of last are
// written.
func SequencePosition(origin string, last record.Batch) Position {
	return Position{
		Origin: origin, Kind: PositionSequence, Epoch: last.ProducerEpoch(), Next: int64(last.LastSequence()) + 1,
	}
}

// check refuses a position that an entry cannot hold, or that could not be read back.
func (p Position) check() error {
	switch {
	case p.Origin == "" || len(p.Origin) > MaxOriginBytes:
		return fmt.Errorf("its origin has %d bytes, 1 to %d are allowed", len(p.Origin), MaxOriginBytes)
	case len(p.Plan) > MaxPlanBytes:
		return fmt.Errorf("its plan has %d bytes, over the limit of %d", len(p.Plan), MaxPlanBytes)
	case p.Kind != PositionOffset && p.Kind != PositionSequence:
		return fmt.Errorf("its kind %d is not known", p.Kind)
	case p.Next < 0 || p.Kind == PositionSequence && p.Next == 0:
		return fmt.Errorf("invalid position %d", p.Next)
	}
	return nil
}

func (w *appender) checkPositions(positions []Position) error {
	for _, position := range positions {
		if err := position.check(); err != nil {
			return errcode.New(errcode.InvalidRequest, "%s: the position of %.40q cannot be written: %w", w.ops.append, position.Origin, err)
		}
	}
	return nil
}

// Reached reports whether saved, the origin's last position, already covers p. At the same place another
// plan may be fixed: nothing has followed from the one before.
func (p Position) Reached(saved Position) bool {
	if p.Kind != PositionSequence {
		return p.Next < saved.Next || p.Next == saved.Next && p.Plan == saved.Plan
	}
	if p.Epoch != saved.Epoch {
		return p.Epoch < saved.Epoch
	}
	ahead := uint32(p.Next-saved.Next) & maxSequence
	return ahead == 0 || ahead > maxSequence/2
}

// An encoded position: u8 kind, i16 LE epoch, i64 LE number, the origin's name. The number is the next
// offset, but of sequences the last one that was written.

func appendPosition(b []byte, p Position) []byte {
	number := p.Next
	if p.Kind == PositionSequence {
		number--
	}
	b = append(b, byte(p.Kind))
	b = binary.LittleEndian.AppendUint16(b, uint16(p.Epoch))
	b = binary.LittleEndian.AppendUint64(b, uint64(number))
	return append(b, p.Origin...)
}

func decodePosition(b []byte) (Position, error) {
	if len(b) < positionFixed {
		return Position{}, fmt.Errorf("%w: position of %d bytes", ErrEntry, len(b))
	}
	p := Position{
		Kind:   PositionKind(b[0]),
		Epoch:  int16(binary.LittleEndian.Uint16(b[1:])),
		Next:   int64(binary.LittleEndian.Uint64(b[3:])),
		Origin: string(b[positionFixed:]),
	}
	switch p.Kind {
	case PositionOffset:
	case PositionSequence:
		p.Next++
	default:
		return Position{}, fmt.Errorf("%w: position of kind %d", ErrEntry, p.Kind)
	}
	return p, nil
}
