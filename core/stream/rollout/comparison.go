package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/task/backoff"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// What a comparison may take of the allowance:
const (
	maxWaiting  = 64              // batches that wait for the candidate
	maxOwnBytes = 8 << 20         // and what their records take; a single batch may have more
	maxRun      = 2 * time.Second // that the candidate may work on one batch
)

// A candidate that cannot be loaded is tried again after a pause that doubles up to the longest.
const firstPause, longestPause = 100 * time.Millisecond, time.Minute

const (
	maxSamples  = 10
	maxKeyBytes = 256 // of a sample
)

// Comparison is what came of running a candidate beside the version in force, in records.
type Comparison struct {
	Compared  int64
	Differing int64        // of Compared: other outcomes
	Skipped   int64        // not compared, as the candidate was busy with others, or not there
	Problem   string       // why the candidate cannot be loaded, or did not finish the last batch; empty when it did
	Samples   []Difference // the last ones, oldest first
}

// Difference is a record of which the two versions make something else.
type Difference struct {
	Partition         int32
	Timestamp         int64  // ms since 1970
	Key               []byte // its beginning, if it is long; nil is null
	Active, Candidate pipeline.Kind
	Message           string   // of the candidate, if it has rejected the record or failed on it
	Differs           []string // "verdict", or parts of what is written: key, value, headers, timestamp, topic
}

// comparison runs a candidate on copies of what the version in force has done. Nothing that the candidate does holds a
// producer up: what it cannot keep up with is left out.
type comparison struct {
	allowance *Allowance
	load      func(context.Context) (*pipeline.Pipeline, error)
	candidate atomic.Pointer[pipeline.Pipeline] // nil until it is loaded
	waiting   chan *batch
	bytes     atomic.Int64 // of the records in waiting
	skipped   atomic.Int64
	close     func() // ends run and waits for it; idempotent

	mu    sync.Mutex // covers found
	found Comparison // without Skipped
}

// batch is what the version in force was given, and what it has made of it.
type batch struct {
	topic     string
	partition int32
	principal string
	nonce     uint64
	records   []record.Record
	outcomes  []digest
	bytes     int64
}

func compare(allowance *Allowance, load func(context.Context) (*pipeline.Pipeline, error)) *comparison {
	c := &comparison{allowance: allowance, load: load, waiting: make(chan *batch, maxWaiting)}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		c.run(ctx)
	}()
	c.close = func() {
		cancel()
		<-ended
	}
	return c
}

// offer takes copies of a run of the version in force, if the candidate keeps up.
func (c *comparison) offer(in pipeline.Input, out *pipeline.Result) {
	bytes := int64(0)
	for i := range in.Records {
		bytes += int64(size(&in.Records[i]))
	}
	if c.candidate.Load() == nil || len(c.waiting) == maxWaiting || !c.reserve(bytes) {
		c.skipped.Add(int64(len(in.Records)))
		return
	}
	b := &batch{
		topic: in.Topic, partition: in.Partition, principal: in.Principal, nonce: in.Nonce,
		records: clone(in.Records, int(bytes)), outcomes: digests(len(in.Records), out), bytes: bytes,
	}
	select {
	case c.waiting <- b:
	default: // others were faster
		c.skip(b)
	}
}

// reserve takes bytes for records that wait; false when there is no room for them.
func (c *comparison) reserve(bytes int64) bool {
	if !reserve(&c.bytes, bytes, maxOwnBytes) {
		return false
	}
	if !reserve(&c.allowance.bytes, bytes, maxWaitingBytes) {
		c.bytes.Add(-bytes)
		return false
	}
	return true
}

// free gives the bytes of a batch back.
func (c *comparison) free(b *batch) {
	c.bytes.Add(-b.bytes)
	c.allowance.bytes.Add(-b.bytes)
}

func (c *comparison) skip(b *batch) {
	c.skipped.Add(int64(len(b.records)))
	c.free(b)
}

// size is how many bytes a record refers to.
func size(r *record.Record) int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

// clone copies records that refer to so many bytes.
func clone(records []record.Record, bytes int) []record.Record {
	memory := make([]byte, 0, bytes)
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		first := len(memory)
		memory = append(memory, b...)
		return memory[first:len(memory):len(memory)]
	}
	records = slices.Clone(records)
	for i := range records {
		r := &records[i]
		r.Key, r.Value, r.Headers = keep(r.Key), keep(r.Value), slices.Clone(r.Headers)
		for h := range r.Headers {
			r.Headers[h] = record.RecordHeader{Key: keep(r.Headers[h].Key), Value: keep(r.Headers[h].Value)}
		}
	}
	return records
}

// run compares until ctx ends. No batch is offered any more by then.
func (c *comparison) run(ctx context.Context) {
	candidate := c.await(ctx)
	if candidate == nil {
		return
	}
	defer candidate.Close()
	var result pipeline.Result
	for {
		select {
		case <-ctx.Done():
			for len(c.waiting) > 0 {
				c.skip(<-c.waiting)
			}
			return
		case b := <-c.waiting:
			if !c.allowance.begin(ctx) {
				c.skip(b)
				continue
			}
			begin := time.Now()
			c.compare(ctx, candidate, b, &result)
			c.free(b)
			c.allowance.end(ctx, begin)
		}
	}
}

// await loads the candidate; nil when ctx ends before.
func (c *comparison) await(ctx context.Context) *pipeline.Pipeline {
	for retry := backoff.New(firstPause, longestPause); ; {
		candidate, err := c.load(ctx)
		if err == nil {
			c.note(nil)
			c.candidate.Store(candidate)
			return candidate
		}
		c.note(err)
		if !retry.Wait(ctx.Done()) {
			return nil
		}
	}
}

// note says why there is no comparison, or with nil that there is.
func (c *comparison) note(problem error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found.Problem = ""
	if problem != nil {
		c.found.Problem = problem.Error()
	}
}

// compare runs the candidate on a batch and notes what differs.
func (c *comparison) compare(ctx context.Context, candidate *pipeline.Pipeline, b *batch, result *pipeline.Result) {
	limited, cancel := context.WithTimeout(ctx, maxRun)
	defer cancel()
	err := candidate.Run(limited, pipeline.Input{
		Topic: b.topic, Partition: b.partition, BaseOffset: -1, Records: b.records, Principal: b.principal, Nonce: b.nonce,
	}, result)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("it takes more than %v for %d records", maxRun, len(b.records))
	}
	c.note(err)
	if err != nil {
		c.skipped.Add(int64(len(b.records)))
		return
	}
	outcomes := digests(len(b.records), result)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found.Compared += int64(len(b.records))
	for i := range b.records {
		if differs := differences(&b.records[i], b.outcomes[i], outcomes[i]); len(differs) > 0 {
			c.found.differ(b, i, Difference{Candidate: outcomes[i].kind, Message: result.Verdicts[i].Message, Differs: differs})
		}
	}
}

// differ counts record i of a batch and keeps it as a sample.
func (c *Comparison) differ(b *batch, i int, d Difference) {
	r := &b.records[i]
	d.Partition, d.Timestamp, d.Active = b.partition, r.Timestamp, b.outcomes[i].kind
	d.Key = slices.Clone(r.Key[:min(len(r.Key), maxKeyBytes)])
	c.Differing++
	if len(c.Samples) == maxSamples {
		c.Samples = slices.Delete(c.Samples, 0, 1)
	}
	c.Samples = append(c.Samples, d)
}

// status is what was found so far.
func (c *comparison) status() *Comparison {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.found
	found.Skipped, found.Samples = c.skipped.Load(), slices.Clone(found.Samples)
	return &found
}
