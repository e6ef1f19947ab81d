package recordjson

import (
	"bytes"
	"encoding/base64"
	"math"
	"unsafe"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// Reader reads records from JSON text: strictly, with the place of every fault. Set the exported fields
// before the first call. A Reader may be used again, and by one goroutine at a time.
type Reader struct {
	// Record is called with every record that was read, in their order. Its bytes alias the body.
	Record func(r record.Record, partition int32)
	// Reserve, if set, is called before each record is handed out and before memory is allocated for headers. Its
	// error, which must be an *errcode.Error, ends the reading.
	Reserve func(records, bytes int) error

	MaxRecords int   // that a body may hold; four times as many record headers
	Partition  int32 // of records that name none
	Now        int64 // ms since 1970, for records that bring no time
	Line       int   // number of the body's first line, for the place of a fault; 0 is 1
	// Timed is set when a record has brought a time.
	Timed bool

	scan    scanner
	count   int
	headers []record.RecordHeader
}

// headersPerRecord bounds the headers of a body, as a multiple of the records that it may hold.
const headersPerRecord = 4

// keptHeaders is the longest slice of headers that Release keeps.
const keptHeaders = 1 << 14

// Release forgets the body, and whatever was set, and keeps memory for the next one. The records' headers
// must not be used afterwards.
func (r *Reader) Release() {
	headers := r.headers
	*r = Reader{}
	if cap(headers) <= keptHeaders {
		clear(headers)
		r.headers = headers[:0]
	}
}

// Read reads {"records":[...]}. What else a fetch answers beside the records is passed over, so that its answer
// can be produced. It overwrites body, which the records alias. The error is an *errcode.Error; records before
// the fault were handed out.
func (r *Reader) Read(body []byte) error {
	r.begin(body)
	s := &r.scan
	seen := false
	err := s.object(`an object {"records":[...]}`, func(name []byte, at int) error {
		switch string(name) {
		case "topic", "partition", "partitions", "high_watermark", "log_start_offset", "next_offset", "next", "search":
			return s.skip()
		case "records":
			if !seen {
				seen = true
				return r.list()
			}
		}
		return s.errorAt(at, "unknown or repeated member %q; the body has one member, records", clip(name))
	})
	if err == nil {
		err = s.end()
	}
	if err == nil && !seen {
		err = s.errorAt(s.pos, `the object has no member "records"`)
	}
	return coded(err)
}

func (r *Reader) begin(body []byte) {
	r.scan, r.count, r.headers = newScanner(body), 0, r.headers[:0]
	r.scan.line = max(r.Line, 1)
}

// ReadLines reads NDJSON: one record per line, empty lines are skipped. Otherwise it is like Read.
func (r *Reader) ReadLines(body []byte) error {
	r.begin(body)
	return coded(r.lines())
}

func (r *Reader) lines() error {
	s := &r.scan
	s.oneLine = true
	for {
		switch s.peek() {
		case '\n':
			s.newLine()
			continue
		case 0:
			if s.pos >= len(s.b) {
				return nil
			}
		}
		if err := r.record(); err != nil {
			return err
		}
		if s.peek() != '\n' && s.pos < len(s.b) {
			return s.unexpected("the end of the line")
		}
	}
}

// list reads an array of records.
func (r *Reader) list() error {
	return r.scan.array("an array of records", r.record)
}

// base64Suffix ends the names of members whose strings are bytes in base64.
const base64Suffix = "_b64"

// Which members of a record were there.
const (
	hasKey = 1 << iota
	hasValue
	hasHeaders
	hasTimestamp
	hasPartition
	hasOffset // passed over, as is the topic: a fetched record can be produced
	hasTopic
)

// record reads one record.
func (r *Reader) record() error {
	if r.count == r.MaxRecords {
		return errcode.New(errcode.RecordListTooLarge,
			"the body holds more than %d records; send fewer at once, or record batches, which have no such limit", r.MaxRecords).
			With("max_records", r.MaxRecords).With("line", r.scan.line)
	}
	rec, partition := record.Record{Timestamp: r.Now}, r.Partition
	seen := 0
	err := r.scan.object("a record, which is an object", func(name []byte, at int) error {
		member := recordMember(name)
		switch {
		case member == 0:
			return r.scan.errorAt(at, "a record has no member %q; it has key, key_b64, value, value_b64, headers, timestamp and partition", clip(name))
		case seen&member != 0:
			return r.scan.errorAt(at, "member %q is given twice, or as both text and base64", clip(name))
		}
		seen |= member
		return r.member(&rec, &partition, name, member)
	})
	if err != nil {
		return err
	}
	if err := r.reserve(1, 0); err != nil {
		return err
	}
	r.count++
	r.Record(rec, partition)
	return nil
}

func recordMember(name []byte) int {
	switch string(name) {
	case "key", "key_b64":
		return hasKey
	case "value", "value_b64":
		return hasValue
	case "headers":
		return hasHeaders
	case "timestamp":
		return hasTimestamp
	case "partition":
		return hasPartition
	case "offset":
		return hasOffset
	case "topic":
		return hasTopic
	}
	return 0
}

func (r *Reader) member(rec *record.Record, partition *int32, name []byte, member int) (err error) {
	encoded := bytes.HasSuffix(name, []byte(base64Suffix))
	switch member {
	case hasKey:
		rec.Key, err = r.bytes(encoded)
	case hasValue:
		rec.Value, err = r.bytes(encoded)
	case hasHeaders:
		rec.Headers, err = r.readHeaders()
	case hasTimestamp:
		rec.Timestamp, err = r.timestamp()
	case hasPartition:
		*partition, err = r.partitionNumber()
	case hasOffset, hasTopic:
		err = r.scan.skip()
	}
	return err
}

// bytes reads a key's or value's bytes: null stays null, a string is its text, anything else its
// compact JSON.
func (r *Reader) bytes(encoded bool) ([]byte, error) {
	if r.scan.null() {
		return nil, nil
	}
	if encoded {
		return r.base64()
	}
	if r.scan.peek() == '"' {
		return r.scan.text()
	}
	return r.scan.value()
}

func (r *Reader) base64() ([]byte, error) {
	at := r.scan.pos
	text, err := r.scan.text()
	if err != nil {
		return nil, err
	}
	out := make([]byte, base64.StdEncoding.DecodedLen(len(text)))
	n, err := base64.StdEncoding.Decode(out, text)
	if err != nil {
		return nil, r.scan.errorAt(at, "the string is not base64 (standard alphabet, padded): %v", err)
	}
	return out[:n], nil
}

// readHeaders reads {"name":value} or [{"key","value"}], both in order.
func (r *Reader) readHeaders() ([]record.RecordHeader, error) {
	if r.scan.null() {
		return nil, nil
	}
	from := len(r.headers)
	var err error
	switch r.scan.peek() {
	case '{':
		err = r.scan.object("headers", func(name []byte, _ int) error {
			value, err := r.bytes(false)
			if err != nil {
				return err
			}
			return r.header(record.RecordHeader{Key: name, Value: value})
		})
	case '[':
		err = r.scan.array("headers", r.listedHeader)
	default:
		err = r.scan.unexpected("headers, an object or an array of objects,")
	}
	return r.headers[from:len(r.headers):len(r.headers)], err
}

func (r *Reader) listedHeader() error {
	var h record.RecordHeader
	seen := 0
	at := r.scan.pos
	err := r.scan.object("a header, which is an object", func(name []byte, at int) error {
		member := recordMember(name)
		if member != hasKey && member != hasValue || seen&member != 0 {
			return r.scan.errorAt(at, "unknown or repeated member %q; a header has key and value, or key_b64 and value_b64", clip(name))
		}
		seen |= member
		encoded := bytes.HasSuffix(name, []byte(base64Suffix))
		var err error
		if member == hasValue {
			h.Value, err = r.bytes(encoded)
			return err
		}
		if r.scan.null() {
			return r.scan.errorAt(at, "a header's key must not be null")
		}
		h.Key, err = r.bytes(encoded)
		return err
	})
	if err == nil && seen&hasKey == 0 {
		err = r.scan.errorAt(at, "the header has no key")
	}
	if err != nil {
		return err
	}
	return r.header(h)
}

func (r *Reader) header(h record.RecordHeader) error {
	if most := headersPerRecord * r.MaxRecords; len(r.headers) == most {
		return errcode.New(errcode.RecordListTooLarge, "the body holds more than %d record headers; send fewer records at once", most).
			With("max_headers", most).With("line", r.scan.line)
	}
	if len(r.headers) == cap(r.headers) { // earlier records keep the old array alive
		size := max(2*cap(r.headers), 16)
		if err := r.reserve(0, size*int(unsafe.Sizeof(h))); err != nil {
			return err
		}
		r.headers = append(make([]record.RecordHeader, 0, size), r.headers...)
	}
	r.headers = append(r.headers, h)
	return nil
}

func (r *Reader) reserve(records, bytes int) error {
	if r.Reserve == nil {
		return nil
	}
	return r.Reserve(records, bytes)
}

// timestamp reads RFC 3339 text or milliseconds since 1970; null is the time of arrival.
func (r *Reader) timestamp() (int64, error) {
	if r.scan.null() {
		return r.Now, nil
	}
	r.Timed = true
	at := r.scan.pos
	if r.scan.peek() == '"' {
		text, err := r.scan.text()
		if err != nil {
			return 0, err
		}
		t, ok := ParseTime(string(text))
		if !ok {
			return 0, r.scan.errorAt(at, "timestamp %q is not of the form 2006-01-02T15:04:05.000Z; it needs a date, a time and a zone", clip(text))
		}
		return t.UnixMilli(), nil
	}
	return r.scan.integer("timestamp", "RFC 3339 text or whole milliseconds since 1970", math.MinInt64, math.MaxInt64)
}

func (r *Reader) partitionNumber() (int32, error) {
	if r.scan.null() {
		return r.Partition, nil
	}
	n, err := r.scan.integer("partition", "a non-negative integer", 0, 1<<31-1)
	return int32(n), err
}
