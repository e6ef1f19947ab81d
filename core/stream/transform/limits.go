package transform

import (
	"errors"
	"fmt"
	"sync"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// limits are those of every batch that the broker makes itself, as of every one that it takes from outside.
var limits = record.DefaultLimits()

// singles are builders for Fits.
var singles = sync.Pool{New: func() any { return new(record.Builder) }}

// Fits refuses a record that the topic cannot store, with MESSAGE_TOO_LARGE: one that is over max.message.bytes in a batch
// of its own, as the codec leaves it. So what is compressed is measured by what it takes, as Kafka does.
func (t Topic) Fits(r *record.Record, codec record.Codec) error {
	size := record.SizeAlone(r)
	err := limits.Check(r)
	if err == nil && size > t.MaxMessageBytes {
		err = sizeError(size, t)
		if codec != record.CodecNone {
			err = t.fitsCompressed(r, codec)
		}
	}
	if err == nil {
		return nil
	}
	return errcode.New(errcode.MessageTooLarge, "the record is too large for topic %q: %w", t.Name, err)
}

func (t Topic) fitsCompressed(r *record.Record, codec record.Codec) error {
	w := singles.Get().(*record.Builder)
	defer singles.Put(w)
	w.Reset(record.BuilderOptions{Codec: codec})
	w.Append(*r)
	_, err := w.BuildWithin(nil, t.MaxMessageBytes)
	return err
}

// sizeError says how large a record is, and how large the topic allows.
func sizeError(size int, t Topic) error {
	return fmt.Errorf("%w: %d bytes, max.message.bytes is %d", errTooLarge, size, t.MaxMessageBytes)
}

var errTooLarge = errors.New("its batch would be too large")
