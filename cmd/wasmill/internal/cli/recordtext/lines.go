package recordtext

import (
	"bytes"
	"iter"
)

// Lines yields the lines of a file that are not blank, with their numbers from 1. It accepts CRLF.
func Lines(text []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for i, line := range bytes.Split(text, []byte{'\n'}) {
			if len(bytes.TrimSpace(line)) > 0 && !yield(i+1, bytes.TrimSuffix(line, []byte{'\r'})) {
				return
			}
		}
	}
}
