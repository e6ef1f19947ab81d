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

// Checkpoint returns the committed changes of a table as record batches for the changelog, and as a batch for the copy.
// The table must not change before that batch is applied.
func (c *Copy) Checkpoint(table *state.Table, position int64, now time.Time) (data []byte, local *Batch, err error) {
	local = &Batch{copy: c, checkpoint: make([]change, 0, table.Changed())}
	total := state.FramingBytes + markerBytes
	for key, value := range table.BorrowChanges() {
		local.checkpoint = append(local.checkpoint, change{key, value})
		total += state.FramingBytes + len(key) + len(value)
	}
	data = make([]byte, 0, total+(total/batchBytes+1)*record.HeaderSize)
	w := builders.Get().(*record.Builder)
	defer builders.Put(w)
	w.Reset(record.BuilderOptions{})
	size := 0
	for _, changed := range local.checkpoint {
		w.AppendRef(&record.Record{Timestamp: now.UnixMilli(), Key: changed.key, Value: changed.value})
		if size += len(changed.key) + len(changed.value); size >= batchBytes {
			if data, err = w.Build(data); err != nil {
				return nil, nil, err
			}
			w.Reset(record.BuilderOptions{})
			size = 0
		}
	}
	marker := Marker{Position: position, Usage: table.Usage()}
	w.Append(record.Record{Timestamp: now.UnixMilli(), Key: []byte(markerKey), Value: marker.encode()})
	data, err = w.Build(data)
	return data, local, err
}

// Fetch reads a changelog partition from an offset. It returns the offset to continue at.
type Fetch func(ctx context.Context, offset int64) (batches []byte, next int64, err error)

// Load fills an empty copy from a whole changelog, which must reach the source offset position. It returns the last
// marker. A position of -1 means that there is no checkpoint.
func (c *Copy) Load(ctx context.Context, fetch Fetch, position int64) (Marker, error) {
	decoder, marker := record.NewDecoder(record.StoredLimits()), Marker{Position: -1}
	at := int64(0)
	for position >= 0 {
		batches, next, err := fetch(ctx, at)
		if err != nil {
			return marker, err
		}
		if next <= at {
			break
		}
		local := c.NewBatch()
		if err := local.replay(decoder, batches, &marker); err != nil {
			return marker, errcode.New(errcode.CorruptMessage, "the changelog is unreadable after offset %d: %w", at, err).InStorage()
		}
		if err := local.Apply(ctx); err != nil {
			return marker, err
		}
		at = next
	}
	if marker.Position < position {
		return marker, fmt.Errorf("the changelog ends at offset %d, before the checkpoint of source offset %d", at, position)
	}
	return marker, c.RefreshFilter(ctx, marker.Usage.Keys)
}

func (b *Batch) replay(decoder *record.Decoder, batches []byte, marker *Marker) error {
	var records []record.Record
	for batch, err := range record.All(batches) {
		if err == nil {
			records, err = decoder.Decode(batch, records[:0])
		}
		for i := 0; i < len(records) && err == nil; i++ {
			switch r := &records[i]; {
			case string(r.Key) == markerKey:
				*marker, err = decodeMarker(r.Value)
			case state.Valid(r.Key, r.Value):
				b.Set(r.Key, r.Value)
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
