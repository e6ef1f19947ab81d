package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
)

// cycle is the work for one commit.
type cycle struct {
	*Runner
	led     []int32
	cursors []*cursor
	encoder encoder
	commit  commit
}

// cursor is a cycle's progress in one partition.
type cursor struct {
	sink.Partition
	number   int32
	stored   string // the table's property; "" for none
	from, at tablesink.Position
	readTo   int64    // the offset after the last record that the cycle has read; 0 for none
	passed   []passed // only without a stored position
	failure  error    // of the last scan
	pausedTo time.Time
}

func (c *cycle) run(ctx context.Context) (err error) {
	if c.led, _, err = c.Source.Led(); err != nil {
		return err
	}
	if len(c.led) == 0 {
		c.report(nil)
		wait(ctx, 4*pollEvery)
		return nil
	}
	if err := c.open(ctx); err != nil {
		return err
	}
	if err = c.read(ctx); err != nil && !c.encoder.stopped {
		return err
	}
	return cmp.Or(c.finish(ctx), err) // the records before a halt are delivered first
}

func (c *cycle) open(ctx context.Context) error {
	for _, number := range c.led {
		p, err := c.Source.Open(ctx, number)
		if err != nil {
			return fmt.Errorf("partition %d: %w", number, err)
		}
		c.cursors = append(c.cursors, &cursor{Partition: p, number: number})
	}
	if err := c.check(ctx); err != nil {
		return err
	}
	if err := c.Table.loadOrCreate(ctx); err != nil {
		return err
	}
	for _, cur := range c.cursors {
		if err := c.seek(ctx, cur); err != nil {
			return err
		}
	}
	c.encoder = encoder{Runner: c.Runner, files: files{upload: c.upload}}
	c.commit = commit{table: c.Table, stream: c.Stream, files: &c.encoder.files, from: map[string]string{}, to: map[string]string{}}
	table := c.Table.state.UUID
	shape, err := c.Table.evolve(ctx, nil)
	if err == nil && shape.table != table {
		err = errOvertaken
	}
	if err != nil {
		return err
	}
	return c.encoder.reshape(ctx, shape)
}

// seek finds where a partition continues.
func (c *cycle) seek(ctx context.Context, cur *cursor) error {
	saved, err := cur.Load(ctx)
	if err != nil {
		return err
	}
	reported, err := sink.ProgressAt(cur.number, saved, cur.Bounds())
	if err != nil {
		return err
	}
	table, property := c.Table.state, propertyOf(c.Stream, cur.number)
	if cur.stored = table.Properties[property]; cur.stored != "" {
		cur.from, err = c.continuation(ctx, cur, property, reported.NextOffset)
	} else if current := table.Current(); reported.Delivered > 0 && current != nil && !hasPosition(table.Properties, c.Stream) {
		err = sink.Haltf("the table has snapshots, but none of this sink's properties %s*, so its rows could be written twice; "+
			"restore the properties, or delete the sink and create it again", propertyPrefix(c.Stream))
	} else if cur.from.Next = c.Start(cur.number); cur.from.Next > cur.Bounds().HighWatermark { // the log has lost records
		cur.from.Next = cur.Bounds().LogStart
	}
	if err != nil {
		return err
	}
	if cur.stored == "" {
		c.findPassed(cur)
	}
	// The source partition keeps a copy for descriptions, which then need no catalog.
	cur.at = cur.from
	if current := sink.PositionOf(saved.Origin, cur.at.Progress()); current != saved {
		if err := cur.Save(ctx, current); err != nil {
			c.Logger.Debug("cannot save the progress of a sink", "partition", cur.number, "error", err)
		}
	}
	return nil
}

// continuation returns the table's position in terms of this cluster's log.
func (c *cycle) continuation(ctx context.Context, cur *cursor, property string, seen int64) (tablesink.Position, error) {
	p, err := decodePosition(property, cur.stored)
	if err == nil {
		p, err = p.Continuation(ctx, cur.Partition, c.Lineage, seen)
	}
	if errors.Is(err, tablesink.ErrOtherCopy) {
		err = sink.Haltf("the table property %s %w; choose another table, or correct the property as described in the manual", property, err)
	}
	return p, err
}

// stamp records who has reached a cursor's position, and by which record.
func (c *cycle) stamp(ctx context.Context, cur *cursor) error {
	cur.at.Cluster, cur.at.LeaderEpoch, cur.at.Topic = c.Lineage.Name(), cur.LeaderEpoch(), c.TopicStream
	if cur.readTo == 0 {
		return nil
	}
	cur.at.Last = cur.readTo - 1
	return c.retry(ctx, func() (err error) {
		if err := cur.Check(ctx); err != nil {
			return final{err}
		}
		cur.at.Fingerprint, _, err = cur.Fingerprint(ctx, cur.at.Last)
		return err
	})
}

func (c *cycle) check(ctx context.Context) error {
	for _, cur := range c.cursors {
		if err := cur.Check(ctx); err != nil {
			return err
		}
	}
	return nil
}

var errNewPartition = errors.New("the broker leads a further partition")

// persist retries work while the broker leads the cycle's partitions and no others. A partition that the broker has taken
// over would otherwise wait for as long as the work fails.
func (c *cycle) persist(ctx context.Context, work func() error) error {
	attempted := false
	return c.retry(ctx, func() error {
		if err := c.check(ctx); err != nil {
			return final{err}
		}
		if attempted && c.leadsMore() {
			return final{errNewPartition}
		}
		attempted = true
		return work()
	})
}

