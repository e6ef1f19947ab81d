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
	d := decoder{rest: b}
	for counter := range t.counts {
		t.counts[counter] = d.number()
	}
	for counter := firstExplained; counter < counters; counter++ {
		if at := d.number(); at != 0 {
			t.explain(counter, event{at: time.UnixMilli(at), stage: d.text(), reason: d.text()})
		}
	}
	return t, d.rest, d.err
}

// decoder reads the fields of a stored form, and keeps the first error.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) number() int64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || n > math.MaxInt64 {
		d.err = ErrFormat
		return 0
	}
	d.rest = d.rest[size:]
	return int64(n)
}

func (d *decoder) text() (s string) {
	if n := d.number(); n > int64(min(len(d.rest), maxTextBytes)) {
		d.err = ErrFormat
	} else {
		s, d.rest = string(d.rest[:n]), d.rest[n:]
	}
	return s
}
