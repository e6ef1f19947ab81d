package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// contest measures workloads on the peers.
type contest struct {
	peers  []peer // Wasmill first
	method method
	warm   time.Duration // how long a peer works before each measurement
	each   time.Duration
	tools  string
	fill   bool    // fill the page cache before each workload
	driver *driver // if set, it generates the load
}

func (c *contest) fillCache(ctx context.Context) error {
	if !c.fill {
		return nil
	}
	return measure.FillPageCache(ctx, c.tools)
}

// prime warms up Kafka's request path with many small requests. A JVM compiles code only after thousands of calls,
// so a workload with few requests per second looks steady while it is still interpreted.
func (c *contest) prime(ctx context.Context) error {
	w := workload{"prime", single, 100, 16, 1, false}
	t := topic{name: w.name, partitions: w.partitions}
	return c.forEach(w, func(p peer) error {
		if _, isKafka := p.(*kafka); !isKafka {
			return nil
		}
		_, err := c.method.warmUp(entrant{p.name(), func() (sample, error) { return c.turn(ctx, w, p, t) }})
		return err
	})
}

// measure runs one workload on every peer that it concerns.
func (c *contest) measure(ctx context.Context, w workload) (r result, err error) {
	if err := c.fillCache(ctx); err != nil {
		return r, err
	}
	t := topic{name: w.name, partitions: w.partitions, sync: w.sync}
	if w.reads() {
		defer func() { err = errors.Join(err, c.forEach(w, func(p peer) error { return p.remove(ctx, t) })) }()
		fill := func(p peer) error { return errors.Join(p.create(ctx, t), w.fill(ctx, p, t)) }
		if err := c.forEach(w, fill); err != nil {
			return r, err
		}
	}
	entrants := make([]entrant, len(c.peers))
	for i, p := range c.peers {
		if w.concerns(p) {
			entrants[i] = entrant{p.name(), func() (sample, error) { return c.turn(ctx, w, p, t) }}
		}
	}
	return c.method.run(entrants, table{c.peers}.ratios())
}

// forEach calls do for every peer that the workload concerns.
func (c *contest) forEach(w workload, do func(p peer) error) error {
	for _, p := range c.peers {
		if !w.concerns(p) {
			continue
		}
		if err := do(p); err != nil {
			return fmt.Errorf("%s: %w", p.name(), err)
		}
	}
	return nil
}

// turn measures one peer once. What is written goes into a topic that is new and removed at once, so that nobody
// pays for what another one wrote.
func (c *contest) turn(ctx context.Context, w workload, p peer, t topic) (sample, error) {
	work := func() (sample, error) {
		if c.driver != nil {
			return c.driver.turn(w, p, t, c.each.Seconds())
		}
		if w.kind == share {
			return w.shareTurn(ctx, p, t, c.warm, c.each)
		}
		return w.turn(ctx, p, t, c.warm, c.each)
	}
	if w.reads() {
		return work()
	}
	if err := p.create(ctx, t); err != nil {
		return sample{}, err
	}
	s, err := work()
	return s, errors.Join(err, p.remove(ctx, t), settle(ctx))
}
