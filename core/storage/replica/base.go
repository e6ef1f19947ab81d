package replica

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// base is where a log begins: after the entry with this index and term, with records from offset on.
type base struct {
	index, term uint64
	offset      int64
}

func baseOf(l RecordLog) base {
	index, term, offset := l.Base()
	return base{index: index, term: term, offset: offset}
}

// baseHeader stands before the state of a base snapshot: one whose index is that of a log's base, while its
// state may include later entries. docs/formats/snapshot.md has the byte table.
type baseHeader struct {
	base
	state uint64 // index of the last entry that the state includes, at least that of the base
	// compacted means that the log has records before its base. They are sent between the header and the state, with
	// their size before them, and not kept with the snapshot.
	compacted bool
}

const (
	baseMagic      = "WMBASE01"
	baseHeaderSize = 48
	baseCompacted  = 1 // flag
)

// errBaseHeader refuses a snapshot that a leader sends without a sound header. A leader whose version knows no
// base snapshots sends such ones: its state would be taken for that of the base.
var errBaseHeader = errors.New("the snapshot has no log base")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (h baseHeader) encode() []byte {
	le := binary.LittleEndian
	b := make([]byte, 0, baseHeaderSize)
	b = append(b, baseMagic...)
	flags := uint32(0)
	if h.compacted {
		flags = baseCompacted
	}
	b = le.AppendUint32(b, flags)
	b = le.AppendUint64(b, h.index)
	b = le.AppendUint64(b, h.term)
	b = le.AppendUint64(b, uint64(h.offset))
	b = le.AppendUint64(b, h.state)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeBaseHeader reads what encode wrote.
func decodeBaseHeader(b []byte) (baseHeader, error) {
	le := binary.LittleEndian
	var h baseHeader
	if len(b) < baseHeaderSize || string(b[:len(baseMagic)]) != baseMagic {
		return h, fmt.Errorf("%w: it begins with %q", errBaseHeader, b[:min(len(b), len(baseMagic))])
	}
	if want, got := le.Uint32(b[baseHeaderSize-4:]), crc32.Checksum(b[:baseHeaderSize-4], castagnoli); want != got {
		return h, fmt.Errorf("%w: the checksum of its header is %08x, stored %08x", errBaseHeader, got, want)
	}
	h.index, h.term, h.offset = le.Uint64(b[12:]), le.Uint64(b[20:]), int64(le.Uint64(b[28:]))
	h.state, h.compacted = le.Uint64(b[36:]), le.Uint32(b[8:]) == baseCompacted
	if le.Uint32(b[8:]) > baseCompacted || h.index == 0 || h.term == 0 || h.offset < 0 || h.state < h.index {
		return h, fmt.Errorf("%w: base %d of term %d, offset %d, state up to %d", errBaseHeader, h.index, h.term, h.offset, h.state)
	}
	return h, nil
}

// readBaseHeader reads the header, if the data begins with one, and returns a reader of the state.
func readBaseHeader(data io.Reader) (h baseHeader, found bool, state io.Reader, err error) {
	buffered := bufio.NewReader(data)
	head, err := buffered.Peek(baseHeaderSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return h, false, nil, err
	}
	if !bytes.HasPrefix(head, []byte(baseMagic)) {
		return h, false, buffered, nil
	}
	if h, err = decodeBaseHeader(head); err != nil {
		return h, false, nil, err
	}
	_, err = buffered.Discard(baseHeaderSize)
	return h, true, buffered, err
}
