package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/iceberg/rows"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/task/supervise"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	scanBytes = 1 << 20
	// maxPlans bounds the types whose plans are kept.
	maxPlans = 64
	// failurePause is how long a partition rests after a failed read, while the others continue.
	failurePause = time.Second
)

// encoder turns the records of a cycle into rows and dead letters.
type encoder struct {
	*Runner
	files
	held  heldMemory
	plans map[tablesink.ValueType]*rows.Plan // for files.shape
	plain tablesink.PlainTypes
	text  []byte
	// stopped is set if the cycle has halted before a record, with all earlier ones accounted for.
	stopped bool
}

func (e *encoder) reshape(ctx context.Context, s *shape) error {
	e.plans = map[tablesink.ValueType]*rows.Plan{}
	return e.files.reshape(ctx, s)
}

// scan is one read of a partition. It ends before a record that needs a remote system, so that it holds no memory of the
// broker while that is slow.
type scan struct {
	*encoder
	cursor  *cursor
	session *serde.Session
	// refreshed is set once plain has been refreshed. That follows the read, so it finds the schemas of all records.
	refreshed bool

	letters     []record.Record
	letterBytes int
	unplanned   *tablesink.ValueType // of the next record
	failure     error                // that a later scan may not meet
	halt        error                // because of the next record
	fatal       error                // that ends the cycle without a commit
}

// advance reads a partition once. An error ends the cycle.
func (e *encoder) advance(ctx context.Context, cur *cursor) error {
	bounds := cur.Bounds()
	if n := bounds.LogStart - cur.at.Next; n > 0 {
		cur.at.Next, cur.at.Skipped, cur.at.SkippedAt = bounds.LogStart, cur.at.Skipped+n, time.Now().UnixMilli()
		e.Logger.Warn("retention or a purge deleted records before a sink delivered them",
			"partition", cur.number, "log_start_offset", bounds.LogStart, "records", n)
	}
	if cur.at.Next >= bounds.HighWatermark {
		cur.failure = nil
		return nil
	}
	if time.Now().Before(cur.pausedTo) {
		return nil
	}
	if err := e.reserveScan(ctx); err != nil {
		return err
	}
	s := scan{encoder: e, cursor: cur, session: e.Schemas.Begin(ctx)}
	defer s.session.Close()
	err := cur.Await(ctx, cur.at.Next)
	if err == nil {
		from := cur.at.Next
		unread := func(offset int64) bool { return offset >= from } // the first batch may begin earlier
		visit := func(offset int64, r *record.Record, failure *sink.Refusal) bool {
			passed := s.visit(offset, r, failure)
			if passed {
				cur.readTo = offset + 1
			}
			return passed
		}
		cur.at.Next, err = cur.Scan(ctx, sink.Scan{From: from, MaxBytes: scanBytes, Wants: unread, Visit: visit})
	}
	if err := s.writeLetters(ctx); err != nil {
		return err
	}
	if s.unplanned != nil {
		s.plan(ctx)
	}
	if cur.failure = errors.Join(err, s.failure); cur.failure != nil {
		cur.failure, cur.pausedTo = fmt.Errorf("partition %d: %w", cur.number, cur.failure), time.Now().Add(failurePause)
	}
	if e.stopped = s.halt != nil; e.stopped || s.fatal != nil {
		return cmp.Or(s.halt, s.fatal)
	}
	return e.fit(ctx, e.Memory.Share()/2) // completing a file copies it
}

func (s *scan) visit(offset int64, r *record.Record, failure *sink.Refusal) bool {
	at := &s.cursor.at
	switch {
	case s.crowded() || s.letterBytes > scanBytes:
		return false
	case failure != nil:
		return s.refuse(offset, nil, failure)
	case r == nil:
		at.Filtered++
		return true
	}
	err := s.write(rows.Row{Record: r, Partition: s.cursor.number, Offset: offset})
	if s.unplanned != nil || s.failure != nil {
		return false
	}
	if err == nil {
		at.Delivered, at.RefusedInRow = at.Delivered+1, 0
		s.fatal = s.cursor.countRow(offset, s.Stream)
		return s.fatal == nil
	}
	if pipeline.Aborts(err) {
		s.failure = fmt.Errorf("offset %d: %w", offset, err)
		return false
	}
	if errors.Is(err, errWriter) {
		s.fatal = err
		return false
	}
	return s.refuse(offset, r, &sink.Refusal{Reason: err.Error()})
}

