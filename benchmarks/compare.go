package main

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
)

// contest is one workload that two brokers are measured by. Both get the same requests from the same
// load generator.
type contest struct {
	name  string
	setup func(context.Context, *process) error
	run   func(context.Context, *process, time.Duration) (load.Result, error)
}

// turn is one measurement of one broker.
type turn struct {
	requests float64 // a second
	cpu      float64 // microseconds of the broker's processor time a request; 0: unknown
	p99      float64 // microseconds
}

// compare measures two brokers in turn, workload by workload. Both run all the time, and the one that
// is not measured is idle. Who is first changes from round to round, as machines drift.
func compare(ctx context.Context, r *runner, base string) error {
	fmt.Printf("\nThis broker against %s, %d rounds of %v each. Ratios are this one's to the other's: medians,\n", base, r.rounds, r.each)
	fmt.Print("with their 90% confidence intervals (the range, if there are fewer than five rounds).\n\n")
	fmt.Println("| workload | requests/s, other | this | ratio | ratio of CPU time per request | ratio of p99 |")
	fmt.Println("|---|---|---|---|---|---|")
	for _, c := range slices.Concat(contests, builtinContests()) {
		if r.only != "" && !slices.ContainsFunc(strings.Split(r.only, ","), c.matches) {
			continue
		}
		if err := c.duel(ctx, r, base); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

// matches reports whether the workload's name matches a pattern such as plugin-*. A malformed one matches nothing.
func (c contest) matches(pattern string) bool {
	ok, err := path.Match(pattern, c.name)
	return ok && err == nil
}

// duel runs one workload on both brokers and prints its row.
func (c contest) duel(ctx context.Context, r *runner, base string) (err error) {
	var brokers [2]*process // the other, this
	defer func() {
		for _, p := range brokers {
			if p != nil {
				err = errors.Join(err, p.stop())
			}
		}
	}()
	for i, binary := range []string{base, r.binary} {
		if brokers[i], err = r.startBinary(ctx, binary); err != nil {
			return err
		}
		if err := c.setup(ctx, brokers[i]); err != nil {
			return err
		}
		if _, err := c.run(ctx, brokers[i], r.each); err != nil { // to warm up
			return err
		}
	}
	var turns [2][]turn
	for round := range r.rounds {
		for k := range brokers {
			i := (k + round) % len(brokers)
			t, err := c.turn(ctx, brokers[i], r.each)
			if err != nil {
				return err
			}
			turns[i] = append(turns[i], t)
		}
	}
	c.print(turns[0], turns[1])
	return nil
}

func (c contest) turn(ctx context.Context, p *process, each time.Duration) (turn, error) {
	before := measure.ProcessorTime(p.Pid())
	res, err := c.run(ctx, p, each)
	if err != nil {
		return turn{}, err
	}
	n := float64(len(res.Latencies))
	return turn{
		requests: n / res.Elapsed.Seconds(),
		cpu:      float64((measure.ProcessorTime(p.Pid()) - before).Microseconds()) / n,
		p99:      float64(res.Percentile(.99).Microseconds()),
	}, nil
}

func (c contest) print(base, this []turn) {
	rate := func(t turn) float64 { return t.requests }
	ratio := func(of func(turn) float64) string {
		if i, ok := measure.RatioInterval(each(base, of), each(this, of)); ok {
			return i.String()
		}
		return "-"
	}
	fmt.Printf("| %s | %.0f | %.0f | %s | %s | %s |\n", c.name, measure.Median(each(base, rate)), measure.Median(each(this, rate)),
		ratio(rate),
		ratio(func(t turn) float64 { return t.cpu }),
		ratio(func(t turn) float64 { return t.p99 }))
}

func contestNames() []string {
	all := make([]string, len(contests))
	for i, c := range contests {
		all[i] = c.name
	}
	return append(all, "plugin-*")
}

func each[T any](turns []T, of func(T) float64) []float64 {
	values := make([]float64, len(turns))
	for i, t := range turns {
		values[i] = of(t)
	}
	return values
}
