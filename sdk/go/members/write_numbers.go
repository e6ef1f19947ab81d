package members

import "math"

// numbers finds the numbers of an input array by their value. They have no origin, and one that moves must keep its digits.
type numbers struct {
	array   int32 // its place; 0 outside an array
	indexed bool
	places  map[numberKey]int32 // of the first element with a value
}

// numberKey tells 2 from 2.0, as Python does.
type numberKey struct {
	bits    uint64 // of the nearest float64
	integer bool
}

// findNumber returns the place of an element of the current array that is nearest to v, or 0. It prefers one of the same kind.
func (w *writer) findNumber(v float64, integer bool) int32 {
	all := &w.numbers
	if all.array != 0 && !all.indexed {
		all.indexed = true
		w.indexNumbers(all.array)
	}
	if p := all.places[numberKey{math.Float64bits(v), integer}]; p != 0 {
		return p
	}
	return all.places[numberKey{math.Float64bits(v), !integer}]
}

func (w *writer) indexNumbers(array int32) {
	for p := array + 1; p < w.places[array].next; p = w.places[p].next {
		at := &w.places[p]
		var key numberKey
		switch n, first := w.plan.nodes[at.node], w.text[at.from]; {
		case first == '[':
			w.indexNumbers(p)
			continue
		case first != '-' && first-'0' > 9, n.kind != kindDynamic && n.kind != kindFloat:
			continue
		case n.kind == kindFloat:
			key.bits = le.Uint64(w.frame[int(at.at)+n.body():])
		default:
			key = numberKey{math.Float64bits(numberAt(w.frame[at.at:])), w.frame[at.at] == tagInt}
		}
		if w.numbers.places == nil {
			w.numbers.places = map[numberKey]int32{}
		}
		if w.numbers.places[key] == 0 {
			w.numbers.places[key] = p
		}
	}
}

// repeat writes the value of place p as the input spells it.
func (w *writer) repeat(p int32) {
	w.out = append(w.out, w.text[w.places[p].from:w.places[p].to]...)
}
