package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/postgres/rows"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	// maxRecords bounds a read, and so a transaction.
	maxRecords = 10_000
	// The memory of a read has equal parts for the records, their rows, the parameters and the client's copy of those.
	minReadMemory, maxReadMemory, memoryParts = 256 << 10, 8 << 20, 4
	pendingBytes                              = 160
)

// pending is a record that was read and has no outcome yet.
type pending struct {
	record.Record
	offset   int64
	filtered bool
	withheld bool          // the view has failed, so the record has no content
	lettered bool          // its dead letter is written
	refusal  *sink.Refusal // why the table cannot hold it
	halt     error         // why it cannot become a dead letter either
}

// read is the records of one scan, with the reusable memory for their rows.
type read struct {
	records    []pending
	from, next int64 // where the scan began and ended
	budget     int   // of the records, and of the rows of one transaction
	data       []byte
	batch      rows.Batch
}

var reads = sync.Pool{New: func() any { return new(read) }}

// deliver reads the partition once, and commits what it has read.
func (s *session) deliver(ctx context.Context, c *conn) error {
	least := max(s.nextBytes, minReadMemory)
	lease, err := s.Memory.Acquire(ctx, least, max(min(s.Memory.Share(), maxReadMemory), least))
	if err != nil {
		return err
	}
	defer func() { lease.Release(lease.Bytes()) }()
	r := reads.Get().(*read)
	if lease.Bytes() <= maxReadMemory {
		defer reads.Put(r)
	}
	r.budget = int(lease.Bytes() / memoryParts)
	if err := s.scan(ctx, r); err != nil {
		return fmt.Errorf("partition %d: %w", s.number, err)
	}
	return s.write(ctx, c, r)
}

// scan copies records, so that no memory of the broker's readers is held while the database works.
func (s *session) scan(ctx context.Context, into *read) (err error) {
	from, used := max(s.at.Next, s.source.Bounds().LogStart), 0
	into.records, into.data, s.nextBytes = into.records[:0], slices.Grow(into.data[:0], into.budget), 0
	visit := func(offset int64, r *record.Record, failure *sink.Refusal) bool {
		p, size := pending{offset: offset, refusal: failure, withheld: failure != nil, filtered: r == nil && failure == nil}, pendingBytes
		if r != nil {
			size += record.SizeAlone(r)
		}
		if used += size; used > into.budget || len(into.records) == maxRecords {
			s.nextBytes = int64(size) * memoryParts
			return false
		}
		if r != nil {
			p.Record = into.copyOf(r)
		}
		into.records = append(into.records, p)
		return true
	}
	into.from = from
	into.next, err = s.source.Scan(ctx, sink.Scan{
		From: from, MaxBytes: into.budget / 2, Wants: func(offset int64) bool { return offset >= from }, Visit: visit,
	})
	if err != nil && len(into.records) > 0 { // the next scan meets the error again
		return nil
	}
	return err
}

func (r *read) copyOf(original *record.Record) record.Record {
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		r.data = append(r.data, b...)
		return slices.Clip(r.data[len(r.data)-len(b):])
	}
	kept := record.Record{Timestamp: original.Timestamp, Key: keep(original.Key), Value: keep(original.Value)}
	for _, h := range original.Headers {
		kept.Headers = append(kept.Headers, record.RecordHeader{Key: keep(h.Key), Value: keep(h.Value)})
	}
	return kept
}

// decoder gives the records of one transaction their JSON and their types.
type decoder struct {
	*session
	schemas    *serde.Session
	types      map[tablesink.ValueType]*schema.DataType
	keyTypes   map[string]*schema.DataType // by the start of the key, which has its schema id and its message
	refreshed  bool
	key, value []byte
}

// unavailable is a failure that is not the fault of a record.
type unavailable struct{ error }

func (u unavailable) Unwrap() error { return u.error }

func isTemporary(err error) bool {
	return errors.As(err, new(unavailable)) || errors.As(err, new(*pipeline.AbortError))
}

// decode returns a record that is valid until the next call.
func (d *decoder) decode(p *pending) (r rows.Record, err error) {
	r = rows.Record{Key: p.Key, Partition: d.number, Offset: p.offset, Timestamp: p.Timestamp}
	if d.place.keyed {
		r.Version = d.versionOf(p)
	}
	if serde.MayHaveSchema(p.Key) {
		err = d.decodeKey(&r)
	}
	if err != nil || p.Value == nil {
		return r, err
	}
	var id tablesink.ValueType
	if serde.MayHaveSchema(p.Value) {
		var typed schema.Typed
		if typed, id.TypeID, err = d.schemas.DecodeWithChoices(d.value, p.Value); err != nil {
			return r, err
		}
		d.value, r.Value = typed.JSON, typed.JSON
	} else if r.Value, r.Plain = p.Value, true; d.to.Subject == "" {
		return r, nil
	} else if id, err = d.plainType(p.Value); err != nil {
		return r, err
	}
	r.Type, err = d.load(id, cmp.Or(d.to.Subject, d.Spec.Topic+"-value"))
	return r, err
}

// plainType refreshes the subject after the read, so that it finds the schemas of all records.
func (d *decoder) plainType(value []byte) (tablesink.ValueType, error) {
	if !d.refreshed {
		if err := d.plain.Refresh(d.schemas, d.to.Subject); err != nil {
			return tablesink.ValueType{}, unavailable{err}
		}
		d.refreshed = true
	}
	return d.plain.TypeOf(value), nil
}

func (d *decoder) load(id tablesink.ValueType, subject string) (t *schema.DataType, err error) {
	if t = d.types[id]; t != nil {
		return t, nil
	}
	if t, err = id.Load(d.schemas, subject); err != nil {
		return nil, unavailable{err}
	}
	d.types[id] = t
	return t, nil
}

func (d *decoder) decodeKey(r *rows.Record) (err error) {
	const prefixBytes = 7
	subject := func() string { return d.env.Subjects().Required.Key }
	if r.KeyJSON, err = d.schemas.KeyJSON(d.key, r.Key, subject); r.KeyJSON == nil {
		return err
	}
	d.key = r.KeyJSON
	prefix := r.Key[:min(len(r.Key), prefixBytes)]
	if r.KeyType = d.keyTypes[string(prefix)]; r.KeyType != nil {
		return nil
	}
	_, id, err := d.schemas.DecodeWithChoices(nil, r.Key)
	if err == nil {
		r.KeyType, err = d.load(tablesink.ValueType{TypeID: id}, cmp.Or(subject(), d.env.Subjects().Topic+"-key"))
	}
	d.keyTypes[string(prefix)] = r.KeyType
	return err
}
