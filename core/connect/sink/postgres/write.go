package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/postgres/rows"
	"github.com/wasmill/wasmill/core/connect/sink/tablesink"
	"github.com/wasmill/wasmill/core/schema"
)

// maxLetters bounds the dead letters of a transaction, which stays open while they are written.
const maxLetters = 32

// errAgain ends a transaction whose records can be tried again at once.
var errAgain = errors.New("the transaction must be repeated")

// write commits the records of a read, in as few transactions as possible. It finds a row that the server refuses by
// halving the transaction. That also repairs the order where collapsing the changes of a key has violated a constraint.
func (s *session) write(ctx context.Context, c *conn, r *read) error {
	for rest := r.records; s.at.Next < r.next; {
		t := transaction{session: s, conn: c, read: r, records: rest, to: s.at}
		s.Counters.InFlight.Add(1)
		err := t.run(ctx)
		s.Counters.InFlight.Add(-1)
		if err == nil {
			s.reach(t.to)
			rest, s.limit = rest[t.taken:], min(2*s.limit, maxRecords)
			continue
		}
		if err = t.recover(err); err != nil {
			s.Counters.Failed.Add(1)
			return err
		}
		if err := c.rollBack(ctx); err != nil {
			return err
		}
	}
	return nil
}

// transaction commits the first records of a list.
type transaction struct {
	*session
	*read
	conn    *conn
	records []pending
	taken   int
	letters []*pending
	to      tablesink.Position
	writing bool // the rows are being sent, so that an error of the server can concern one
}

// run describes the table under a lock, so that the rows are checked against the columns that they get.
func (t *transaction) run(ctx context.Context) error {
	if err := t.conn.begin(ctx, "LOCK TABLE "+t.place.table+" IN ROW EXCLUSIVE MODE"); err != nil {
		return err
	}
	table, err := t.place.describe(ctx, t.conn)
	if err != nil {
		return err
	}
	t.batch.Reset(table, t.place.keyed, t.session.to.NewFields)
	if err := t.collect(ctx); err != nil && t.taken == 0 {
		return t.unblock(ctx, table, err)
	}
	if err := t.stamp(ctx); err != nil {
		return err
	}
	if err := t.advance(ctx, t.conn, t.to); err != nil {
		return err
	}
	if t.place.keyed && len(t.batch.Rows) > 0 {
		if err := t.claimKeys(ctx, t.conn, &t.batch); err != nil {
			return err
		}
	}
	t.writing = true
	if err := t.send(ctx); err != nil {
		return err
	}
	if err := t.writeLetters(ctx); err != nil {
		return err
	}
	if err := t.source.Check(ctx); err != nil {
		return err
	}
	return t.conn.commit(ctx)
}

// collect converts records until the transaction is full. The error concerns the first record that it has not taken.
func (t *transaction) collect(ctx context.Context) error {
	d := decoder{
		session: t.session, schemas: t.env.Schemas.Begin(ctx),
		types: map[tablesink.ValueType]*schema.DataType{}, keyTypes: map[string]*schema.DataType{},
	}
	defer d.schemas.Close()
	for ; t.taken < min(len(t.records), t.limit) && t.batch.Size() <= t.budget && len(t.letters) < maxLetters; t.taken++ {
		p := &t.records[t.taken]
		if p.filtered {
			t.to.Filtered++
			continue
		}
		if p.refusal == nil {
			r, err := d.decode(p)
			if err == nil {
				err = t.batch.Add(&r)
			}
			if err == nil {
				t.to.Delivered, t.to.RefusedInRow = t.to.Delivered+1, 0
				continue
			}
			if errors.As(err, new(*rows.Change)) || isTemporary(err) && !t.skips(p) {
				return err
			}
			p.refusal = &sink.Refusal{Reason: err.Error()}
		}
		if err := t.refuse(p); err != nil {
			return err
		}
	}
	return nil
}

func (t *transaction) skips(p *pending) bool {
	return slices.Contains(t.Skips, api.SinkSkip{Partition: t.number, Offset: p.offset})
}

func (t *transaction) refuse(p *pending) error {
	if p.halt == nil {
		_, p.halt = sink.DeadLetter(t.Name, t.Spec, t.asRecord(p), p.refusal, p.withheld)
	}
	switch {
	case p.halt == nil:
		t.letters, t.to.DeadLettered, t.to.RefusedInRow = append(t.letters, p), t.to.DeadLettered+1, t.to.RefusedInRow+1
	case t.skips(p):
		t.to.Skipped, t.to.SkippedAt = t.to.Skipped+1, time.Now().UnixMilli()
	default:
		return sink.SuggestSkip(p.halt, t.Name, t.number, p.offset)
	}
	return nil
}

