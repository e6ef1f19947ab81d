package sinks

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	// fetchMemory is the least that a scan reserves, because it reads a whole batch.
	fetchMemory   = 1 << 20
	maxKeptBuffer = 2 << 20
	// maxViewRecords bounds one run of a view.
	maxViewRecords = 256
	// maxViewTime ends a scan through a slow view, so that its records are sent.
	maxViewTime = time.Second
)

// scratch is the reusable memory of a scan.
type scratch struct {
	batches  []byte
	unpacker record.Unpacker
	result   pipeline.Result
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// scanner is one call of Scan.
type scanner struct {
	sink.Scan
	*scratch
	partition *openPartition
	unpack    *record.Budget
	started   time.Time
	next      int64     // every wanted record before it has been visited
	mac       hash.Hash // see identityOf
	identity  record.Record
}

func (p *openPartition) Scan(ctx context.Context, scan sink.Scan) (next int64, _ error) {
	reader := p.source.reader
	s := scanner{Scan: scan, partition: p, unpack: reader.Guests.Unpack, next: scan.From}
	answers := reader.Answers
	if p.view != nil {
		guests := reader.Guests.Of(&p.view.Guests)
		answers, s.unpack = guests.Answers, guests.Unpack
	}
	share := answers.Clip(max(int64(scan.MaxBytes), fetchMemory))
	if err := answers.Acquire(ctx, share); err != nil {
		return s.next, err
	}
	defer answers.Release(share)
	s.scratch, s.started = scratches.Get().(*scratch), time.Now()
	err := s.run(ctx)
	if cap(s.batches) <= maxKeptBuffer {
		scratches.Put(s.scratch)
	}
	return s.next, err
}

func (s *scanner) run(ctx context.Context) error {
	f, err := s.partition.FetchDurable(s.batches[:0], s.From, s.MaxBytes)
	if err != nil {
		return err
	}
	s.batches = f.Batches
	// This follows the fetch, so that no record is filtered by a view that was replaced before the record was written.
	if err := s.partition.Check(ctx); err != nil {
		return err
	}
	for batch, err := range record.All(f.Batches) {
		more := true
		if err == nil && !batch.IsControl() {
			more, err = s.scanBatch(ctx, batch)
		}
		if err != nil {
			return fmt.Errorf("read offset %d: %w", s.next, err)
		}
		if !more {
			return nil
		}
	}
	s.next = max(s.next, f.Next)
	return nil
}

func (s *scanner) scanBatch(ctx context.Context, batch record.Batch) (more bool, _ error) {
	if err := s.unpacker.Decode(ctx, s.unpack, batch); err != nil {
		return false, err
	}
	defer s.unpacker.Release()
	base := batch.BaseOffset()
	wanted := func(r *record.Record) bool { return s.Wants(base + int64(r.OffsetDelta)) }
	for records := s.unpacker.Records; len(records) > 0; {
		n := 1
		switch {
		case !wanted(&records[0]):
		case s.partition.view == nil:
			if !s.visit(base+int64(records[0].OffsetDelta), &records[0], &records[0], nil) {
				return false, nil
			}
		default:
			for bytes := 0; n < min(len(records), maxViewRecords) && bytes < s.MaxBytes && wanted(&records[n]); n++ {
				bytes += record.SizeAlone(&records[n])
			}
			if more, err := s.runView(ctx, base, records[:n]); !more {
				return false, err
			}
		}
		records = records[n:]
	}
	return true, nil
}

func (s *scanner) visit(offset int64, identity, r *record.Record, failure *sink.Refusal) bool {
	if s.Identify != nil {
		s.Identify(identity)
	}
	s.next = offset
	if !s.Visit(offset, r, failure) {
		return false
	}
	s.next++
	return true
}

// identityOf returns what Identify gets of a record behind a view. The view's output can change, and a plain hash of the
// stored content would let a receiver guess masked values, so the hash has a key that no receiver knows.
func (s *scanner) identityOf(stored *record.Record) *record.Record {
	s.identity.Timestamp = stored.Timestamp
	key := s.partition.source.setup.DigestKey
	if s.Identify == nil || key == "" {
		return &s.identity
	}
	if s.mac == nil {
		s.mac = hmac.New(sha256.New, []byte(key))
	}
	s.mac.Reset()
	content := binary.BigEndian.AppendUint64(s.identity.Value[:0], sink.DigestOf(stored))
	_, _ = s.mac.Write(content) // it never fails
	s.identity.Value = s.mac.Sum(content[:0])
	return &s.identity
}

// runView visits the view's output. It passes on no message of a module, which could quote the unmasked record.
func (s *scanner) runView(ctx context.Context, base int64, in []record.Record) (more bool, _ error) {
	p := s.partition
	view := p.view.Read
	var out []*record.Record
	err := view.Busy()
	if err == nil {
		out, err = fetch.RunView(ctx, view, pipeline.Input{Topic: p.source.name, Partition: p.number, BaseOffset: base, Records: in}, &s.result)
	}
	if err != nil {
		return false, fmt.Errorf("view %q cannot run: %s", p.source.name, errcode.From(err).Code)
	}
	for i, verdict := range s.result.Verdicts {
		var failure *sink.Refusal
		if out[i] == nil && (verdict.Discarded || verdict.Kind != pipeline.Dropped) {
			failure = &sink.Refusal{Reason: fmt.Sprintf("%s in view %q rejected or failed on the record", view.StageName(verdict.Stage), p.source.name)}
		}
		if out[i] == nil && (failure == nil || verdict.Discarded) && in[i].Key != nil && p.view.Meta.HiddenRows == metadata.HiddenRowsTombstone {
			out[i], failure = transform.HiddenRow(&in[i]), nil
		}
		if !s.visit(base+int64(in[i].OffsetDelta), s.identityOf(&in[i]), out[i], failure) {
			return false, nil
		}
	}
	return time.Since(s.started) < maxViewTime, nil
}
