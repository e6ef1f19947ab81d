package records

import (
	"context"
	"errors"
	"sync"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Renderer writes fetched records as JSON. It is safe for concurrent use.
type Renderer struct{ unpack *record.Budget }

// NewRenderer returns a Renderer that decompresses batches within a budget.
func NewRenderer(unpack *record.Budget) Renderer { return Renderer{unpack} }

// recordWriter writes the records of fetched batches as JSON.
type recordWriter struct {
	partition int32
	from      int64  // records before this offset are left out
	max       int    // bytes after which no further record is begun
	limit     int    // records after which none is begun; none if it is not positive
	text      bool   // keys and values are strings, whatever is in them
	between   byte   // separates records; 0 for nothing
	separate  bool   // the first one too, from what another partition gave
	events    bool   // records are events of a stream
	after     string // ends every record

	idBefore, idAfter []byte // around the record's place in an event's id: the places in other partitions

	unpack   *record.Budget
	memory   *wire.TextMemory
	start    int   // of what the present call appends
	count    int   // records written
	full     bool  // max was reached: the rest was left out
	fullNext int64 // offset of the first record left out
}

// newWriter makes a writer for one of the forms that show records one by one.
func (r Renderer) newWriter(memory *wire.TextMemory, partition int32, form string, maxBytes int) recordWriter {
	w := recordWriter{unpack: r.unpack, memory: memory, partition: partition, max: maxBytes}
	switch form {
	case wire.MediaJSON:
		w.between = ','
	case wire.MediaNDJSON:
		w.after = "\n"
	case wire.MediaSSE:
		w.events, w.after = true, "\n\n"
	}
	return w
}

// unpackers are the memory for taking batches apart.
var unpackers = sync.Pool{New: func() any { return new(record.Unpacker) }}

// appendAll appends the records of batches that are back to back. ctx bounds the wait for memory.
func (w *recordWriter) appendAll(ctx context.Context, dst, batches []byte) ([]byte, error) {
	u := unpackers.Get().(*record.Unpacker)
	defer func() {
		clear(u.Records[:cap(u.Records)])
		if cap(u.Records) <= keptRecords {
			unpackers.Put(u)
		}
	}()
	w.start = len(dst)
	if w.limit <= 0 {
		dst = w.memory.Expect(dst, min(len(batches)*3/2, w.max))
	}
	for b, err := range record.All(batches) {
		if err != nil {
			return dst, corrupt(w.partition, err)
		}
		if b.IsControl() || b.NextOffset() <= w.from {
			continue
		}
		if w.memory.Refused() { // by an earlier partition
			w.full, w.fullNext = true, w.from
			break
		}
		if err := u.Decode(ctx, w.unpack, b); err != nil {
			return dst, corrupt(w.partition, err)
		}
		dst = w.appendBatch(dst, b.BaseOffset(), u.Records)
		u.Release()
		if w.full {
			break
		}
	}
	return dst, nil
}

func (w *recordWriter) appendBatch(dst []byte, base int64, records []record.Record) []byte {
	for i := range records {
		offset := base + int64(records[i].OffsetDelta)
		if offset < w.from {
			continue
		}
		fits := w.count == 0 || len(dst)-w.start < w.max && w.count != w.limit
		if fits {
			dst, fits = w.memory.Admit(dst, textSize(&records[i])+len(w.idBefore)+len(w.idAfter))
		}
		if !fits {
			w.full, w.fullNext = true, offset
			break
		}
		dst = w.appendOne(dst, offset, &records[i])
	}
	return dst
}

func (w *recordWriter) appendOne(dst []byte, offset int64, r *record.Record) []byte {
	if (w.count > 0 || w.separate) && w.between != 0 {
		dst = append(dst, w.between)
	}
	w.count++
	if w.events {
		dst = append(append(dst, "id: "...), w.idBefore...)
		dst = append(appendPair(dst, w.partition, offset), w.idAfter...)
		dst = append(dst, "\ndata: "...)
	}
	dst = recordjson.AppendRecord(dst, w.partition, offset, r, w.text)
	return append(dst, w.after...)
}

// next is the offset to ask for after what was written.
func (w *recordWriter) next(fp *broker.FetchedPartition) int64 {
	if w.full {
		return w.fullNext
	}
	return fp.NextOffset
}

// corrupt is the error of stored bytes that cannot be taken apart.
func corrupt(partition int32, err error) error {
	var busy *errcode.Error
	if errors.As(err, &busy) { // there was no memory to look at them
		return busy
	}
	return errcode.New(errcode.CorruptMessage, "records of partition %d cannot be read: %w; fetch them as %s to skip them", partition, err, wire.MediaBatches).
		InStorage()
}

// textSize estimates the JSON form of a record. Escapes can make it longer; the excess is counted afterwards.
func textSize(r *record.Record) int {
	const perRecord, perHeader = 192, 32
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += perHeader + len(h.Key) + len(h.Value)
	}
	return perRecord + n + n/3
}
