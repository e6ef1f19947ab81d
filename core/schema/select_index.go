package schema

import (
	"sync/atomic"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
)

// Index shows that a value is valid, and locates its top-level fields. It serves every Selection of the compiled schema that
// made it. It is a slice of numbers, so that a caller can keep many in one array.
type Index []int32

// The elements of an Index.
const (
	indexStamp  = iota // identifies the compiled schema
	indexCost          // an upper bound of the JSON, apart from the content of strings and bytes
	indexBounds        // from here on, the offset of each field in the payload, and the end of the last
)

var stamps atomic.Int32

// newStamp distinguishes compiled schemas. An id does not: it can be deleted and imported again between two stages.
func newStamp() int32 { return stamps.Add(1) }

// field returns the range of a field. Its position is that in the encoding.
func (x Index) field(position int) jsondoc.Span {
	return jsondoc.Span{From: x[indexBounds+position], To: x[indexBounds+position+1]}
}

// resize accounts for a field that has grown by some bytes, or shrunk.
func (x Index) resize(position, by int) {
	if by == 0 {
		return
	}
	for i := indexBounds + position + 1; i < len(x); i++ {
		x[i] += int32(by)
	}
}
