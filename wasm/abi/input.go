package abi

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/wasmill/wasmill/core/record"
)

// Input is one batch for one call.
type Input struct {
	Topic         string
	Partition     int32
	Place         Place
	BaseTimestamp int64           // ms
	BaseOffset    int64           // offset of OffsetDelta 0; -1: not known yet
	Records       []record.Record // read only; an OffsetDelta of -1 has no offset
	Principal     string          // of the producer; empty if there is none
	Salt          Salt
	State         State   // of a stateful stage; else nil
	Tables        Tables  // of a stage that reads lookup tables; else nil
	Timer         bool    // the only record is a timer, whose key and timestamp are copied whatever the mask says
	Framed        bool    // the values are frames of declared fields; see sdk/spec/fields-v1.md
	Times         []int64 // for ExportBulk, the stream time of each record; else nil
}

// Salt distinguishes calls with equal topic, partition, base timestamp and first offset, so that they get different
// random bytes. The module does not see it.
type Salt struct {
	Batch uint64 // identifies a batch without offsets
	Stage int64
	// Set if the first record has no offset:
	Source int64 // offset, or index in the batch, of the input record that it comes from
	First  int64 // its index among the stage's records
}

func (in *Input) fields(mask Mask) Mask {
	if in.Timer {
		return mask | FieldKey | FieldTimestamp
	}
	return mask
}

// Size is how many bytes Encode writes.
func (in *Input) Size(mask Mask) (int, error) {
	mask = in.fields(mask)
	n := int64(inputHeaderSize) + int64(len(in.Records))*descriptorSize + int64(len(in.Topic)) + 8*int64(len(in.Times))
	for i := range in.Records {
		n += int64(RecordSize(&in.Records[i], mask))
	}
	if n > math.MaxInt32 {
		return 0, fmt.Errorf("encode %d records of %s/%d: %d bytes: %w", len(in.Records), in.Topic, in.Partition, n, ErrInputTooLarge)
	}
	return int(n), nil
}

// RecordSize is how many bytes r adds to an input besides its descriptor.
func RecordSize(r *record.Record, mask Mask) int {
	n := 0
	if mask&FieldKey != 0 {
		n += len(r.Key)
	}
	if mask&FieldValue != 0 {
		n += len(r.Value)
	}
	if mask&FieldHeaders != 0 {
		n += headersSize(r.Headers)
	}
	return n
}

// DescriptorSize is what each record of an input costs besides RecordSize, in bytes.
const DescriptorSize = descriptorSize

func headersSize(headers []record.RecordHeader) int {
	n := 8 * len(headers)
	for i := range headers {
		n += len(headers[i].Key) + len(headers[i].Value)
	}
	return n
}

// Encode writes the batch to the start of dst, which is usually the module's own memory, and returns the
// bytes written. dst must hold at least Size bytes. It allocates nothing.
func (in *Input) Encode(dst []byte, mask Mask) int {
	le, mask := binary.LittleEndian, in.fields(mask)
	at := inputHeaderSize + len(in.Records)*descriptorSize // where the next bytes go
	header := dst[:inputHeaderSize]
	le.PutUint32(header[0:], inputHeaderSize)
	le.PutUint32(header[4:], descriptorSize)
	le.PutUint32(header[8:], uint32(len(in.Records)))
	le.PutUint32(header[12:], uint32(mask))
	le.PutUint32(header[16:], uint32(in.Partition))
	le.PutUint32(header[20:], uint32(in.Place))
	le.PutUint64(header[24:], uint64(in.BaseTimestamp))
	le.PutUint32(header[32:], uint32(at))
	le.PutUint32(header[36:], uint32(len(in.Topic)))
	le.PutUint64(header[40:], 0)
	at += copy(dst[at:], in.Topic)
	for i := range in.Records {
		r := &in.Records[i]
		d := (*[descriptorSize]byte)(dst[inputHeaderSize+i*descriptorSize:])
		key, value, headers, count, timestamp := uint64(null<<32), uint64(null<<32), uint64(null<<32), 0, int64(0)
		if mask&FieldKey != 0 {
			key = place(r.Key, at)
			at += copyShort(dst[at:], r.Key)
		}
		if mask&FieldValue != 0 {
			value = place(r.Value, at)
			at += copy(dst[at:], r.Value)
		}
		if mask&FieldHeaders != 0 {
			if headers, count = 0, len(r.Headers); count > 0 {
				end := encodeHeaders(dst, at, r.Headers)
				headers, at = uint64(uint32(at))|uint64(end-at)<<32, end
			}
		}
		if mask&FieldTimestamp != 0 {
			timestamp = r.Timestamp
		}
		le.PutUint64(d[0:], key)
		le.PutUint64(d[8:], value)
		le.PutUint64(d[16:], headers)
		le.PutUint64(d[24:], uint64(count))
		le.PutUint64(d[32:], uint64(timestamp))
		le.PutUint64(d[40:], uint64(in.offset(r)))
	}
	if in.Timer {
		le.PutUint32(dst[inputHeaderSize+28:], flagTimer)
	}
	for _, now := range in.Times {
		le.PutUint64(dst[at:], uint64(now))
		at += 8
	}
	return at
}

// place is offset and length, as a descriptor has them, of a field that is written at the offset at.
func place(field []byte, at int) uint64 {
	switch {
	case len(field) > 0:
		return uint64(uint32(at)) | uint64(len(field))<<32
	case field == nil:
		return null << 32
	}
	return 0
}

// copyShort is copy into a dst that is long enough. It saves the call for the usual lengths of keys.
func copyShort(dst, src []byte) int {
	n := len(src)
	if n < 8 || n > 16 {
		return copy(dst, src)
	}
	*(*[8]byte)(dst), *(*[8]byte)(dst[n-8:]) = [8]byte(src), [8]byte(src[n-8:])
	return n
}

func encodeHeaders(dst []byte, at int, headers []record.RecordHeader) int {
	for i := range headers {
		h := &headers[i]
		valueLen := uint32(null)
		if h.Value != nil {
			valueLen = uint32(len(h.Value))
		}
		binary.LittleEndian.PutUint32(dst[at:], uint32(len(h.Key)))
		binary.LittleEndian.PutUint32(dst[at+4:], valueLen)
		at += 8
		at += copy(dst[at:], h.Key)
		at += copy(dst[at:], h.Value)
	}
	return at
}

func (in *Input) offset(r *record.Record) int64 {
	if in.BaseOffset < 0 || r.OffsetDelta < 0 {
		return -1
	}
	return in.BaseOffset + int64(r.OffsetDelta)
}

// Offset is the offset of record i, or -1.
func (in *Input) Offset(i int) int64 {
	if i >= len(in.Records) {
		return -1
	}
	return in.offset(&in.Records[i])
}
