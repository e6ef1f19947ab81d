package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// flow is a deployed job with its producer and consumers. Its turns must not overlap.
type flow struct {
	deployment
	script    script
	senders   []sender        // for toInput and, if the table of a join changes, toTable
	ctx       context.Context // ends with the first failure of a client or a check
	fail      context.CancelCauseFunc
	consumers sync.WaitGroup
	burst     atomic.Pointer[burst]
	sent      int // events so far
	next      int // events in the next turn at full speed
}

// script provides the input of a job and checks its results.
type script interface {
	// begin sets the missing results of a burst. The script closes b.done when none is left.
	begin(b *burst)
	// record returns the i-th record of a burst. It appends the value to dst, or returns nil for a tombstone.
	record(dst []byte, b *burst, i int) (to int, key, value []byte)
	// receive takes a record of an output topic. Calls for different topics may be concurrent.
	receive(b *burst, output int, key, value []byte) error
}

// The topics that a script writes to.
const (
	toInput = iota
	toTable
)

// burst is a range of events whose results are awaited.
type burst struct {
	first, count int
	began        time.Time
	interval     time.Duration   // between events; 0 for full speed
	latencies    []time.Duration // per event, if interval is set
	missing      atomic.Int64    // results
	done         chan struct{}
}

// due is the scheduled time of the i-th event. Latency counts from then, so a blocked producer does not hide any.
func (b *burst) due(i int) time.Time { return b.began.Add(time.Duration(i) * b.interval) }

const (
	minBurst = 10_000
	// loadBurst is the number of rows that are inserted at once before a query is measured.
	loadBurst = 500_000
	// stallLimit is how long a burst may go without a result. It covers the start of a Streams application.
	stallLimit = 2 * time.Minute
)

func startFlow(ctx context.Context, host jobHost, j job, input topic, e *events) (*flow, error) {
	f := &flow{next: minBurst}
	f.ctx, f.fail = context.WithCancelCause(ctx)
	f.burst.Store(&burst{})
	if err := f.start(ctx, host, j, input, e); err != nil {
		return nil, errors.Join(err, f.close(ctx))
	}
	return f, nil
}

func (f *flow) start(ctx context.Context, host jobHost, j job, input topic, e *events) error {
	if err := host.deploy(ctx, j, input, &f.deployment); err != nil {
		return err
	}
	topics, rows := []string{toInput: input.name}, 0
	if j.query == nil {
		f.script = newChecker(j.logic, e)
	} else {
		f.script, rows = newTableChecker(*j.query, j.tableRows), j.tableRows
		if j.query.joins {
			topics = append(topics, tableOf(f.outputs))
		}
	}
	for _, name := range topics {
		s, err := host.sender(ctx, j, name, f.fail)
		if err != nil {
			return err
		}
		f.senders = append(f.senders, s)
	}
	for i, name := range f.outputs {
		f.consumers.Go(func() {
			f.fail(host.follow(f.ctx, name, func(key, value []byte) error { return f.script.receive(f.burst.Load(), i, key, value) }))
		})
	}
	for f.sent < rows {
		if _, err := f.turn(min(loadBurst, rows-f.sent), 0); err != nil {
			return err
		}
	}
	return nil
}

func (f *flow) close(ctx context.Context) (err error) {
	for _, s := range f.senders {
		err = errors.Join(err, s.close(ctx))
	}
	err = errors.Join(err, context.Cause(f.ctx))
	f.fail(nil)
	f.consumers.Wait()
	return errors.Join(err, f.deployment.close(ctx))
}

// saturate sends at full speed as many events as the previous turn would have processed in the duration.
func (f *flow) saturate(duration time.Duration) (sample, error) {
	s, err := f.turn(f.next, 0)
	f.next = max(minBurst, int(s.rate*1e3*duration.Seconds()))
	return s, err
}

// pace sends events at a fixed rate per second and measures their latency.
func (f *flow) pace(rate int, duration time.Duration) (sample, error) {
	return f.turn(max(100, int(float64(rate)*duration.Seconds())), time.Second/time.Duration(rate))
}

// turn measures count events, from the first send to the last checked result.
func (f *flow) turn(count int, interval time.Duration) (sample, error) {
	b := &burst{first: f.sent, count: count, interval: interval, done: make(chan struct{})}
	f.script.begin(b)
	if interval > 0 {
		b.latencies = make([]time.Duration, count)
	}
	f.sent += count
	written, own, before := measure.WrittenBytes(f.pids...), measure.ProcessorTime(os.Getpid()), usageOf(f.pids)
	b.began = time.Now()
	f.burst.Store(b)
	var producing sync.WaitGroup
	producing.Go(func() {
		if err := f.send(b); err != nil {
			f.fail(err)
		}
	})
	memory, err := f.await(b)
	used, own := usageOf(f.pids).since(before), measure.ProcessorTime(os.Getpid())-own
	producing.Wait()
	if err != nil {
		return sample{}, err
	}
	latencies := slices.DeleteFunc(b.latencies, func(d time.Duration) bool { return d == 0 }) // dropped events
	slices.Sort(latencies)
	events := float64(count)
	return sample{
		rate:      events / used.elapsed.Seconds() / 1e3,
		processor: float64(used.processor.Microseconds()) / events,
		compiling: used.compiler.Seconds() / used.elapsed.Seconds(),
		latencies: latencies,
		clients:   float64(own.Microseconds()) / events,
		memory:    float64(memory) / 1e6,
		disk:      float64(measure.WrittenBytes(f.pids...)-written) / events,
	}, nil
}

func (f *flow) send(b *burst) error {
	const chunkBytes, maxEventBytes = 64 << 10, 1024
	var chunk []byte
	for i := range b.count {
		if b.interval > 0 {
			time.Sleep(time.Until(b.due(i)))
		}
		if cap(chunk) < maxEventBytes {
			chunk = make([]byte, 0, chunkBytes)
		}
		to, key, value := f.script.record(chunk, b, i)
		chunk = chunk[len(value):len(value)]
		if err := f.senders[to].sendKeyed(f.ctx, key, value); err != nil {
			return err
		}
	}
	return nil
}

// await waits for all results of a burst and returns the peak resident memory of the servers.
func (f *flow) await(b *burst) (peak int64, err error) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	missing, progressed := b.missing.Load(), time.Now()
	for {
		peak = max(peak, measure.ResidentBytes(f.pids...))
		select {
		case <-b.done:
			return peak, nil
		case <-f.ctx.Done():
			return 0, context.Cause(f.ctx)
		case <-tick.C:
		}
		if now := b.missing.Load(); now != missing {
			missing, progressed = now, time.Now()
		} else if time.Since(progressed) > stallLimit {
			f.fail(fmt.Errorf("%d results are still missing or wrong after %v without progress", missing, stallLimit))
		}
	}
}
