package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

// errUnfinished means that a query has stopped or run out of time before it had processed all events.
var errUnfinished = errors.New("the query did not finish")

// job is a query that is deployed on one side.
type job struct {
	query  string
	feed   *feed
	broker string // its Kafka address
	pids   []int  // all server processes
	pprof  string // the address that serves CPU profiles; "" for none
	// caughtUp reports whether the query has processed the records that were written.
	caughtUp func(ctx context.Context, written int) (bool, error)
}

// sample is one measurement of a job.
type sample struct {
	cpu, compiler time.Duration // compiler is the part of cpu that JIT compilers took
	peakBytes     int64
	rows          int
}

func (j job) used() (s sample) {
	for _, pid := range j.pids {
		s.cpu += measure.ProcessorTime(pid)
		s.compiler += measure.CompilerTime(pid)
	}
	return s
}

// run warms a job up, and then measures it until it has processed all events and its rows have been read.
func (b *benchmark) run(ctx context.Context, j job) (sample, error) {
	r, err := openResult(b.load, j.query, []string{j.broker}, b.compare)
	if err != nil {
		return sample{}, err
	}
	defer r.client.Close()
	var before sample
	var peak int64
	watching, stopWatching := context.WithCancel(ctx)
	var watchers errgroup.Group
	watchers.Go(func() error {
		_ = launch.Poll(watching, 100*time.Millisecond, func() (bool, error) { // it ends with watching
			peak = max(peak, measure.ResidentBytes(j.pids...))
			return false, nil
		})
		return nil
	})
	work, working := errgroup.WithContext(ctx)
	var processed atomic.Bool
	work.Go(func() error {
		err := r.readUntil(working, func() (bool, error) { return processed.Load() && r.got >= r.want, nil })
		if err != nil {
			return err
		}
		return r.verify(working, j.feed)
	})
	var processErr error
	work.Go(func() (err error) {
		defer func() { processErr = err }()
		written, err := j.process(working, 0, b.warm, 0)
		if err != nil {
			return err
		}
		if before = j.used(); j.pprof != "" {
			watchers.Go(func() error { return saveProfiles(ctx, watching.Done(), j.pprof, filepath.Join(b.profiles, j.query)) })
		}
		_, err = j.process(working, b.warm, b.load.events, written)
		processed.Store(err == nil)
		return err
	})
	if err = work.Wait(); processErr != nil && ctx.Err() != nil { // later, the time limit means that rows are missing
		err = errors.Join(errUnfinished, err)
	}
	after := j.used()
	stopWatching()
	if err = errors.Join(err, watchers.Wait()); err != nil {
		return sample{}, err
	}
	s := sample{cpu: after.cpu - before.cpu, compiler: max(0, after.compiler-before.compiler), peakBytes: peak, rows: r.want}
	if s.cpu <= 0 {
		return s, errors.New("no CPU time was measured; use Linux and more events")
	}
	return s, nil
}

// process writes a range of events and waits until the job has processed them. It returns the records written so far.
func (j job) process(ctx context.Context, from, to, earlier int) (int, error) {
	inputs, err := inputsOf(j.query)
	if err != nil {
		return 0, err
	}
	written, err := j.feed.write(ctx, inputs, from, to)
	if err != nil {
		return 0, err
	}
	written += earlier
	return written, launch.Poll(ctx, 250*time.Millisecond, func() (bool, error) { return j.caughtUp(ctx, written) })
}

// measureWasmill runs a query on a new broker.
func (b *benchmark) measureWasmill(ctx context.Context, query, dir string) (_ sample, err error) {
	j := job{query: query}
	var flags []string
	if b.profiles != "" {
		if j.pprof, err = thirdparty.FreeAddress(); err != nil {
			return sample{}, err
		}
		flags = []string{"--pprof", j.pprof}
	}
	w, err := startWasmill(ctx, launch.Options{Binary: b.binary, DataDir: dir, Args: flags}, 1, b.partitions)
	if err != nil {
		return sample{}, err
	}
	defer func() { err = errors.Join(err, w.StopAll()) }()
	if j.feed, err = newFeed(b.load, w.addresses(), b.partitions); err != nil {
		return sample{}, err
	}
	defer j.feed.client.Close()
	if err := errors.Join(j.feed.writeSide(ctx), w.deploy(ctx, query)); err != nil {
		return sample{}, err
	}
	j.broker, j.pids = w.Brokers[0].Kafka, []int{w.Brokers[0].Pid()}
	j.caughtUp = func(ctx context.Context, _ int) (bool, error) { return w.settled(ctx) }
	s, err := b.run(ctx, j)
	if err == nil {
		_, err = w.caughtUp(ctx) // the last windows may have lost results
	}
	return s, err
}

// saveProfiles replaces the CPU profiles in dir with new ones, until stop is closed. A profile needs its length in advance.
func saveProfiles(ctx context.Context, stop <-chan struct{}, address, dir string) error {
	old, _ := filepath.Glob(filepath.Join(dir, "*.pprof")) // the pattern is valid
	err := os.MkdirAll(dir, 0o755)
	for _, path := range old {
		err = errors.Join(err, os.Remove(path))
	}
	for n := 0; err == nil; n++ {
		select {
		case <-stop:
			return nil
		default:
			err = download(ctx, "http://"+address+"/debug/pprof/profile?seconds=3", filepath.Join(dir, fmt.Sprint(n, ".pprof")))
		}
	}
	return err
}

func download(ctx context.Context, url, path string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return errors.Join(fmt.Errorf("get %s: %s", url, res.Status), err)
	}
	return os.WriteFile(path, body, 0o600)
}
