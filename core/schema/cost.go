package schema

import (
	"math"

	"github.com/wasmill/wasmill/core/schema/jsondoc"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// The costs in this package are estimates of live memory in bytes. TestChargesCoverMemory compares them with the heap.
const (
	// growth is the memory per byte of a slice that is appended to: the old array and the new one exist together.
	growth = 3
	// frameBytes is the stack of one level of a recursive comparison or validation, with the room that Go reserves.
	frameBytes = 3 << 10
	// pairingBytes is what matching a changed value with its original takes for each JSON value. tracingBytes is added if
	// the match uses jsondoc.Value.Origins.
	pairingBytes, tracingBytes = 64, 160
)

// index parses text into doc.
func index(m *workmem.Meter, doc *jsondoc.Doc, text []byte) error {
	values := jsondoc.MaxValues(text)
	if err := m.Charge(values * jsondoc.NodeBytes); err != nil {
		return err
	}
	if cap(doc.Nodes) < values {
		doc.Nodes = make([]jsondoc.Node, 0, values)
	}
	return doc.Parse(text)
}

// treeCost returns the memory of a document that is unmarshaled into an interface value.
func treeCost(root jsondoc.Value) int { return valueCost(root) + len(root.Raw()) }

func valueCost(v jsondoc.Value) (bytes int) {
	const (
		boxBytes, elementBytes     = 16, 24
		mapBytes, groupBytes       = 48, 288
		groupSlots, largeSlotBytes = 8, 80
	)
	children := 0
	for child := range v.Children {
		bytes, children = bytes+valueCost(child), children+1
	}
	switch {
	case v.Is('['):
		return bytes + 2*boxBytes + children*elementBytes
	case !v.Is('{'):
		return boxBytes
	case children == 0:
		return mapBytes
	case children <= groupSlots:
		return bytes + mapBytes + groupBytes
	}
	return bytes + mapBytes + groupBytes + children*largeSlotBytes
}

// output charges a buffer as it grows, and limits its length.
type output struct {
	meter       *workmem.Meter
	paid, limit int // lengths of the buffer
}

// outputFor returns the output that appends the JSON of a payload to dst.
func outputFor(m *workmem.Meter, dst, payload []byte) output {
	return output{meter: m, paid: len(dst), limit: len(dst) + jsonLimit(payload)}
}

// unlimited returns an output that only the meter limits.
func unlimited(m *workmem.Meter, dst []byte) output {
	return output{meter: m, paid: len(dst), limit: math.MaxInt}
}

// admit is called with a length that the buffer has, or is about to have.
func (o *output) admit(length int) error {
	if length <= o.paid {
		return nil
	}
	return o.extend(length)
}

func (o *output) extend(length int) error {
	const step = 4 << 10
	if length > o.limit {
		return errExpands
	}
	paid := min(length+step, o.limit)
	if err := o.meter.Charge(growth * (paid - o.paid)); err != nil {
		return err
	}
	o.paid = paid
	return nil
}

// admitString is called before s is appended to a buffer of a length. Escapes can make a string six times as long.
func admitString[T string | []byte](o *output, length int, s T) error {
	const short = 1 << 10 // admitted after it is appended
	if len(s) <= short {
		return nil
	}
	return o.admit(length + jsondoc.StringSize(s))
}
