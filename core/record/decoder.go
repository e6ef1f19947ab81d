package record

import (
	"math"
	"slices"
	"sync"
)

const (
	// What a decoder keeps between batches: a rare large batch must not occupy memory for good.
	maxKeptScratch = 4 << 20 // bytes
	maxKeptHeaders = 1 << 16 // headers of 48 bytes
)

// decoders serve those that validate without a Decoder of their own.
var decoders = sync.Pool{New: func() any { return new(Decoder) }}

// Decoder reads the records of batches, one batch at a time, and owns the memory for decompressing
// them. The zero Decoder works, with StoredLimits. Not for concurrent use.
//
// It does not look at the checksum: CheckHeader or Validate come first for bytes from outside.
// Bytes that were never checked cannot make it panic or allocate beyond its limits either.
type Decoder struct {
	limits  Limits
	scratch []byte
	headers []RecordHeader
	records []byte // the encoded records of the batch decoded last, uncompressed
	ends    []int  // where each of them ends in records
	newest  int64  // their greatest timestamp
}

// NewDecoder returns a decoder that refuses batches over the limits.
func NewDecoder(l Limits) *Decoder { return &Decoder{limits: l.withDefaults()} }

// kept is the memory of s, or none if it is more than most elements.
func kept[T any](s []T, most int) []T {
	if cap(s) > most {
		return nil
	}
	return s[:0]
}

// release returns a pooled decoder.
func (d *Decoder) release() {
	d.scratch = kept(d.scratch, maxKeptScratch)
	decoders.Put(d)
}

// Decode appends the records of b to dst, growing it when its capacity does not suffice. Keys,
// values and headers alias b or the decoder and are valid until the decoder's next call. On error
// dst comes back as it was.
func (d *Decoder) Decode(b Batch, dst []Record) ([]Record, error) { return d.decode(b, dst, false) }

// decodeProduced is ValidateProduced and Decode in one walk over the records.
func (d *Decoder) decodeProduced(b Batch, dst []Record, l Limits) ([]Record, error) {
	d.limits = l.withDefaults()
	if err := b.checkHeader(&d.limits); err != nil {
		return dst, err
	}
	if err := b.checkProducedHeader(); err != nil {
		return dst, err
	}
	records, err := d.decode(b, dst, true)
	if err != nil {
		return dst, err
	}
	b.setMaxTimestamp(d.newest)
	return records, nil
}

// decode is Decode; produced demands that offset deltas equal the records' places.
func (d *Decoder) decode(b Batch, dst []Record, produced bool) ([]Record, error) {
	c, err := d.cursor(b)
	if err != nil {
		return dst, err
	}
	headers := kept(d.headers, maxKeptHeaders)
	out := plainRecords{records: slices.Grow(dst, c.count), ends: slices.Grow(d.ends[:0], c.count)}
	for least := int64(0); ; least = int64(c.offsetDelta) + 1 {
		least = c.skipPlain(least, math.MaxInt32, &out)
		if !c.next() || produced && !c.checkDelta(least, least) {
			break
		}
		r := Record{
			OffsetDelta: c.offsetDelta, Attributes: c.attributes, Timestamp: c.timestamp(),
			Key: c.key, Value: c.value,
		}
		if c.headerCount > 0 {
			from := len(headers)
			if !c.checkHeaderCount(from+int(c.headerCount), d.limits.MaxBatchHeaders) {
				break
			}
			if need := from + int(c.headerCount); need > cap(headers) && from > 0 { // earlier records keep the old array alive
				headers = append(make([]RecordHeader, 0, min(4*need, d.limits.MaxBatchHeaders)), headers...)
			}
			if headers, err = c.appendHeaders(headers); err != nil {
				break
			}
			r.Headers = headers[from:len(headers):len(headers)]
		}
		*out.add(c.end) = r
	}
	d.ends = out.ends
	d.headers, d.records, d.newest = headers, c.section, c.newest
	if c.err != nil {
		return dst, c.err
	}
	return out.records, nil
}

// cursor starts a walk over the records of b, decompressing them if need be. The cursor is valid
// until the decoder's next call.
func (d *Decoder) cursor(b Batch) (cursor, error) {
	if d.limits.MaxRecords == 0 {
		d.limits = StoredLimits()
	}
	if err := b.checkShape(); err != nil {
		return cursor{}, err
	}
	section, err := d.section(b)
	if err != nil {
		return cursor{}, err
	}
	return newCursor(b, section, &d.limits)
}

// section is the uncompressed bytes of b's records.
func (d *Decoder) section(b Batch) ([]byte, error) {
	payload := b.Payload()
	if b.Codec() == CodecNone || len(payload) == 0 {
		return payload, nil
	}
	d.scratch = kept(d.scratch, maxKeptScratch)
	out, err := decompress(d.scratch, b.Codec(), payload, d.limits.MaxDecompressedBytes)
	if cap(out) > cap(d.scratch) {
		d.scratch = out
	}
	if err != nil {
		return nil, batchError(b, err, "codec %s, %d bytes", b.Codec(), len(payload))
	}
	return out, nil
}
