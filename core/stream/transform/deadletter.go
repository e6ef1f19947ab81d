package transform

import (
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// fitDeadLetter is Fits for a stage's dead letter. The diagnostic headers do not count against max.message.bytes.
// If they exceed the limits that apply to every topic, they are removed, last first. The record itself stays whole.
func (t Topic) fitDeadLetter(letter *record.Record, codec record.Codec) error {
	original := *letter
	for i, h := range slices.Backward(letter.Headers) {
		if string(h.Key) == pipeline.HeaderCode { // the first diagnostic header
			original.Headers = letter.Headers[:i]
			break
		}
	}
	largest := Topic{MaxMessageBytes: limits.MaxBatchBytes}
	for len(letter.Headers) > len(original.Headers) && largest.Fits(letter, codec) != nil {
		letter.Headers = letter.Headers[:len(letter.Headers)-1]
	}
	return t.Fits(&original, codec)
}
