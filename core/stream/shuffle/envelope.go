// Package shuffle decides whether a derivation is repartitioned, chooses the partition of each record, and defines the
// records of the shuffle topic. See metadata.Shuffle and docs/formats/state.md.
package shuffle

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/wasmill/wasmill/core/metadata"
)

// MaxOverhead is the most that an envelope adds to a record.
const MaxOverhead = 64

// ErrFormat means that a record of a shuffle topic has no valid envelope.
var ErrFormat = errors.New("malformed record in the repartition topic")

// Envelope precedes the key of each record in a shuffle topic.
type Envelope struct {
	Head      uint64 // metadata.Shuffle.Head of the version that wrote the record
	Input     int    // the index of the source among the derivation's inputs
	Partition int32  // of the source record
	Offset    int64
	Sources   int32 // the partition count under which the source got the record
	Rekeyed   bool  // the head changed the key
	// The rest lets the tail count a source record once, although the head has split it.
	Counted bool // another partition counts the source record
	More    bool // the partition's next record is another part of it
	Before  byte // the account.Partial of its parts that the head has routed or refused
}

const (
	flagKey = 1 << iota
	flagRekeyed
	flagCounted
	flagMore
	beforeShift = iota
)

// inputShift is the place of Input in the number that it shares with Partition.
const inputShift = 31

// Wrap appends the envelope and a key, which may be nil.
func (e *Envelope) Wrap(dst, key []byte) []byte {
	flags := e.Before << beforeShift
	if key != nil {
		flags |= flagKey
	}
	if e.Rekeyed {
		flags |= flagRekeyed
	}
	if e.Counted {
		flags |= flagCounted
	}
	if e.More {
		flags |= flagMore
	}
	dst = binary.AppendUvarint(append(dst, flags), e.Head)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(e.Input)<<inputShift|uint64(e.Partition)), uint64(e.Offset))
	return append(binary.AppendUvarint(dst, uint64(e.Sources)), key...)
}

// Unwrap sets e to what Wrap wrote. The key aliases wrapped.
func (e *Envelope) Unwrap(wrapped []byte) (key []byte, err error) {
	if len(wrapped) == 0 {
		return nil, ErrFormat
	}
	flags, rest := wrapped[0], wrapped[1:]
	var fields [4]uint64
	for i := range fields {
		var size int
		if fields[i], size = binary.Uvarint(rest); size <= 0 {
			return nil, ErrFormat
		}
		rest = rest[size:]
	}
	if fields[1]>>inputShift >= metadata.MaxInputs || fields[2] > math.MaxInt64 || fields[3] > math.MaxInt32 || flags&flagKey == 0 && len(rest) > 0 {
		return nil, ErrFormat
	}
	if flags&flagKey != 0 {
		key = rest
	}
	e.Head, e.Input, e.Partition = fields[0], int(fields[1]>>inputShift), int32(fields[1]&math.MaxInt32)
	e.Offset, e.Sources = int64(fields[2]), int32(fields[3])
	e.Rekeyed, e.Counted, e.More, e.Before = flags&flagRekeyed != 0, flags&flagCounted != 0, flags&flagMore != 0, flags>>beforeShift
	return key, nil
}
