package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	// commitEvery is the least time between the transactions of a partition that has no backlog.
	commitEvery = 100 * time.Millisecond
	// saveEvery is how often the source partition gets a copy of the position, for descriptions and for compaction.
	saveEvery = time.Second
	// confirmEvery is how often an idle partition reads its position. A database can lose commits in a failover.
	confirmEvery = 5 * time.Second
)

var errMoved = errors.New("the position in the database has changed")

// report is a position that other goroutines can read.
type report struct {
	position partition.Position
	source   sink.Partition
}

// session is the work of a task under one leadership and one version of the view, until any failure.
type session struct {
	*task
	source sink.Partition
	place  place
	stored string             // the position in the database; "" for none
	at     tablesink.Position // where the next transaction begins
	saved  partition.Position // in the source partition
	plain  tablesink.PlainTypes

	savedAt, confirmedAt time.Time
	nextBytes            int64 // the memory for the next record, if the last read has ended before it
}

// run delivers until something fails, and returns that.
func (s *session) run(ctx context.Context) (err error) {
	if s.source, err = s.Source.Open(ctx, s.number); err != nil {
		return fmt.Errorf("partition %d: %w", s.number, err)
	}
	defer s.source.Close()
	if err = s.source.Check(ctx); err == nil {
		err = s.db.use(ctx, func(c *conn) error { return s.seek(ctx, c) })
	}
	if err != nil {
		return err
	}
	defer s.report.Store(nil)
	defer func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveEvery)
		defer cancel()
		s.save(last)
	}()
	for s.publish(); err == nil; {
		if time.Since(s.savedAt) >= saveEvery {
			s.save(ctx)
		}
		err = s.step(ctx)
	}
	return err
}

// seek finds where the partition continues.
func (s *session) seek(ctx context.Context, c *conn) (err error) {
	if s.saved, err = s.source.Load(ctx); err != nil {
		return err
	}
	reported, err := sink.ProgressAt(s.number, s.saved, s.source.Bounds())
	if err != nil {
		return err
	}
	if s.place, err = locateOrCreate(ctx, c, s.to); err != nil {
		return err
	}
	s.stored, err = c.value(ctx, "SELECT position FROM "+s.place.positions+ownPosition, s.place.table, s.stream, s.number)
	s.confirmedAt = time.Now()
	switch {
	case err != nil:
		return err
	case s.stored != "":
		return s.resume(ctx, reported.NextOffset)
	case reported.Delivered > 0 && !s.place.keyed:
		err = s.checkLostPosition(ctx, c)
	}
	s.at.Next = s.start()
	return err
}

const ownPosition = " WHERE target = $1::regclass AND source = $2 AND partition = $3"

func (s *session) start() int64 {
	start, bounds := s.env.Start(s.number), s.source.Bounds()
	if start > bounds.HighWatermark { // the log has lost records
		return bounds.LogStart
	}
	return start
}

func (s *session) resume(ctx context.Context, seen int64) error {
	name := fmt.Sprintf("the row for source %s and partition %d in %s", s.stream, s.number, s.place.positions)
	stored, err := tablesink.DecodePosition(name, s.stored)
	if err != nil {
		return err
	}
	s.at, err = stored.Continuation(ctx, s.source, s.env.Lineage, seen)
	if errors.Is(err, tablesink.ErrOtherCopy) {
		return sink.Haltf("%s %w; choose another table, or empty this one and delete its positions", name, err)
	}
	if s.place.keyed && s.at.Next < stored.Next { // rows may have values that a restore has taken from the topic
		s.at.Next = max(s.start(), s.source.Bounds().LogStart)
	}
	return err
}

// checkLostPosition refuses to append events again to a table that may have them, such as a copy of the original table.
func (s *session) checkLostPosition(ctx context.Context, c *conn) error {
	lost, err := c.test(ctx, "SELECT NOT EXISTS (SELECT FROM "+s.place.positions+" WHERE target = $1::regclass AND source = $2) AND "+
		"EXISTS (SELECT FROM "+s.place.table+")", s.place.table, s.stream)
	if lost {
		return sink.Haltf("table %s has rows, but %s has none of this sink's positions for it, so events could be written twice; "+
			"restore the positions, empty the table, or delete the sink and create it again", s.place.table, s.place.positions)
	}
	return err
}

