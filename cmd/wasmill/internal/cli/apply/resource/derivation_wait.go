package resource

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

const (
	catchUpPoll = 100 * time.Millisecond
	// catchUpNotice is the time after which the user is told about the wait.
	catchUpNotice = 2 * time.Second
	// minStall is the least time without progress after which the wait fails.
	minStall = time.Minute
)

// tables includes the default tables, which only the broker can confirm.
func (stages Stages) tables() (names []string) {
	for _, s := range stages {
		names = slices.Concat(names, s.Tables, configuredTables(s.Config))
	}
	return names
}

// awaitTables waits until the derivations that fill the new tables of d have processed their backlog. Otherwise d would
// join its records with tables that are still empty.
func (d *Derivation) awaitTables(ctx context.Context, c *Cluster, old *Derivation) error {
	tables := slices.DeleteFunc(d.Stages.tables(), func(name string) bool { return slices.Contains(old.Stages.tables(), name) })
	if len(tables) == 0 || c.Temporary {
		return nil
	}
	all, err := c.Derivations(ctx)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(other api.Derivation) bool { return other.Name == d.Name }) // it may read its own output
	for _, filler := range upstreamOf(all, tables) {
		if err := catchUp(ctx, c, filler); err != nil {
			return fmt.Errorf("wait for derivation %s, which fills a table: %w", filler.Name, err)
		}
	}
	return nil
}

// upstreamOf returns the derivations whose outputs reach the topics, each after those that fill its source.
func upstreamOf(all []api.Derivation, topics []string) (found []*api.Derivation) {
	visited := map[string]bool{}
	var visit func(topic string)
	visit = func(topic string) {
		for i := range all {
			if d := &all[i]; d.Output == topic && !visited[d.Name] {
				visited[d.Name] = true
				visit(d.Topic)
				found = append(found, d)
			}
		}
	}
	for _, topic := range topics {
		visit(topic)
	}
	return found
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
