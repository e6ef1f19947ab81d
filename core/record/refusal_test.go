package record

import (
	"bytes"
	"errors"
	"math"
	"testing"
)

// TestRefusalsSayWhatIsWrong: the texts reach producers, who look for the fault with the numbers in them.
func TestRefusalsSayWhatIsWrong(t *testing.T) {
	good := build(t, BuilderOptions{}, sample(1, 1))
	first := []byte{12, 0, 0, 0, 1, 1, 0}
	second := func(record ...byte) func() error {
		b := raw(t, 2, 1, append(bytes.Clone(first), record...)...)
		b.SetBaseOffset(7)
		return func() error { return b.Validate(Limits{}) }
	}
	split := func(n int) func() error {
		return func() error { _, _, err := Split(good[:n]); return err }
	}
	var w Builder
	built := func(o BuilderOptions, deltas ...int32) func() error {
		return func() error {
			w.Reset(o)
			for _, delta := range deltas {
				w.Append(Record{OffsetDelta: delta})
			}
			_, err := w.Build(nil)
			return err
		}
	}
	filled := func() error {
		w.resetLike(good)
		w.Append(Record{})
		w.Append(Record{OffsetDelta: 1})
		_, err := w.Build(nil)
		return err
	}
	for want, refused := range map[string]func() error{
		"record batch is truncated: 7 bytes left, need 61":                                              split(7),
		"batch at offset 0: record batch is truncated: 8 bytes left, need 61":                           split(8),
		"batch at offset 0: record batch has a wrong length field: 0, the minimum is 49":                func() error { _, _, err := Split(make([]byte, 12)); return err },
		"batch at offset 0: record batch has a wrong length field: 62, but 61 bytes follow":             func() error { return good[:len(good)-1].Validate(Limits{}) },
		"batch at offset 7: record 1: malformed record: length 7 with 7 bytes left":                     second(14, 0, 0, 2, 1, 1, 0),
		"batch at offset 7: record 1: malformed record: fields reach beyond its 7 bytes":                second(12, 0, 0, 2, 9, 1, 0),
		"batch at offset 7: record 1: malformed record: 1 headers in 0 bytes":                           second(12, 0, 0, 2, 1, 1, 2),
		"batch at offset 7: record 1: malformed record: 1 bytes after the last header":                  second(18, 0, 0, 2, 1, 1, 2, 0, 1, 0),
		"batch at offset 7: record 2: malformed record: 3 bytes after the last record":                  second(12, 0, 0, 2, 1, 1, 0, 1, 2, 3),
		"batch at offset 7: record 1: record offsets are out of order: offset delta 2, expected 1 to 1": second(12, 0, 0, 4, 1, 1, 0),
		"record batch cannot be built: offset delta 5 after 5":                                          built(BuilderOptions{KeepDeltas: true}, 5, 5),
		"record batch cannot be built: last offset delta 0 below the last record's 1":                   filled,
		"record batch cannot be built: offset delta -2147483648 after 2147483647":                       built(BuilderOptions{KeepDeltas: true}, math.MaxInt32, math.MinInt32),
	} {
		if err := refused(); err == nil || err.Error() != want {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
}

// TestProducerFields compares what is refused with the rule, for every combination.
func TestProducerFields(t *testing.T) {
	plain := build(t, BuilderOptions{}, sample(1, 1))
	for _, transactional := range []bool{false, true} {
		for _, id := range []int64{-2, -1, 0, 1} {
			for _, epoch := range []int16{-1, 0, 1} {
				for _, sequence := range []int32{-1, 0, 1} {
					b := with(plain, func(b Batch) {
						put64(offProducerID, id)(b)
						put16(offProducerEpoch, uint16(epoch))(b)
						put32(offBaseSequence, sequence)(b)
						if transactional {
							put16(offAttributes, uint16(AttrTransactional))(b)
						}
					})
					fits := id == -1 && !transactional || id >= 0 && epoch >= 0 && sequence >= 0
					if err := b.ValidateProduced(Limits{}); (err == nil) != fits || err != nil && !errors.Is(err, ErrProducer) {
						t.Errorf("id %d, epoch %d, sequence %d, transactional %t: %v", id, epoch, sequence, transactional, err)
					}
				}
			}
		}
	}
}

// TestFirstFaultIsReported: what comes after a fault in a batch is not looked at.
func TestFirstFaultIsReported(t *testing.T) {
	unfit := []byte{12, 0, 0, 0, 3, 1, 0}
	for name, c := range map[string]struct {
		record []byte
		want   error
	}{
		"offset":       {[]byte{12, 0, 0, 8, 1, 1, 0}, ErrOffsets},
		"headers":      {[]byte{20, 0, 0, 0, 1, 1, 4, 0, 1, 0, 1}, ErrTooLarge},
		"header's key": {[]byte{16, 0, 0, 0, 1, 1, 2, 1, 1}, ErrRecord},
	} {
		b := raw(t, 2, 1, append(c.record, unfit...)...)
		limits := Limits{MaxBatchHeaders: 1}
		_, kept := new(Decoder).decodeProduced(clone(b), nil, limits)
		for _, err := range []error{b.Validate(limits), b.ValidateProduced(limits), kept} {
			if want := "batch at offset 0: record 0: "; !errors.Is(err, c.want) || !bytes.HasPrefix([]byte(err.Error()), []byte(want)) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
