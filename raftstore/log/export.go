package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
)

// ErrExport is returned for exported entries that are malformed or out of order.
var ErrExport = errors.New("malformed exported entries")

// exportHeaderSize is the size of an exported entry without its data. docs/formats/backup.md has the byte table.
const exportHeaderSize = 36

// Exported is an entry with records, without the details that differ between replicas.
type Exported struct {
	BaseOffset, NextOffset int64
	Term                   uint64
	AppendedAt             int64  // ns since 1970
	Data                   []byte // record batches
}

func appendExportHeader(dst []byte, h *frameHeader) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint64(dst, uint64(h.baseOffset))
	dst = le.AppendUint64(dst, uint64(h.nextOffset))
	dst = le.AppendUint64(dst, h.term)
	dst = le.AppendUint64(dst, uint64(h.appendedAt))
	return le.AppendUint32(dst, h.dataLen)
}

// AppendExported appends an entry in the format of Pinned.Export.
func AppendExported(dst []byte, e Exported) []byte {
	h := frameHeader{baseOffset: e.BaseOffset, nextOffset: e.NextOffset, term: e.Term, appendedAt: e.AppendedAt, dataLen: uint32(len(e.Data))}
	return append(appendExportHeader(dst, &h), e.Data...)
}

// ExportedEntries iterates over the output of Pinned.Export. Each entry's Data aliases chunk. An error ends the
// iteration and wraps ErrExport.
func ExportedEntries(chunk []byte) iter.Seq2[Exported, error] {
	return func(yield func(Exported, error) bool) {
		le := binary.LittleEndian
		for b, next := chunk, int64(0); len(b) > 0; {
			if len(b) < exportHeaderSize || int64(le.Uint32(b[32:])) > int64(len(b)-exportHeaderSize) {
				yield(Exported{}, fmt.Errorf("%w: the entry after offset %d is truncated", ErrExport, next))
				return
			}
			end := exportHeaderSize + int(le.Uint32(b[32:]))
			e := Exported{
				BaseOffset: int64(le.Uint64(b)), NextOffset: int64(le.Uint64(b[8:])), Term: le.Uint64(b[16:]),
				AppendedAt: int64(le.Uint64(b[24:])), Data: b[exportHeaderSize:end],
			}
			if e.BaseOffset < next || e.NextOffset <= e.BaseOffset || len(e.Data) == 0 || len(e.Data) > maxFramePayload {
				yield(Exported{}, fmt.Errorf("%w: offsets %d to %d after %d", ErrExport, e.BaseOffset, e.NextOffset, next))
				return
			}
			if b, next = b[end:], e.NextOffset; !yield(e, nil) {
				return
			}
		}
	}
}
