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
	b := append(make([]byte, 0, 1+3*binary.MaxVarintLen64+len(e.Answers.stored)), formatVersion)
	for _, n := range []uint64{e.Version, uint64(e.Begin), uint64(e.End)} {
		b = binary.AppendUvarint(b, n)
	}
	return append(b, e.Answers.stored...)
}

func appendField[T string | []byte](b []byte, field T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// fields reads the stored form. After an error, rest is empty.
type fields struct {
	rest []byte
	err  error
}

func (f *fields) number(most uint64) uint64 {
	n, size := binary.Uvarint(f.rest)
	if size <= 0 || n > most {
		f.rest, f.err = nil, ErrFormat
		return 0
	}
	f.rest = f.rest[size:]
	return n
}

func (f *fields) field() (content []byte) {
	size := f.number(math.MaxInt32)
	if size > uint64(len(f.rest)) {
		f.rest, f.err = nil, ErrFormat
		return nil
	}
	content, f.rest = slices.Clip(f.rest[:size]), f.rest[size:]
	return content
}

// answers reads the rest as answers. A question is valid during its visit.
func (f *fields) answers(visit func(question, answer)) {
	var q question
	for len(f.rest) > 0 {
		k, stage := kind(f.number(uint64(kindFailed))), int(f.number(math.MaxInt32))
		table, key, value := f.field(), f.field(), f.field()
		q = q.set(stage, string(table), key)
		visit(q, answer{k, value})
	}
}

func decode(b []byte) (e Entry, _ error) {
	f := fields{rest: b}
	if version := f.number(math.MaxUint64); version != formatVersion {
		return e, fmt.Errorf("%w: version %d, this broker supports %d", ErrFormat, version, formatVersion)
	}
	e.Version, e.Begin, e.End = f.number(math.MaxUint64), int64(f.number(math.MaxInt64)), int64(f.number(math.MaxInt64))
	f.answers(e.Answers.add)
	return e, f.err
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
