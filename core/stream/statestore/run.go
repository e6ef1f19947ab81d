package statestore

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sort"
)

const (
	// indexBytes is about the memory that a change takes in the ends and the filter of a run.
	indexBytes = 7
	// maxBufferBytes leaves room in the 32 bits of an offset for the largest checkpoint.
	maxBufferBytes = 1 << 30
)

// change gives a key a value. A nil value deletes the key.
type change struct{ key, value []byte }

// run is a list of changes in key order, which is immutable once it is sealed. It has no pointer per change: those would take more
// memory than a small key and value, and the garbage collector would scan them.
type run struct {
	// A change is twice the length of its key, plus 1 for a deletion, as a varint. The key and the value follow.
	data []byte
	ends []uint32 // of each change in data
	keys *filter  // nil until the run is sealed
}

// packed copies sorted changes.
func packed(changes []change) run {
	size := 0
	for _, c := range changes {
		size += 2 + len(c.key) + len(c.value)
	}
	r := run{data: make([]byte, 0, size), ends: make([]uint32, 0, len(changes))}
	for _, c := range changes {
		r.add(c)
	}
	return r
}

func (r *run) add(c change) {
	head := uint64(len(c.key)) << 1
	if c.value == nil {
		head++
	}
	r.data = append(append(binary.AppendUvarint(r.data, head), c.key...), c.value...)
	r.ends = append(r.ends, uint32(len(r.data)))
}

// seal frees unused room, and builds the filter.
func (r *run) seal() {
	if cap(r.data) > len(r.data)+len(r.data)/8 {
		r.data, r.ends = slices.Clone(r.data), slices.Clone(r.ends)
	}
	r.keys = newFilter(2*int64(len(r.ends)), math.MaxInt64)
	for i := range r.ends {
		r.keys.add(r.at(i).key)
	}
}

func (r *run) size() int64 { return int64(len(r.data) + indexBytes*len(r.ends)) }

func (r *run) at(i int) change {
	var start uint32
	if i > 0 {
		start = r.ends[i-1]
	}
	stored := r.data[start:r.ends[i]:r.ends[i]]
	head, n := binary.Uvarint(stored)
	end := n + int(head>>1)
	if head&1 != 0 {
		return change{key: stored[n:]}
	}
	return change{stored[n:end:end], stored[end:]}
}

// search returns the index of the first change that is not before a key.
func (r *run) search(key []byte) (at int, found bool) {
	return sort.Find(len(r.ends), func(i int) int { return bytes.Compare(key, r.at(i).key) })
}
