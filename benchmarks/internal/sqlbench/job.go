package sqlbench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

// errUnfinished means that a query has stopped or run out of time before it had processed all records.
var errUnfinished = errors.New("the query did not finish")

// Job is a query that is deployed on one side.
type Job struct {
	Query      string
	Broker     string // its Kafka address
	Partitions int    // of each topic
	OnWasmill  bool
	// Begin starts the measurement.
	Begin func()

	pids  []int  // all server processes
	pprof string // the address that serves CPU profiles; "" for none
	// caughtUp reports whether the query has processed the records that were written.
	caughtUp func(ctx context.Context, written int) (bool, error)
}

// Work has the number of measured records, and that of the rows of the result.
type Work struct{ Records, Rows int }

// sample is one measurement of a job.
type sample struct {
	Work
	cpu, compiler time.Duration // compiler is the part of cpu that JIT compilers took
	peakBytes     int64
}

// Await waits until the job has processed all records that were written to its inputs.
func (j *Job) Await(ctx context.Context, written int) error {
	err := launch.Poll(ctx, 250*time.Millisecond, func() (bool, error) { return j.caughtUp(ctx, written) })
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) { // later, the time limit means that rows are missing
		return errors.Join(errUnfinished, err)
	}
	return err
}

func (j *Job) used() (s sample) {
	for _, pid := range j.pids {
		s.cpu += measure.ProcessorTime(pid)
		s.compiler += measure.CompilerTime(pid)
	}
	return s
}

// run measures the servers while the suite plays a job.
func (b *benchmark) run(ctx context.Context, j *Job) (sample, error) {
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
	j.Partitions, j.Begin = b.partitions, func() {
		if before = j.used(); j.pprof != "" {
			watchers.Go(func() error { return saveProfiles(ctx, watching.Done(), j.pprof, filepath.Join(b.profiles, j.Query)) })
		}
	}
	work, err := b.Play(ctx, j)
	after := j.used()
	stopWatching()
	if err = errors.Join(err, watchers.Wait()); err != nil {
		return sample{}, err
	}
	s := sample{Work: work, cpu: after.cpu - before.cpu, compiler: max(0, after.compiler-before.compiler), peakBytes: peak}
	if s.cpu <= 0 {
		return s, errors.New("no CPU time was measured; use Linux and more data")
	}
	return s, nil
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
