// Package journal is the file in which small appends to many logs become durable with one sync. It holds copies of bytes
// that were also written to segments, until those segments are synced. docs/formats/journal.md describes the format.
package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	version = 1
	// pageSize aligns blocks, so that no commit rewrites the page of an earlier one.
	pageSize = 4 << 10

	halfHeaderSize   = 36
	blockHeaderSize  = 16
	recordHeaderSize = 32

	// MinBytes and MaxBytes bound the size of a journal.
	MinBytes = 16 * pageSize
	MaxBytes = 1 << 30
)

// ErrDamaged means that records which were durable cannot be read.
var ErrDamaged = errors.New("the journal is damaged")

var (
	magic      = []byte("WMJOURNL")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

// Place says where the bytes of a record belong. Within one salt and generation, the bytes at a position never change.
// Records can therefore be applied in any order and any number of times.
type Place struct {
	Dir            string // of the log, relative to the journal's directory
	Sequence, Salt uint64 // of the segment
	Generation     uint32 // of the segment's latest cut
	Pos            uint32
}

// Record is one append.
type Record struct {
	Place
	Data []byte
}

func halfHeader(salt uint64, size int64) []byte {
	b := le.AppendUint32(bytes.Clone(magic), version)
	b = le.AppendUint32(b, 0)
	b = le.AppendUint64(b, salt)
	b = le.AppendUint64(b, uint64(size))
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func appendRecord(dst []byte, p Place, data [][]byte, size int) []byte {
	dst = le.AppendUint64(dst, p.Sequence)
	dst = le.AppendUint64(dst, p.Salt)
	dst = le.AppendUint32(dst, p.Generation)
	dst = le.AppendUint32(dst, p.Pos)
	dst = le.AppendUint32(dst, uint32(len(p.Dir)))
	dst = le.AppendUint32(dst, uint32(size))
	dst = append(dst, p.Dir...)
	for _, piece := range data {
		dst = append(dst, piece...)
	}
	return dst
}

// finishBlock fills in the header at the start of b and pads b to whole pages.
func finishBlock(b []byte, salt uint64) []byte {
	le.PutUint64(b, salt)
	le.PutUint32(b[12:], uint32(len(b)-blockHeaderSize))
	le.PutUint32(b[8:], crc32.Checksum(b[12:], castagnoli))
	return append(b, make([]byte, wholePages(len(b))-len(b))...)
}

func wholePages(n int) int { return (n + pageSize - 1) &^ (pageSize - 1) }

// Read returns the records of a journal that no process writes. A missing file has none.
func Read(fsys vfs.FS, name string) ([]Record, error) {
	f, err := fsys.OpenReadOnly(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size < MinBytes || size > MaxBytes || size%(2*pageSize) != 0 {
		return nil, fmt.Errorf("%w: %s has %d bytes", ErrDamaged, name, size)
	}
	var records []Record
	for _, base := range []int64{0, size / 2} {
		half := make([]byte, size/2)
		if _, err := io.ReadFull(io.NewSectionReader(f, base, size/2), half); err != nil {
			return nil, err
		}
		var pos int
		if records, pos, err = readHalf(records, half); err != nil {
			return nil, fmt.Errorf("%w: %s at byte %d: %w", ErrDamaged, name, base+int64(pos), err)
		}
	}
	return records, nil
}

// readHalf appends the records of one half. pos is the position of an error.
func readHalf(records []Record, half []byte) (_ []Record, pos int, err error) {
	salt := le.Uint64(half[16:])
	if !bytes.Equal(half[:halfHeaderSize], halfHeader(salt, int64(len(half)))) {
		return nil, 0, errors.New("the header fails validation")
	}
	for pos = pageSize; pos < len(half); {
		body, ok := blockBody(half[pos:], salt)
		if !ok {
			break
		}
		if records, err = readRecords(records, body); err != nil {
			return nil, pos, err
		}
		pos += wholePages(blockHeaderSize + len(body))
	}
	// A block is written only when the previous one is durable, so only the last block can be torn.
	for later := pos + pageSize; later < len(half); later += pageSize {
		if le.Uint64(half[later:]) == salt {
			return nil, pos, errors.New("a block fails validation, but a later one was written")
		}
	}
	return records, 0, nil
}

func blockBody(b []byte, salt uint64) (body []byte, ok bool) {
	end := blockHeaderSize + int64(le.Uint32(b[12:]))
	if le.Uint64(b) != salt || end > int64(len(b)) || crc32.Checksum(b[12:end], castagnoli) != le.Uint32(b[8:]) {
		return nil, false
	}
	return b[blockHeaderSize:end], true
}

func readRecords(records []Record, b []byte) ([]Record, error) {
	for len(b) > 0 {
		if len(b) < recordHeaderSize {
			return nil, io.ErrUnexpectedEOF
		}
		data := recordHeaderSize + int64(le.Uint32(b[24:]))
		end := data + int64(le.Uint32(b[28:]))
		if end > int64(len(b)) {
			return nil, io.ErrUnexpectedEOF
		}
		p := Place{
			Dir: string(b[recordHeaderSize:data]), Sequence: le.Uint64(b), Salt: le.Uint64(b[8:]),
			Generation: le.Uint32(b[16:]), Pos: le.Uint32(b[20:]),
		}
		if !fs.ValidPath(p.Dir) {
			return nil, fmt.Errorf("a record names the directory %q", p.Dir)
		}
		records, b = append(records, Record{p, b[data:end]}), b[end:]
	}
	return records, nil
}
