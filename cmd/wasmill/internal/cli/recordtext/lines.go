package recordtext

import (
	"bytes"
	"iter"

	"golang.org/x/text/encoding/unicode"
)

// Lines yields the lines of a file that are not blank, with their numbers from 1. It accepts CRLF, and UTF-8 or UTF-16
// with a byte order mark.
func Lines(text []byte) iter.Seq2[int, []byte] {
	if utf8, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(text); err == nil {
		text = utf8
	}
	return func(yield func(int, []byte) bool) {
		for i, line := range bytes.Split(bytes.TrimPrefix(text, ByteOrderMark), []byte{'\n'}) {
			if len(bytes.TrimSpace(line)) > 0 && !yield(i+1, bytes.TrimSuffix(line, []byte{'\r'})) {
				return
			}
		}
	}
}
