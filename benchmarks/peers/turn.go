package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// meter counts what one connection does.
type meter struct {
	on        *atomic.Bool // the measurement is under way
	records   atomic.Int64
	bytes     atomic.Int64
	latencies []time.Duration // of requests during the measurement; the connection's own until it is closed
	failure   atomic.Pointer[error]
	_         [64]byte // the next connection's counts are not to share a cache line with these
}

func (m *meter) count(records, bytes int) {
	m.records.Add(int64(records))
	m.bytes.Add(int64(bytes))
}

func (m *meter) fail(err error) { m.failure.CompareAndSwap(nil, &err) }

// exchange repeats a request until ctx ends. err is why there is none.
func (m *meter) exchange(ctx context.Context, x exchange, err error) error {
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		began := time.Now()
		records, bytes, err := x.do()
		if err != nil {
			return errors.Join(err, x.Close())
		}
		if m.on.Load() {
			m.latencies = append(m.latencies, time.Since(began))
		}
		m.count(records, bytes)
	}
	return x.Close()
}

// sample is what one peer did in one turn.
type sample struct {
	rate      float64 // in the workload's unit
	processor float64 // microseconds of the brokers' processor time a record
	compiling float64 // share of one CPU that just-in-time compilers used
	latencies []time.Duration
	clients   float64 // microseconds of the load generator's CPU time per record; only for jobs and drivers

	database float64 // the part of processor that PostgreSQL has used; only for -postgres

	// Only jobs measure these.
	memory float64   // peak resident MB of the servers
	disk   float64   // bytes written to storage per record
	counts []float64 // only with -costs; see deployment.counts
}

func (s sample) percentile(p float64) time.Duration {
	if len(s.latencies) == 0 {
		return 0
	}
	return s.latencies[int(p*float64(len(s.latencies)-1))]
}

// turn measures a peer once, after it has worked for a while.
func (w workload) turn(ctx context.Context, p peer, t topic, warm, each time.Duration) (sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var on atomic.Bool
	meters := make([]meter, w.connections)
	errs := make([]error, w.connections)
	var wg sync.WaitGroup
	for i := range meters {
		meters[i].on = &on
		wg.Go(func() {
			if errs[i] = w.drive(ctx, p, t, i, &meters[i]); errs[i] != nil {
				cancel()
			}
		})
	}
	total := func() (records, bytes int64) {
		for i := range meters {
			records += meters[i].records.Load()
			bytes += meters[i].bytes.Load()
		}
		return records, bytes
	}
	pause(ctx, warm)
	on.Store(true)
	before := usageOf(p.pids(t))
	records, bytes := total()
	recordsAfter, bytesAfter := records, bytes
	for recordsAfter == records && ctx.Err() == nil { // NATS acknowledges thousands at once, after as many syncs
		pause(ctx, each)
		recordsAfter, bytesAfter = total()
	}
	on.Store(false)
	used := usageOf(p.pids(t)).since(before)
	cancel()
	wg.Wait()
	var s sample
	for i := range meters {
		if err := meters[i].failure.Load(); err != nil {
			errs = append(errs, *err)
		}
		s.latencies = append(s.latencies, meters[i].latencies...)
	}
	slices.Sort(s.latencies)
	s.rate = float64(bytesAfter-bytes) / used.elapsed.Seconds() / 1e6
	if w.unit() == "k/s" {
		s.rate = float64(recordsAfter-records) / used.elapsed.Seconds() / 1e3
	}
	s.processor = float64(used.processor.Microseconds()) / float64(recordsAfter-records)
	s.compiling = used.compiler.Seconds() / used.elapsed.Seconds()
	return s, errors.Join(errs...)
}

// usage is a reading of the clock and of the CPU time of some processes, or the difference of two readings.
type usage struct{ elapsed, processor, compiler time.Duration }

// started is the origin of all clock readings.
var started = time.Now()

func usageOf(pids []int) (u usage) {
	for _, pid := range pids {
		u.compiler += measure.CompilerTime(pid)
		u.processor += measure.ProcessorTime(pid)
	}
	u.elapsed = time.Since(started)
	return u
}

func (u usage) since(before usage) usage {
	return usage{u.elapsed - before.elapsed, u.processor - before.processor, u.compiler - before.compiler}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// fillBytes is what a topic holds that is read.
const fillBytes = 512 << 20

// fill writes what a workload reads: to every partition the same amount, in 64 KiB batches.
func (w workload) fill(ctx context.Context, p peer, t topic) error {
	for i := range t.partitions {
		x, err := p.writer(ctx, t, i, newNoise(uint64(i)).values(w.recordBytes, batchBytes))
		if err != nil {
			return err
		}
		for written := 0; written < fillBytes/t.partitions && ctx.Err() == nil; {
			_, n, err := x.do()
			if err != nil {
				return errors.Join(err, x.Close())
			}
			written += n
		}
		if err := x.Close(); err != nil {
			return err
		}
	}
	return settle(ctx)
}

// settle waits until the system has written what it still has to write, lest the next turn pays for it.
func settle(ctx context.Context) error {
	if err := exec.CommandContext(ctx, "sync").Run(); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	return nil
}
