package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/benchmarks/load"
	"github.com/wasmill/wasmill/benchmarks/measure"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// attack is something that one client does to the broker while others go on.
type attack struct {
	name    string
	prepare func(ctx context.Context, p *process) error
	run     load.Drive
}

const (
	attackers = 16                      // connections that make an attack
	recovery  = 1500 * time.Millisecond // for calls whose clients have left to end
)

// hostile measures what an unrelated topic notices of modules that do their worst: the latencies of small requests at a steady
// pace, without an attack and during it.
func hostile(ctx context.Context, r *runner) error {
	fmt.Printf("\n| Module | p50 without, ms | p50 during | p99 without, ms | p99 during | Ratio of p99 | Peak memory, MB |\n" +
		"|---|---|---|---|---|---|---|\n")
	for _, a := range attacks() {
		if r.attack != "" && !strings.Contains(a.name, r.attack) {
			continue
		}
		if err := r.suffer(ctx, a); err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
	}
	return nil
}

func (r *runner) suffer(ctx context.Context, a attack) (err error) {
	p, err := r.start(ctx, "--log-level", "error")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	if err := p.topic(ctx, "witness", 4, "relaxed"); err != nil {
		return err
	}
	if err := a.prepare(ctx, p); err != nil {
		return err
	}
	o := p.options("witness", 4, 4, r.each)
	var quiet, busy [2][]float64 // p50 and p99, ms
	for range r.rounds {
		for i := range 2 {
			ctx, cancel := context.WithCancel(ctx)
			ended := make(chan error, 1)
			if i == 1 {
				go func() { ended <- p.under(ctx, a) }()
				time.Sleep(200 * time.Millisecond)
			} else {
				ended <- nil
			}
			res, err := load.Run(ctx, o, steadily(o))
			cancel()
			if err := errors.Join(err, <-ended); err != nil {
				return err
			}
			to := &quiet
			if i == 1 {
				to = &busy
				time.Sleep(recovery)
			}
			to[0] = append(to[0], 1000*res.Percentile(0.5).Seconds())
			to[1] = append(to[1], 1000*res.Percentile(0.99).Seconds())
		}
	}
	peak, err := p.peakMB()
	fmt.Printf("| %s | %.2f | %.2f | %.2f | %.2f | %s | %.0f |\n", a.name,
		measure.Median(quiet[0]), measure.Median(busy[0]), measure.Median(quiet[1]), measure.Median(busy[1]), measure.Ratio(quiet[1], busy[1]), peak)
	return err
}

// under attacks until ctx ends.
func (p *process) under(ctx context.Context, a attack) error {
	o := load.Options{Server: p.URL, Connections: attackers, Duration: time.Hour}
	_, err := load.Run(ctx, o, func(ctx context.Context, c *client.Client, i int, out *load.Result) error {
		for ctx.Err() == nil {
			_ = a.run(ctx, c, i, out) // what becomes of it is its own affair
		}
		return nil
	})
	return err
}

// steadily sends a record every few milliseconds. A latency counts from when the record was due, without what a sleep took too
// long.
func steadily(o load.Options) load.Drive {
	const pace = 4 * time.Millisecond
	return func(ctx context.Context, c *client.Client, i int, out *load.Result) error {
		one := o
		one.BatchBytes = 1
		batch, _, err := one.Batch(rand.New(rand.NewPCG(uint64(i), 1)))
		if err != nil {
			return err
		}
		for due := time.Now(); ctx.Err() == nil; due = due.Add(pace) {
			began := due // when the one before took longer
			if early := time.Until(due); early > 0 {
				time.Sleep(early)
				began = time.Now()
			}
			if _, err := c.ProduceBatches(context.WithoutCancel(ctx), o.Topic, int32(i)%o.Partitions, batch); err != nil {
				return err
			}
			out.Latencies = append(out.Latencies, time.Since(began))
		}
		return nil
	}
}

func attacks() []attack {
	var list []attack
	for _, name := range slices.Sorted(maps.Keys(wasmtest.Hostile())) {
		list = append(list, onWrite(name, wasmtest.Hostile()[name], 1))
	}
	return append(list, adHoc("loop, ad-hoc", "loop"), adHoc("deep stack, ad-hoc", "deep stack"),
		onWrite("recursion, batches of 2 KiB", wasmtest.Hostile()["recursion"], 2<<10),
		onWrite("trap", wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) { c.Unreachable() }}), 1),
		onWrite("for comparison: a harmless module", wasmtest.Identity(), 1))
}

// onWrite is a module in the write pipeline of a topic, which gets batches of small records, one at least.
func onWrite(name string, wasm []byte, batchBytes int) attack {
	return attack{name,
		func(ctx context.Context, p *process) error {
			if err := p.topic(ctx, "hostile", 1, "relaxed"); err != nil {
				return err
			}
			if _, err := p.Client.PutModule(ctx, "hostile", wasm); err != nil {
				return err
			}
			_, err := p.Client.SetPipeline(ctx, "hostile", []client.Stage{{Module: "hostile"}})
			return err
		},
		func(ctx context.Context, c *client.Client, i int, _ *load.Result) error {
			one := load.Options{RecordBytes: 10, BatchBytes: batchBytes}
			batch, _, err := one.Batch(rand.New(rand.NewPCG(uint64(i), 1)))
			if err != nil {
				return err
			}
			_, err = c.ProduceBatches(ctx, "hostile", 0, batch)
			return err
		},
	}
}

// adHoc is a module that every fetch names, each with a configuration of its own.
func adHoc(name, module string) attack {
	return attack{name,
		func(ctx context.Context, p *process) error {
			if err := p.topic(ctx, "hostile", 1, "relaxed"); err != nil {
				return err
			}
			if _, err := p.Client.PutModule(ctx, "hostile", wasmtest.Hostile()[module]); err != nil {
				return err
			}
			_, err := load.Produce(ctx, p.options("hostile", 1, 1, 10*time.Millisecond))
			return err
		},
		func(ctx context.Context, c *client.Client, _ int, _ *load.Result) error {
			r, err := c.FetchPartition(ctx, client.PartitionFetch{Topic: "hostile", Stages: []client.AdHocStage{
				{Module: "hostile", Config: json.RawMessage(fmt.Sprintf(`{"n":%d}`, rand.Int64()))},
			}})
			if err == nil {
				r.Release()
			}
			return err
		},
	}
}
