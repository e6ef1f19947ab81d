// Command growth runs jobs at one and at ten times their size, and prints the ratio of the broker's CPU time. A ratio of about
// ten or less means that the cost grows no faster than the job.
//
//	go run ./benchmarks/growth
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
	"github.com/wasmill/wasmill/tests/launch"
)

const factor = 10

type bench struct {
	binary, dir, only string
	scale             float64
	rounds            int
}

func main() {
	var b bench
	flag.StringVar(&b.binary, "binary", "", "program to measure; built from this tree by default")
	flag.StringVar(&b.dir, "dir", "", "directory for the data; the temporary directory by default")
	flag.StringVar(&b.only, "only", "", "comma-separated jobs; all by default")
	flag.Float64Var(&b.scale, "scale", 1, "factor for the size of each job, at most 1")
	flag.IntVar(&b.rounds, "rounds", 3, "rounds, of which the median is reported")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := b.run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "growth:", err)
		os.Exit(1)
	}
}

// selected returns the jobs that -only names.
func (b *bench) selected() (chosen []job, _ error) {
	if b.only == "" {
		return jobs, nil
	}
	for name := range strings.SplitSeq(b.only, ",") {
		at := slices.IndexFunc(jobs, func(j job) bool { return j.name == name })
		if at < 0 {
			return nil, fmt.Errorf("there is no job %q; benchmarks/README.md lists the jobs", name)
		}
		chosen = append(chosen, jobs[at])
	}
	return chosen, nil
}

func (b *bench) run(ctx context.Context) error {
	chosen, err := b.selected()
	if err != nil {
		return err
	}
	if b.scale <= 0 || b.scale > 1 || b.rounds < 1 {
		return errors.New("-scale must be above 0 and at most 1, and -rounds at least 1")
	}
	if b.dir, err = os.MkdirTemp(b.dir, "wasmill-growth-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.binary == "" {
		if b.binary, err = launch.Build(ctx, b.dir); err != nil {
			return err
		}
	}
	fmt.Println("| Job | Size | CPU time, s | At ten times the size, s | Ratio |\n|---|---|---|---|---|")
	for _, j := range chosen {
		size := max(int(float64(j.size)*b.scale), 1)
		var seconds [2][]float64
		for range b.rounds {
			for n, size := range []int{size, factor * size} {
				used, err := b.processorTime(ctx, j, size)
				if err != nil {
					return fmt.Errorf("%s with %d %s: %w", j.name, size, j.unit, err)
				}
				seconds[n] = append(seconds[n], used.Seconds())
			}
		}
		small, large := measure.Median(seconds[0]), measure.Median(seconds[1])
		if small == 0 {
			return fmt.Errorf("%s has used no measurable CPU time; raise -scale, and run on Linux", j.name)
		}
		fmt.Printf("| %s | %d %s | %.2f | %.2f | %.1f |\n", j.name, size, j.unit, small, large, large/small)
	}
	return nil
}

// processorTime runs a job on a new broker. It excludes the preparation.
func (b *bench) processorTime(ctx context.Context, j job, size int) (_ time.Duration, err error) {
	s := &session{binary: b.binary, dir: filepath.Join(b.dir, j.name)}
	defer os.RemoveAll(s.dir)
	o := launch.Options{Binary: b.binary, DataDir: filepath.Join(s.dir, "data"), Args: append([]string{"--log-level", "warn"}, j.flags...)}
	if s.Broker, err = launch.Start(ctx, o); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	if err := j.prepare(ctx, s, size); err != nil {
		return 0, err
	}
	before := measure.ProcessorTime(s.Pid())
	err = j.run(ctx, s, size)
	return measure.ProcessorTime(s.Pid()) - before, err
}
