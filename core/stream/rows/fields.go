package rows

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/wasmill/wasmill/core/record"
)

// ErrFormat means that the state, a list or a tick is unreadable.
var ErrFormat = errors.New("malformed data of a derivation on rows; rebuild the derivation")

func appendInt(dst []byte, n int64) []byte {
	return protowire.AppendVarint(dst, protowire.EncodeZigZag(n))
}

func appendNullable(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 0)
	}
	return append(protowire.AppendVarint(dst, uint64(len(b))+1), b...)
}

func appendRecord(dst []byte, r *record.Record) []byte {
	return appendContent(appendNullable(appendInt(append(dst, byte(r.Attributes)), r.Timestamp), r.Key), r)
}

// appendContent appends the parts of a record whose change a reader must learn of.
func appendContent(dst []byte, r *record.Record) []byte {
	dst = protowire.AppendVarint(appendNullable(dst, r.Value), uint64(len(r.Headers)))
	for _, h := range r.Headers {
		dst = appendNullable(protowire.AppendBytes(dst, h.Key), h.Value)
	}
	return dst
}

// fields reads what the functions above have written, without copying it. After malformed data it returns zero values.
type fields struct {
	rest []byte
	err  *error // gets ErrFormat
}

func (f *fields) more() bool { return len(f.rest) > 0 }

func (f *fields) fail() { f.rest, *f.err = nil, ErrFormat }

func (f *fields) uint() uint64 {
	n, size := protowire.ConsumeVarint(f.rest)
	if size < 0 {
		f.fail()
		return 0
	}
	f.rest = f.rest[size:]
	return n
}

func (f *fields) int() int64 { return protowire.DecodeZigZag(f.uint()) }

func (f *fields) take(n uint64) []byte {
	if n > uint64(len(f.rest)) {
		f.fail()
		return nil
	}
	taken := f.rest[:n:n]
	f.rest = f.rest[n:]
	return taken
}

func (f *fields) byte() byte {
	if b := f.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (f *fields) fixed() uint64 {
	n, _ := protowire.ConsumeFixed64(f.take(8)) // take reports missing bytes
	return n
}

func (f *fields) id() (read id) {
	copy(read[:], f.take(idBytes))
	return read
}

func (f *fields) bytes() []byte { return f.take(f.uint()) }

func (f *fields) nullable() []byte {
	if n := f.uint(); n > 0 {
		return f.take(n - 1)
	}
	return nil
}

func (f *fields) record() record.Record {
	r := record.Record{Attributes: int8(f.byte()), Timestamp: f.int(), Key: f.nullable(), Value: f.nullable()}
	for n := f.uint(); n > 0 && *f.err == nil; n-- {
		r.Headers = append(r.Headers, record.RecordHeader{Key: f.bytes(), Value: f.nullable()})
	}
	return r
}