func (t *transaction) asRecord(p *pending) *sink.Record {
	return &sink.Record{Record: p.Record, Partition: t.number, Offset: p.offset}
}

// unblock adds the columns that the first record needs, or returns why the sink cannot pass it.
func (t *transaction) unblock(ctx context.Context, table *rows.Table, cause error) error {
	if errors.As(cause, new(*sink.Halt)) {
		return cause
	}
	if change, ok := errors.AsType[*rows.Change](cause); ok {
		if cause = t.conn.rollBack(ctx); cause == nil {
			cause = t.place.alter(ctx, t.conn, table, change)
		}
		if cause == nil {
			return errAgain
		}
		if p := &t.records[0]; t.skips(p) {
			p.refusal = &sink.Refusal{Reason: cause.Error()}
			return errAgain
		}
	}
	return t.atFirst(cause)
}

func (t *transaction) atFirst(err error) error {
	return fmt.Errorf("partition %d, offset %d: %w", t.number, t.records[0].offset, err)
}

// stamp completes the position: where it is, who has reached it, and by which record.
func (t *transaction) stamp(ctx context.Context) (err error) {
	if n := t.from - t.at.Next; n > 0 {
		t.to.Skipped, t.to.SkippedAt = t.to.Skipped+n, time.Now().UnixMilli()
		t.Logger.Warn("retention or a purge deleted records before a sink delivered them",
			"partition", t.number, "log_start_offset", t.from, "records", n)
	}
	if t.to.Next = t.next; t.taken < len(t.records) {
		t.to.Next = t.records[t.taken].offset
	}
	t.to.Cluster, t.to.LeaderEpoch = t.env.Lineage.Name(), t.source.LeaderEpoch()
	if t.taken > 0 {
		t.to.Last = t.records[t.taken-1].offset
		t.to.Fingerprint, _, err = t.source.Fingerprint(ctx, t.to.Last)
	}
	return err
}

func (t *transaction) send(ctx context.Context) error {
	for _, statement := range t.batch.Statements() {
		parameters := make([]any, len(statement.Arrays))
		for i, array := range statement.Arrays {
			parameters[i] = array
		}
		result, err := t.conn.query(ctx, statement.SQL, parameters...)
		if err != nil {
			return err
		}
		if result.CommandTag.RowsAffected() < statement.Updates {
			return rows.ErrUnavailable
		}
	}
	return nil
}

// writeLetters makes the dead letters durable, before the commit passes their offsets.
func (t *transaction) writeLetters(ctx context.Context) error {
	for _, p := range t.letters {
		if p.lettered {
			continue
		}
		letter, err := sink.DeadLetter(t.Name, t.Spec, t.asRecord(p), p.refusal, p.withheld)
		if err == nil {
			err = t.Outputs.WriteDeadLetter(ctx, letter)
		}
		if second, ok := errors.AsType[*sink.Refusal](err); ok {
			p.halt = sink.HaltAt(t.asRecord(p), p.refusal, second.Reason+"; correct that topic")
			return errAgain
		}
		if err != nil {
			return fmt.Errorf("partition %d, offset %d: write a dead letter: %w", t.number, p.offset, err)
		}
		p.lettered = true
	}
	return nil
}

// recover prepares the next attempt after a failure, or returns why the session must end.
func (t *transaction) recover(err error) error {
	server, _ := errors.AsType[*serverError](err)
	switch {
	case errors.Is(err, errAgain):
		return nil
	case !t.writing || len(t.batch.Rows) == 0:
		return err
	case server != nil && server.code == queryCanceled:
		t.limit = max(t.taken/2, 1)
		return err
	case (server == nil || !server.blamesRow()) && !errors.Is(err, rows.ErrUnavailable):
		return err
	case t.taken > 1:
		t.limit = t.taken / 2
		return nil
	}
	p, refusal := &t.records[0], &sink.Refusal{Reason: err.Error()}
	if server != nil {
		if server.code == foreignKeyViolation && !t.skips(p) { // another sink or partition may yet write the other row
			return t.atFirst(err)
		}
		if refusal.Detail = server.Detail; server.code == uniqueViolation && !t.place.keyed {
			refusal.Reason += "; to replace rows instead of appending events, set reads to rows"
		}
	}
	p.refusal = refusal
	t.Counters.Refused.Add(1)
	return nil
}
