package members

import (
	"bytes"
	"math"
)

// constantBytes is the length of the longest number that may well be a constant of the module, or the result of rounding.
const constantBytes = 12

// restoreDigits replaces the float v, which begins at an index of the output, with the longer number of the input that the module
// has read as v. A script could otherwise not copy or rename a decimal.
func (w *writer) restoreDigits(v float64, start int) {
	if w.err != nil || len(w.out)-start <= constantBytes {
		return
	}
	if w.fractions == nil {
		w.indexFractions()
	}
	if text := w.fractions[math.Float64bits(v)]; len(text) > len(w.out)-start {
		w.out = append(w.out[:start], text...)
	}
}

// indexFractions finds the long floats of a dynamic frame. A float that stands for several texts has none.
func (w *writer) indexFractions() {
	w.fractions = map[uint64][]byte{}
	w.spend(len(w.text))
	for i := range w.places {
		at := &w.places[i]
		if text := w.text[at.from:at.to]; len(text) > constantBytes && w.frame[at.at] == tagFloat {
			bits := le.Uint64(w.frame[at.at+1:])
			if other, seen := w.fractions[bits]; seen && !bytes.Equal(other, text) {
				text = nil
			}
			w.fractions[bits] = text
		}
	}
}
