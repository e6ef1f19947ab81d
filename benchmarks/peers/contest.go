package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// contest measures peers in turns.
type contest struct {
	peers    []peer // Wasmill first
	rounds   int
	warm     time.Duration // how long a peer works before it is measured
	each     time.Duration
	tools    string
	compiled bool // Kafka has had its compileTurn
}

// firstTurn is how long Kafka works in the round that does not count: it compiles its code meanwhile.
const firstTurn = 4 * time.Second

// compileTurn is how long it works for each of its brokers before the first row, when it has compiled nothing yet.
const compileTurn = 20 * time.Second

// firstTurnOf is how long a peer works in the round that does not count.
func (c *contest) firstTurnOf(p peer, t topic) time.Duration {
	if _, isKafka := p.(*kafka); !isKafka {
		return c.warm
	}
	if c.compiled {
		return firstTurn
	}
	c.compiled = true
	return compileTurn * time.Duration(len(p.pids(t)))
}

// measure returns every peer's samples, one a round; none of a peer that the workload does not concern.
func (c *contest) measure(ctx context.Context, w workload) (samples [][]sample, err error) {
	if err := fillPageCache(ctx, c.tools); err != nil {
		return nil, err
	}
	t := topic{name: w.name, partitions: w.partitions, sync: w.sync}
	if w.reads() {
		defer func() {
			err = errors.Join(err, c.inTurn(w, 0, func(_ int, p peer) error { return p.remove(ctx, t) }))
		}()
		fill := func(_ int, p peer) error { return errors.Join(p.create(ctx, t), w.fill(ctx, p, t)) }
		if err := c.inTurn(w, 0, fill); err != nil {
			return nil, err
		}
	}
	samples = make([][]sample, len(c.peers))
	for round := range c.rounds + 1 {
		err := c.inTurn(w, round, func(i int, p peer) error {
			if round == 0 {
				_, err := c.turn(ctx, w, p, t, c.firstTurnOf(p, t))
				return err
			}
			s, err := c.turn(ctx, w, p, t, c.warm)
			samples[i] = append(samples[i], s)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return samples, nil
}

// inTurn does something with every peer that the workload concerns. Who is first changes from round to round, as
// machines drift.
func (c *contest) inTurn(w workload, round int, do func(i int, p peer) error) error {
	for k := range c.peers {
		i := (k + round) % len(c.peers)
		if !w.concerns(c.peers[i]) {
			continue
		}
		if err := do(i, c.peers[i]); err != nil {
			return fmt.Errorf("%s: %w", c.peers[i].name(), err)
		}
	}
	return nil
}

// turn measures one peer once. What is written goes into a topic that is new and removed at once, so that nobody
// pays for what another one wrote.
func (c *contest) turn(ctx context.Context, w workload, p peer, t topic, warm time.Duration) (sample, error) {
	if w.reads() {
		return w.turn(ctx, p, t, warm, c.each)
	}
	if err := p.create(ctx, t); err != nil {
		return sample{}, err
	}
	s, err := w.turn(ctx, p, t, warm, c.each)
	return s, errors.Join(err, p.remove(ctx, t), settle(ctx))
}
