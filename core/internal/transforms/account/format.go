package account

import (
	"encoding/binary"
	"errors"
	"math"
	"time"
)

// ErrFormat means that a stored tally cannot be read.
var ErrFormat = errors.New("malformed account")

// Append appends the stored form of the tally, which docs/formats/state.md specifies.
func (t Tally) Append(b []byte) []byte {
	for _, n := range t.counts {
		b = binary.AppendUvarint(b, uint64(n))
	}
	for counter := firstExplained; counter < counters; counter++ {
		e := t.event(counter)
		if e.at.UnixMilli() <= 0 {
			b = append(b, 0)
			continue
		}
		b = binary.AppendUvarint(b, uint64(e.at.UnixMilli()))
		for _, text := range []string{e.stage, e.reason} {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
	}
	return b
}

// Decode reads what Append wrote, and returns the bytes after it.
func Decode(b []byte) (t Tally, rest []byte, err error) {
	number := func() int64 {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > math.MaxInt64 {
			err = ErrFormat
			return 0
		}
		b = b[size:]
		return int64(n)
	}
	text := func() (s string) {
		if n := number(); n > int64(min(len(b), maxTextBytes)) {
			err = ErrFormat
		} else {
			s, b = string(b[:n]), b[n:]
		}
		return s
	}
	for counter := range t.counts {
		t.counts[counter] = number()
	}
	for counter := firstExplained; counter < counters; counter++ {
		if at := number(); at != 0 {
			t.explain(counter, event{at: time.UnixMilli(at), stage: text(), reason: text()})
		}
	}
	return t, b, err
}