// step delivers one read, or waits briefly for records.
func (s *session) step(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, saveEvery)
	err := s.source.Await(waiting, s.at.Next)
	idle := err != nil && waiting.Err() != nil
	cancel()
	if idle {
		return s.rest(ctx)
	}
	if err != nil {
		return fmt.Errorf("partition %d: %w", s.number, err)
	}
	began, from, end := time.Now(), s.at.Next, s.source.Bounds().HighWatermark
	if err := s.db.use(ctx, func(c *conn) error { return s.deliver(ctx, c) }); err != nil {
		return err
	}
	if s.at.Next >= end || s.at.Next == from && s.nextBytes == 0 {
		wait(ctx, commitEvery-time.Since(began))
	}
	return s.confirm(ctx)
}

func (s *session) rest(ctx context.Context) error {
	err := context.Cause(ctx)
	if err == nil {
		err = s.source.Check(ctx)
	}
	if err == nil {
		err = s.confirm(ctx)
	}
	if err == nil {
		s.succeed()
	}
	return err
}

// confirm checks now and then that the database still has the position, and does the upkeep.
func (s *session) confirm(ctx context.Context) error {
	if time.Since(s.confirmedAt) < confirmEvery {
		return nil
	}
	s.confirmedAt = time.Now()
	return s.db.use(ctx, func(c *conn) error {
		same, err := c.test(ctx, "SELECT (SELECT position FROM "+s.place.positions+ownPosition+") IS NOT DISTINCT FROM nullif($4, '')::jsonb",
			s.place.table, s.stream, s.number, s.stored)
		switch {
		case err != nil:
			return err
		case !same:
			return errMoved
		}
		return s.sweep(ctx, c)
	})
}

// advance stores a position in the open transaction. It is the fence: of two brokers that have read from the same position,
// the second waits for the first, and then finds no row to change.
func (s *session) advance(ctx context.Context, c *conn, to tablesink.Position) error {
	parameters := []any{s.place.table, s.stream, s.number, to.Encode(), max(s.source.Bounds().HighWatermark-to.Next, 0)}
	sql := "INSERT INTO " + s.place.positions + " (target, source, partition, position, lag) VALUES ($1::regclass, $2, $3, $4, $5) ON CONFLICT DO NOTHING"
	if s.stored != "" {
		sql = "UPDATE " + s.place.positions + " SET position = $4, lag = $5" + ownPosition + " AND position = $6"
		parameters = append(parameters, s.stored)
	}
	result, err := c.query(ctx, sql, parameters...)
	if err == nil && result.CommandTag.RowsAffected() != 1 {
		return errMoved
	}
	return err
}

// reach adopts a committed position.
func (s *session) reach(to tablesink.Position) {
	s.Counters.Accepted.Add(1)
	s.Counters.Delivered.Add(to.Delivered - s.at.Delivered)
	s.Counters.Filtered.Add(to.Filtered - s.at.Filtered)
	s.Counters.DeadLettered.Add(to.DeadLettered - s.at.DeadLettered)
	s.Counters.Skipped.Add(to.Skipped - s.at.Skipped)
	s.at, s.stored = to, to.Encode()
	s.publish()
	s.succeed()
}

func (s *session) publish() {
	s.report.Store(&report{sink.PositionOf(s.saved.Origin, s.at.Progress()), s.source})
}

func (s *session) save(ctx context.Context) {
	current := s.report.Load().position
	if current == s.saved {
		return
	}
	s.savedAt = time.Now()
	if err := s.source.Save(ctx, current); err != nil {
		s.Logger.Debug("cannot save the progress of a sink", "partition", s.number, "error", err)
		return
	}
	s.saved = current
}
