package resource

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/flow"
)

const (
	catchUpPoll = 100 * time.Millisecond
	// catchUpNotice is the time after which the user is told about the wait.
	catchUpNotice = 2 * time.Second
	// minStall is the least time without progress after which the wait fails.
	minStall = time.Minute
)

// awaitTables waits until the derivations that fill the new tables of d have processed their backlog. The joins of a
// broker that predates deployments do not wait for them.
func (d *Derivation) awaitTables(ctx context.Context, c *Cluster, old *Derivation) error {
	tables := slices.DeleteFunc(d.Stages.tables(), func(name string) bool { return slices.Contains(old.Stages.tables(), name) })
	if len(tables) == 0 || c.Temporary || c.Switches {
		return nil
	}
	all, err := c.Derivations(ctx)
	if err != nil {
		return err
	}
	b, byName := new(flow.Builder), map[string]*api.Derivation{}
	for i, other := range all {
		AddToFlow(b, withSources(&other))
		byName[other.Name] = &all[i]
	}
	graph := b.Graph()
	for _, table := range sortedSet(tables) {
		for _, filler := range graph.Fillers(table, flow.Derivation.Named(d.Name)) {
			if err := catchUp(ctx, c, byName[filler.Name]); err != nil {
				return fmt.Errorf("wait for %s, which fills a table: %w", filler, err)
			}
		}
	}
	return nil
}

// catchUp waits until a derivation has processed the records that its source has now.
func catchUp(ctx context.Context, c *Cluster, d *api.Derivation) error {
	source, err := c.Topic(ctx, d.Topic)
	if forbidden(err) {
		c.Warn(fmt.Sprintf("its tables may be incomplete: the caller may not describe the source of derivation %s", d.Name))
		return nil
	} else if err != nil {
		return err
	}
	poll := time.NewTicker(catchUpPoll)
	defer poll.Stop()
	began, stall := time.Now(), max(c.Env.Timeout, minStall)
	for least, advanced, told := int64(-1), began, false; ; {
		if d, err = c.Derivation(ctx, d.Name); err != nil {
			return err
		}
		left := backlog(d, source)
		switch {
		case left == 0:
			return nil
		case d.Paused && d.PauseReason == "":
			c.Warn(fmt.Sprintf("its tables may be incomplete: derivation %s, which fills one of them, is paused", d.Name))
			return nil
		case d.Paused:
			return fmt.Errorf("it has paused itself: %s; fix the cause and resume it", d.PauseReason)
		case least < 0 || left < least:
			least, advanced = left, time.Now()
		case time.Since(advanced) > stall:
			return fmt.Errorf("it has made no progress for %v; see 'wasmill derive get %s'", stall, d.Name)
		}
		if !told && time.Since(began) > catchUpNotice {
			told = true
			c.Warn(fmt.Sprintf("waiting for derivation %s, which fills a table and has %d offsets to go", d.Name, left))
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// backlog counts the offsets of a source that a derivation has not processed.
func backlog(d *api.Derivation, source *api.Topic) (offsets int64) {
	next := map[int32]int64{}
	for _, p := range d.Progress {
		next[p.Partition] = p.NextOffset
	}
	for _, p := range source.State {
		offsets += max(p.HighWatermark-max(next[p.Partition], p.LogStartOffset), 0)
	}
	return offsets
}
