package tier

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sort"
)

// ErrFormat is returned for a manifest, change or index that this version cannot read.
var ErrFormat = errors.New("malformed tier data")

// The levels of extents. Each further level is an index object of extents of the level below.
const (
	levelBlock  = 0 // log entries
	levelObject = 1 // the index of an object's blocks, at the end of that object
)

// noTime is an unknown timestamp or append time.
const noTime = math.MinInt64

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ObjectID identifies an object of a partition.
type ObjectID struct {
	From     int64  // the first offset
	Sequence uint64 // of the only Change that can add it to the manifest
	Term     uint64 // of the leader that wrote it
	Nonce    uint64
}

const nameFormat = "%020d-%d-%d-%016x"

// name sorts by offset.
func (id ObjectID) name() string {
	return fmt.Sprintf(nameFormat, id.From, id.Sequence, id.Term, id.Nonce)
}

// parseName also accepts a name with a suffix, such as that of an interrupted write.
func parseName(name string) (id ObjectID, ok bool) {
	_, err := fmt.Sscanf(name, nameFormat, &id.From, &id.Sequence, &id.Term, &id.Nonce)
	return id, err == nil
}

// Extent summarizes the records with offsets in [From, To), and locates a block or an index of smaller extents.
type Extent struct {
	From, To     int64
	Bytes        int64 // of all its blocks
	MaxTimestamp int64 // of its records, in ms
	AppendedAt   int64 // of its newest entry, in ns
	Level        uint8

	Object   ObjectID
	Position int64
	Length   uint32
	Checksum uint32 // CRC-32C

	// Committed is the Raft index at which the manifest came to cover To. It is 0 within an index.
	Committed uint64
}

// summarize returns the extent above consecutive ones, without a location.
func summarize(children []Extent) Extent {
	e := Extent{From: children[0].From, MaxTimestamp: noTime, AppendedAt: noTime, Level: children[0].Level + 1}
	for _, c := range children {
		e.To, e.Bytes = c.To, e.Bytes+c.Bytes
		e.MaxTimestamp, e.AppendedAt = max(e.MaxTimestamp, c.MaxTimestamp), max(e.AppendedAt, c.AppendedAt)
	}
	return e
}

// locatedAt returns the extent with the location of its content.
func (e Extent) locatedAt(id ObjectID, position int64, content []byte) Extent {
	e.Object, e.Position, e.Length, e.Checksum = id, position, uint32(len(content)), crc32.Checksum(content, castagnoli)
	return e
}

// from returns the extents that end after an offset.
func from(extents []Extent, offset int64) []Extent {
	return extents[sort.Search(len(extents), func(i int) bool { return extents[i].To > offset }):]
}

// indexVersion is the first byte of an index. The extents follow in the layout of encoding/binary.
const indexVersion = 1

func encodeIndex(children []Extent) []byte {
	b := []byte{indexVersion}
	for _, c := range children {
		c.Committed = 0
		b = appendFixed(b, c)
	}
	return b
}

// decodeIndex returns the children of an extent.
func decodeIndex(parent Extent, b []byte) ([]Extent, error) {
	size := binary.Size(Extent{})
	if len(b) <= size || b[0] != indexVersion || (len(b)-1)%size != 0 {
		return nil, fmt.Errorf("%w: an index of %d bytes has an unknown version or size", ErrFormat, len(b))
	}
	children := make([]Extent, len(b)/size)
	if _, err := binary.Decode(b[1:], binary.LittleEndian, children); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFormat, err)
	}
	valid := consecutive(children) && children[0].From == parent.From && children[len(children)-1].To == parent.To
	for _, c := range children {
		valid = valid && c.Level+1 == parent.Level
	}
	if !valid {
		return nil, fmt.Errorf("%w: an index does not cover offsets %d to %d", ErrFormat, parent.From, parent.To)
	}
	return children, nil
}

// consecutive reports whether each extent has offsets and content, and begins where the previous one ends.
func consecutive(extents []Extent) bool {
	for i, e := range extents {
		if e.From < 0 || e.To <= e.From || e.Length == 0 || e.Position < 0 || i > 0 && e.From != extents[i-1].To {
			return false
		}
	}
	return true
}

// appendFixed appends a value of fixed size, or a slice of such values.
func appendFixed(b []byte, value any) []byte {
	b, err := binary.Append(b, binary.LittleEndian, value)
	if err != nil {
		panic(err) // the type has no fixed size
	}
	return b
}
