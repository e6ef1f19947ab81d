package statestore

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/state"
)

// A checkpoint is one entry of a changelog partition: a record for each changed key, then the marker. See
// docs/formats/state.md.
const (
	markerKey     = "\x00"
	markerVersion = 1
	markerBytes   = 1 + 4*8
	batchBytes    = 256 << 10
)

// Marker ends a checkpoint.
type Marker struct {
	Position int64 // the state includes the source records before this offset
	Usage    state.Usage
}

func (m Marker) encode() []byte {
	b := []byte{markerVersion}
	for _, n := range []int64{m.Position, m.Usage.Bytes, m.Usage.Expiring, m.Usage.Keys} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

func decodeMarker(b []byte) (Marker, error) {
	if len(b) != markerBytes || b[0] != markerVersion {
		return Marker{}, fmt.Errorf("unknown checkpoint marker %.32x", b)
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[1+8*i:])) }
	return Marker{Position: at(0), Usage: state.Usage{Bytes: at(1), Expiring: at(2), Keys: at(3)}}, nil
}

// builders keep the memory in which checkpoints are encoded.
var builders = sync.Pool{New: func() any { return new(record.Builder) }}

// Checkpoint returns the committed changes of a table as record batches for the changelog.
func Checkpoint(table *state.Table, position int64, now time.Time) (data []byte, err error) {
	total := table.ChangedBytes() + state.FramingBytes + markerBytes
	data = make([]byte, 0, total+(total/batchBytes+1)*record.HeaderSize)
	w := builders.Get().(*record.Builder)
	defer builders.Put(w)
	w.Reset(record.BuilderOptions{})
	size := 0
	for key, value := range table.BorrowChanges() {
		w.AppendRef(&record.Record{Timestamp: now.UnixMilli(), Key: key, Value: value})
		if size += len(key) + len(value); size >= batchBytes {
			if data, err = w.Build(data); err != nil {
				return nil, err
			}
			w.Reset(record.BuilderOptions{})
			size = 0
		}
	}
	marker := Marker{Position: position, Usage: table.Usage()}
	w.Append(record.Record{Timestamp: now.UnixMilli(), Key: []byte(markerKey), Value: marker.encode()})
	return w.Build(data)
}

// Fetch reads a changelog partition from an offset. It returns the offset to continue at.
type Fetch func(ctx context.Context, offset int64) (batches []byte, next int64, err error)

// Load reads a whole changelog, which must reach the source offset position, into a table on top of an empty copy. It also returns
// the position of the last checkpoint. A position of -1 means that there is none.
func (c *Copy) Load(ctx context.Context, fetch Fetch, position int64) (_ *state.Table, reached int64, _ error) {
	l := loader{copy: c, table: state.NewTable(c, state.Usage{}), decoder: record.NewDecoder(record.StoredLimits()), marker: Marker{Position: -1}}
	at := int64(0)
	for position >= 0 {
		batches, next, err := fetch(ctx, at)
		if err != nil {
			return nil, 0, err
		}
		if next <= at {
			break
		}
		if err := l.add(ctx, batches, at); err != nil {
			return nil, 0, err
		}
		at = next
	}
	switch {
	case l.marker.Position < position:
		return nil, 0, fmt.Errorf("the changelog ends at offset %d, before the checkpoint of source offset %d", at, position)
	case l.table.Complete():
		return l.table, l.marker.Position, nil
	}
	c.countTable(0)
	return state.NewTable(c, l.marker.Usage), l.marker.Position, c.RefreshFilter(ctx, l.marker.Usage.Keys)
}

// loader fills a table while that is complete, and then its copy.
type loader struct {
	copy    *Copy
	table   *state.Table
	decoder *record.Decoder
	marker  Marker // the last one
}

// add takes the batches of a changelog from an offset on.
func (l *loader) add(ctx context.Context, batches []byte, offset int64) error {
	set, apply := l.table.Load, func(context.Context) error {
		l.copy.Fit(l.table)
		l.table.Checkpointed()
		return l.table.Err()
	}
	if !l.table.Complete() { // the table would read each key from the copy
		batch := l.copy.NewBatch()
		set, apply = batch.Set, batch.Apply
	}
	if err := l.replay(batches, set); err != nil {
		return errcode.New(errcode.CorruptMessage, "the changelog is unreadable after offset %d: %w", offset, err).InStorage()
	}
	return apply(ctx)
}

func (l *loader) replay(batches []byte, set func(key, value []byte)) error {
	var records []record.Record
	for batch, err := range record.All(batches) {
		if err == nil {
			records, err = l.decoder.Decode(batch, records[:0])
		}
		for i := 0; i < len(records) && err == nil; i++ {
			switch r := &records[i]; {
			case string(r.Key) == markerKey:
				l.marker, err = decodeMarker(r.Value)
			case state.Valid(r.Key, r.Value):
				set(r.Key, r.Value)
			default:
				err = fmt.Errorf("the record at offset %d has an unknown format", batch.BaseOffset()+int64(r.OffsetDelta))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
