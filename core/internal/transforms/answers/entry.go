package answers

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// See docs/formats/answers.md.
const (
	formatVersion = 1
	chunkBytes    = 256 << 10
	keyMore       = "+"
	keyLast       = "."
)

// ErrFormat is returned for stored answers that this version cannot read.
var ErrFormat = errors.New("malformed answers")

// Entry is the answers for the source offsets from Begin up to End.
type Entry struct {
	Version    uint64 // of the derivation
	Begin, End int64
	Answers    Set
	Offset     int64 // of its first record in the answer log; not stored
}

// Batches returns the entry as record batches, each with one record, and their number.
func (e *Entry) Batches(now time.Time) (data []byte, records int64, err error) {
	var w record.Builder
	for rest := e.encode(); len(rest) > 0; records++ {
		key, size := keyLast, len(rest)
		if size > chunkBytes {
			key, size = keyMore, chunkBytes
		}
		w.Reset(record.BuilderOptions{})
		w.Append(record.Record{Timestamp: now.UnixMilli(), Key: []byte(key), Value: rest[:size]})
		if data, err = w.Build(data); err != nil {
			return nil, 0, err
		}
		rest = rest[size:]
	}
	return data, records, nil
}

func (e *Entry) encode() []byte {
	b := append(make([]byte, 0, e.Answers.bytes), formatVersion)
	for _, n := range []uint64{e.Version, uint64(e.Begin), uint64(e.End)} {
		b = binary.AppendUvarint(b, n)
	}
	for q, a := range e.Answers.all {
		b = binary.AppendUvarint(append(b, byte(a.kind)), uint64(q.stage))
		b = appendField(appendField(appendField(b, q.table), q.key), a.value)
	}
	return b
}

func appendField[T string | []byte](b []byte, field T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// decode returns an entry that refers to b.
func decode(b []byte) (e Entry, err error) {
	number := func(most uint64) uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > most {
			b, err = nil, ErrFormat
			return 0
		}
		b = b[size:]
		return n
	}
	field := func() (content []byte) {
		size := number(math.MaxInt32)
		if size > uint64(len(b)) {
			b, err = nil, ErrFormat
			return nil
		}
		content, b = slices.Clip(b[:size]), b[size:]
		return content
	}
	if version := number(math.MaxUint64); version != formatVersion {
		return e, fmt.Errorf("%w: version %d, this broker supports %d", ErrFormat, version, formatVersion)
	}
	e.Version, e.Begin, e.End = number(math.MaxUint64), int64(number(math.MaxInt64)), int64(number(math.MaxInt64))
	for len(b) > 0 {
		k, stage := kind(number(uint64(kindFailed))), int(number(math.MaxInt32))
		table, key, value := field(), field(), field()
		e.Answers.add(question{stage, string(table), string(key)}, answer{k, value})
	}
	return e, err
}

// Fetch reads an answer log partition from an offset. It returns the offset to continue at.
type Fetch = func(ctx context.Context, offset int64) (batches []byte, next int64, err error)

// Read returns the entries of an answer log partition, oldest first, and its end offset.
func Read(ctx context.Context, fetch Fetch) (entries []Entry, end int64, err error) {
	r := reader{decoder: record.NewDecoder(record.StoredLimits())}
	for {
		batches, next, err := fetch(ctx, end)
		if err != nil {
			return nil, 0, err
		}
		if next <= end {
			break
		}
		if err := r.add(batches); err != nil {
			return nil, 0, fmt.Errorf("after offset %d: %w", end, err)
		}
		end = next
	}
	if r.pending.Len() > 0 {
		return nil, 0, fmt.Errorf("%w: the entry at offset %d has no end", ErrFormat, r.first)
	}
	return r.entries, end, nil
}

// reader joins records into entries.
type reader struct {
	decoder *record.Decoder
	entries []Entry
	pending bytes.Buffer
	first   int64 // the offset of pending
}

func (r *reader) add(batches []byte) error {
	for batch, err := range record.All(batches) {
		if err != nil {
			return err
		}
		records, err := r.decoder.Decode(batch, nil)
		if err != nil {
			return err
		}
		if len(records) != 1 || string(records[0].Key) != keyMore && string(records[0].Key) != keyLast {
			return ErrFormat
		}
		if r.pending.Len() == 0 {
			r.first = batch.BaseOffset()
		}
		if r.pending.Write(records[0].Value); string(records[0].Key) == keyLast {
			e, err := decode(r.pending.Bytes())
			if err != nil {
				return err
			}
			e.Offset = r.first
			r.entries, r.pending = append(r.entries, e), bytes.Buffer{}
		}
	}
	return nil
}