func (c *cycle) leadsMore() bool {
	led, _, err := c.Source.Led()
	return err == nil && slices.ContainsFunc(led, func(number int32) bool { return !slices.Contains(c.led, number) })
}

// read writes rows until the commit is due.
func (c *cycle) read(ctx context.Context) error {
	var first time.Time // when the cycle began to read records
	for first.IsZero() || time.Since(first) < c.interval() {
		led, _, err := c.Source.Led()
		if err != nil || !slices.Equal(led, c.led) {
			return err
		}
		if err := cmp.Or(ctx.Err(), c.check(ctx)); err != nil {
			return err
		}
		var moved bool
		began := time.Now()
		for _, cur := range c.cursors {
			before := cur.at.Next
			if err := c.encoder.advance(ctx, cur); err != nil {
				return err
			}
			moved = moved || cur.at.Next > before
		}
		if c.encoder.contended() { // the files would keep the memory until the commit
			if err := c.encoder.fit(ctx, -1); err != nil {
				return err
			}
		}
		switch c.reportScans(); {
		case moved && first.IsZero():
			first = began
		case first.IsZero():
			wait(ctx, pollEvery)
		case !moved:
			wait(ctx, min(pollEvery, c.interval()-time.Since(first)))
		}
	}
	return nil
}

// interval returns the time from the cycle's first record to its commit. Runner.Flush shortens it.
func (c *cycle) interval() time.Duration {
	interval, goal := time.Duration(c.Spec.Iceberg.CommitIntervalMS)*time.Millisecond, c.goal.Load()
	var awaited, unread bool
	for _, cur := range c.cursors {
		if goal != nil && int(cur.number) < len(*goal) && cur.from.Next < (*goal)[cur.number] {
			awaited, unread = true, unread || cur.at.Next < (*goal)[cur.number]
		}
	}
	switch {
	case unread:
		return min(interval, flushEvery)
	case awaited:
		return 0
	}
	return interval
}

// reportScans reports the partitions whose last scan has failed, and no other failure.
func (c *cycle) reportScans() {
	failures := map[int32]error{}
	for _, cur := range c.cursors {
		if cur.failure != nil {
			failures[cur.number] = cur.failure
		}
	}
	c.report(failures)
}

// upload stores a data file.
func (c *cycle) upload(ctx context.Context, name string, data []byte) (string, error) {
	location := c.Table.locate("data", name)
	return location, c.persist(ctx, func() error {
		err := c.Table.storage.put(ctx, c.Table.state, location, data)
		if err != nil {
			_ = c.Table.load(ctx) // for new credentials; the error of the upload is the one to report
		}
		return c.encoder.yieldIfContended(err)
	})
}

// finish commits what was read.
func (c *cycle) finish(ctx context.Context) error {
	for _, cur := range c.cursors {
		if property := propertyOf(c.Stream, cur.number); cur.at != cur.from {
			if err := c.stamp(ctx, cur); err != nil {
				return err
			}
			c.commit.from[property], c.commit.to[property] = cur.stored, cur.at.Encode()
		}
	}
	if len(c.commit.to) == 0 {
		return nil
	}
	if err := c.encoder.fit(ctx, -1); err != nil {
		return err
	}
	err := c.persist(ctx, func() error {
		c.Counters.InFlight.Add(1)
		defer c.Counters.InFlight.Add(-1)
		err := c.commit.attempt(ctx)
		switch {
		case errors.Is(err, errOvertaken) && c.commit.uncertain && c.commit.landed():
			return nil
		case errors.Is(err, errOvertaken):
			return final{err}
		case err != nil:
			c.Counters.Failed.Add(1)
		}
		return err
	})
	if err == nil {
		c.count(ctx)
		c.expire(ctx)
	}
	return err
}

// expire does not fail the cycle, because a table that keeps its snapshots can still take rows.
func (c *cycle) expire(ctx context.Context) {
	if err := c.expiry.afterCommit(ctx); err != nil && ctx.Err() == nil {
		c.Logger.Warn("an Iceberg sink cannot expire its snapshots, and will retry; it needs permission to remove snapshots and delete files",
			"error", c.Table.catalog.Secrets.Scrub(err.Error()))
	}
}

// count reports a commit.
func (c *cycle) count(ctx context.Context) {
	c.reportScans()
	c.Memory.SetYielded(false)
	c.Counters.Accepted.Add(1)
	for _, cur := range c.cursors {
		c.Counters.Delivered.Add(cur.at.Delivered - cur.from.Delivered)
		c.Counters.Filtered.Add(cur.at.Filtered - cur.from.Filtered)
		c.Counters.DeadLettered.Add(cur.at.DeadLettered - cur.from.DeadLettered)
		c.Counters.Skipped.Add(cur.at.Skipped - cur.from.Skipped)
		if saved, err := cur.Load(ctx); err == nil && cur.at != cur.from {
			_ = cur.Save(ctx, sink.PositionOf(saved.Origin, cur.at.Progress())) // otherwise the next cycle does it
		}
	}
}

func (c *cycle) close(ctx context.Context) {
	for _, cur := range c.cursors {
		cur.Close()
	}
	_ = c.encoder.settle() // its file is not committed
	c.encoder.held.trim(0)
	c.buffered.Store(0)
	if !c.commit.uncertain {
		c.Table.storage.discard(ctx, c.Table.state, c.encoder.locations()...)
	}
}