// write adds a row, or returns why it cannot, or sets unplanned or failure.
func (s *scan) write(row rows.Row) error {
	if id, err := schema.ID(row.Value); err == nil {
		if row.Plan = s.plans[tablesink.ValueType{TypeID: serde.TypeID{Schema: id}}]; row.Plan != nil {
			if added, err := s.addAvro(row); added || err != nil {
				return err
			}
		}
	}
	if err := s.decode(&row); err != nil || s.unplanned != nil {
		return err
	}
	return s.add(row)
}

// decode sets the JSON and the plan of a row, or else unplanned or failure.
func (s *scan) decode(row *rows.Row) (err error) {
	if s.Table.format == rows.Raw || row.Value == nil {
		return nil
	}
	var id tablesink.ValueType
	if _, unframed := schema.ID(row.Value); unframed == nil || s.Spec.Iceberg.Subject == "" {
		var typed schema.Typed
		if typed, id.TypeID, err = s.session.DecodeWithChoices(s.text, row.Value); err != nil {
			return err
		}
		s.text, row.JSON, row.Choices = typed.JSON, typed.JSON, typed.Choices
	} else {
		if !s.refreshed {
			if s.failure = s.plain.Refresh(s.session, s.Spec.Iceberg.Subject); s.failure != nil {
				return s.failure
			}
			s.refreshed = true
		}
		id, row.JSON, row.Plain = s.plain.TypeOf(row.Value), row.Value, true
	}
	if row.Plan = s.plans[id]; row.Plan == nil {
		s.unplanned = new(id)
	}
	return nil
}

// plan prepares the table for the type of the next record.
func (s *scan) plan(ctx context.Context) {
	id := *s.unplanned
	values, err := id.Load(s.session, cmp.Or(s.Spec.Iceberg.Subject, s.Spec.Topic+"-value"))
	var next *shape
	if err == nil {
		next, err = s.Table.evolve(ctx, values)
	}
	if supervise.IsHalt(err) {
		s.fatal = err
	} else if s.failure = err; err == nil {
		s.fatal = s.adopt(ctx, next)
	}
	if err == nil && s.fatal == nil {
		s.plans[id] = s.shape.Plan(values)
	}
}

// adopt continues with the table's current columns. The files of a commit share one manifest, and so one partitioning.
func (s *scan) adopt(ctx context.Context, next *shape) error {
	switch {
	case next.table != s.shape.table || next.spec.ID() != s.shape.spec.ID() || s.shape.lostColumn(next.schema):
		return errOvertaken
	case next.schema.ID != s.shape.schema.ID:
		return s.encoder.reshape(ctx, next)
	case len(s.plans) >= maxPlans:
		clear(s.plans)
	}
	return nil
}

// refuse prepares a dead letter. r is nil if the view has withheld the record.
func (s *scan) refuse(offset int64, r *record.Record, why *sink.Refusal) bool {
	refused := sink.Record{Partition: s.cursor.number, Offset: offset}
	if r != nil {
		refused.Record = record.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Headers: slices.Clone(r.Headers)}
		for i, h := range r.Headers {
			refused.Headers[i] = record.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)}
		}
	}
	letter, err := sink.DeadLetter(s.Name, s.Spec, &refused, why, r == nil)
	if err != nil {
		s.halt = err
		return false
	}
	s.letters, s.letterBytes = append(s.letters, letter), s.letterBytes+record.SizeAlone(&letter)
	s.cursor.at.DeadLettered++
	s.cursor.at.RefusedInRow++
	return true
}

// writeLetters makes the dead letters durable, before a commit can pass their offsets.
func (s *scan) writeLetters(ctx context.Context) error {
	for _, letter := range s.letters {
		err := s.retry(ctx, func() error {
			if err := s.cursor.Check(ctx); err != nil {
				return final{err}
			}
			err := s.Outputs.WriteDeadLetter(ctx, letter)
			if refusal, ok := errors.AsType[*sink.Refusal](err); ok {
				return sink.Haltf("partition %d: the dead-letter topic refuses a record: %s; correct that topic, then resume the sink",
					s.cursor.number, refusal.Reason)
			}
			if err != nil {
				return s.yieldIfContended(fmt.Errorf("partition %d: write a dead letter: %w", s.cursor.number, err))
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
