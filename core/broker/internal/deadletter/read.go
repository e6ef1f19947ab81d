package deadletter

import (
	"bytes"
	"context"
	"fmt"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/resume"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	maxPageRecords = 1000
	maxPageBytes   = 1 << 20 // the record that exceeds it ends the page

	// pageCopies is how often a request holds a record's bytes: in the page, and as text or in a new batch.
	pageCopies = 2
)

// Broker is the part of the broker's facade that this package uses.
type Broker interface {
	Topic(ctx context.Context, name string) (*api.Topic, error)
	Fetch(ctx context.Context, req fetch.FetchRequest) (*fetch.FetchResponse, error)
}

// Caller acts with the permissions and quotas of the request's principal.
type Caller interface {
	// MayChangePipeline and MayChangeDerivation return the denial, if any.
	MayChangePipeline(ctx context.Context, topic string) error
	MayChangeDerivation(ctx context.Context, d *metadata.Derivation) error
	Write(ctx context.Context, l produce.Letter) (api.ReplayedLetter, error)
}

// Partition is one partition of a dead-letter topic, for the duration of a request.
type Partition struct {
	Broker  Broker
	Caller  Caller
	Writer  *produce.Writer
	Flow    flows.WithQueues
	Reserve func(bytes int) error // accounts for memory until the request ends

	Topic  string
	Number int32
}

// letter is a stored record without its diagnostic headers. It owns its bytes.
type letter struct {
	record.Record
	offset   int64
	cause    *api.DeadLetterCause
	passed   string // see resume.HeaderPassed
	run      string // see resume.HeaderRun
	rekeyed  bool
	withheld bool // see sink.HeaderWithheld
}

type page struct {
	letters             []letter
	bytes               int
	next, highWatermark int64
}

// List returns up to limit records from an offset, with their causes and replays.
func (p Partition) List(ctx context.Context, offset int64, limit int) (*api.DeadLetterPage, error) {
	read, err := p.read(ctx, offset, min(limit, maxPageRecords))
	if err != nil {
		return nil, err
	}
	out := &api.DeadLetterPage{DeadLetters: []api.DeadLetter{}, NextOffset: read.next, HighWatermark: read.highWatermark}
	marks, err := p.marks()
	if err != nil {
		return nil, err
	}
	for _, l := range read.letters {
		listed := api.DeadLetter{
			Partition: p.Number, Offset: l.offset, Timestamp: l.Timestamp, Cause: l.cause, KeyValue: keyValue(l.Key, l.Value),
		}
		for _, h := range l.Headers {
			listed.Headers = append(listed.Headers, keyValue(h.Key, h.Value))
		}
		if l.cause != nil {
			if listed.ReplayedTo, err = marks.destinations(ctx, l.offset); err != nil {
				return nil, err
			}
		}
		out.DeadLetters = append(out.DeadLetters, listed)
	}
	return out, nil
}

func keyValue(key, value []byte) (kv api.KeyValue) {
	kv.Key, kv.KeyBase64 = textOrBinary(key)
	kv.Value, kv.ValueBase64 = textOrBinary(value)
	return kv
}

func textOrBinary(b []byte) (text *string, binary []byte) {
	if b == nil || !utf8.Valid(b) {
		return nil, b
	}
	return new(string(b)), nil
}

// read copies the records out of their batches. A replay must not hold decompression memory while it produces, because
// the destination's pipeline may wait for the same budget.
func (p Partition) read(ctx context.Context, offset int64, limit int) (*page, error) {
	resp, err := p.Broker.Fetch(ctx, fetch.FetchRequest{Partitions: []fetch.FetchPartition{
		{Topic: p.Topic, Partition: p.Number, Offset: offset, MaxBytes: maxPageBytes},
	}})
	if err != nil {
		return nil, err
	}
	defer resp.Release()
	fetched := &resp.Partitions[0]
	if fetched.Err != nil {
		return nil, fetched.Err
	}
	out := &page{next: fetched.NextOffset, highWatermark: fetched.HighWatermark}
	var unpacker record.Unpacker
	for batch, err := range record.All(fetched.Batches) {
		if err == nil && batch.IsControl() {
			continue
		}
		if err == nil {
			err = unpacker.Decode(ctx, p.Writer.Unpack, batch)
		}
		if err != nil {
			return nil, fmt.Errorf("read dead letters of %s/%d: %w", p.Topic, p.Number, err)
		}
		full := false
		for i := 0; i < len(unpacker.Records) && !full && err == nil; i++ {
			at := batch.BaseOffset() + int64(unpacker.Records[i].OffsetDelta)
			if full = len(out.letters) == limit || out.bytes >= maxPageBytes; full {
				out.next = at
			} else if at >= offset {
				err = out.add(at, &unpacker.Records[i], p.Reserve)
			}
		}
		unpacker.Release()
		if full || err != nil {
			return out, err
		}
	}
	return out, nil
}

func (p *page) add(offset int64, r *record.Record, reserve func(int) error) error {
	size := record.SizeAlone(r)
	if err := reserve(admission.RecordBytes + pageCopies*size); err != nil {
		return err
	}
	l := letter{offset: offset}
	l.Timestamp, l.Key, l.Value = r.Timestamp, bytes.Clone(r.Key), bytes.Clone(r.Value)
	values, own := splitDiagnostics(r.Headers)
	for _, h := range own {
		l.Headers = append(l.Headers, record.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	l.cause, l.passed, l.rekeyed = parseCause(values), values[resume.HeaderPassed], values[pipeline.HeaderRekeyed] != ""
	l.run, l.withheld = values[resume.HeaderRun], values[sink.HeaderWithheld] != ""
	p.letters, p.bytes = append(p.letters, l), p.bytes+size
	return nil
}
