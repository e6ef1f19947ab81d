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
func (e Envelope) Wrap(dst, key []byte) []byte {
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

// Unwrap reads what Wrap wrote. The key aliases wrapped.
func Unwrap(wrapped []byte) (e Envelope, key []byte, err error) {
	if len(wrapped) == 0 {
		return e, nil, ErrFormat
	}
	flags, rest := wrapped[0], wrapped[1:]
	var fields [4]uint64
	for i := range fields {
		var size int
		if fields[i], size = binary.Uvarint(rest); size <= 0 {
			return e, nil, ErrFormat
		}
		rest = rest[size:]
	}
	if fields[1]>>inputShift >= metadata.MaxInputs || fields[2] > math.MaxInt64 || fields[3] > math.MaxInt32 || flags&flagKey == 0 && len(rest) > 0 {
		return e, nil, ErrFormat
	}
	if flags&flagKey != 0 {
		key = rest
	}
	return Envelope{
		Head: fields[0], Input: int(fields[1] >> inputShift), Partition: int32(fields[1] & math.MaxInt32),
		Offset: int64(fields[2]), Sources: int32(fields[3]),
		Rekeyed: flags&flagRekeyed != 0, Counted: flags&flagCounted != 0, More: flags&flagMore != 0, Before: flags >> beforeShift,
	}, key, nil
}
