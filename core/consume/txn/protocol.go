package txn

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// markParallelism bounds the markers of one transaction that are written at the same time.
const markParallelism = 32

func now() time.Time { return time.Now().UTC() }

// RecoveryCounter is a Cluster that can be recovered from a stale copy of the coordinator's state. Partitions may then
// have seen later epochs than the coordinator, so the first init after a recovery issues a new producer id.
type RecoveryCounter interface {
	// Recoveries is the number of recoveries so far.
	Recoveries() int
}

func (c *Coordinator) recoveries() int {
	if counter, ok := c.cluster.(RecoveryCounter); ok {
		return counter.Recoveries()
	}
	return 0
}

// init gives a transactional id to a new producer, when the transaction that the one before has left is complete.
func (c *Coordinator) init(ctx context.Context, r *Request) (record.Transaction, error) {
	for id := r.ID; ; {
		seen, taken := c.state(id), false
		if seen.Status == "" && c.count() >= maxIDs {
			return record.Transaction{}, errcode.New(errcode.Overloaded,
				"transactional id %q: its coordinator is at the limit of %d ids until some expire; reuse each producer's id across restarts", id, maxIDs)
		}
		before, recoveries := seen, c.recoveries()
		if seen.Recoveries < recoveries {
			before = State{}
		}
		next, err := c.successor(ctx, id, &before)
		if err != nil {
			return next, err
		}
		fresh := State{Status: Empty, Current: next, Timeout: r.Timeout, Kafka: r.Do == InitKafka, Recoveries: recoveries}
		s, err := c.change(id, func(s *State) (err error) {
			fresh.Since = now()
			switch {
			case r.Previous != nil && s.Status != "":
				taken, err = s.resume(*r.Previous, seen.Current, fresh)
			case s.Open():
				s.fence()
			case s.Current == seen.Current:
				*s, taken = fresh, true
			}
			return err
		})
		if err == nil {
			_, err = c.finish(ctx, id, s)
		}
		if taken || err != nil {
			return s.Current, err
		}
	}
}

// successor is the transaction after the current one: in the next epoch, or under a new producer id when there is none.
func (c *Coordinator) successor(ctx context.Context, id string, s *State) (next record.Transaction, err error) {
	if s.Status != "" && s.Current.Epoch < record.MaxTransactionEpoch {
		return record.Transaction{ProducerID: s.Current.ProducerID, Epoch: s.Current.Epoch + 1}, nil
	}
	next.ProducerID, err = c.cluster.NewProducerID(ctx, id)
	return next, unavailable(err)
}

// unavailable keeps an error about another partition's leader from being taken for one about the coordinator's.
func unavailable(err error) error {
	if errcode.Is(err, errcode.NotLeaderOrFollower) {
		return errcode.New(errcode.CoordinatorNotAvailable, "the transaction coordinator is waiting for another broker; retry the request: %w", err)
	}
	return err
}

// add registers a partition that has received a write, and returns the serial of the transaction.
func (c *Coordinator) add(r *Request) (int64, error) {
	id := c.idOf(r.Transaction)
	if id == "" {
		return 0, r.Unknown()
	}
	s, err := c.change(id, func(s *State) error {
		if err := s.checkWrite(r); err != nil {
			return err
		}
		return s.add(r.Transaction, r.Participant, now())
	})
	return s.Serial, err
}

// fail decides to abort a transaction, unless it is decided or over. Its producer's abort sends the markers, or else Maintain.
func (c *Coordinator) fail(t record.Transaction) error {
	_, err := c.change(c.idOf(t), func(s *State) error {
		if s.takes(t) && s.Kafka {
			s.doom(now())
		} else if s.takes(t) {
			s.become(PrepareAbort, now())
		}
		return nil
	})
	return err
}

// commit commits a transaction, with the offsets of a group if the request has any. If the group refuses these it is aborted,
// unless an earlier attempt has committed it. It returns after the markers are written, so that the producer can read
// its writes.
func (c *Coordinator) commit(ctx context.Context, r *Request) (record.Transaction, error) {
	refused := c.stage(ctx, r)
	if refused == nil {
		return c.end(ctx, r, true)
	}
	if errcode.From(refused).Retriable() || ctx.Err() != nil {
		return record.Transaction{}, refused
	}
	_, err := c.end(ctx, r, false)
	if errcode.Is(err, errcode.InvalidTxnState) {
		return c.end(ctx, r, true)
	}
	return record.Transaction{}, cmp.Or[error](err, errcode.New(errcode.TransactionAbortable,
		"transaction %v was aborted because group %q refused its offsets (%w); abort it to get the next one, and fetch again from the committed offsets",
		r.Transaction, r.Participant.Group, refused))
}

// stage hands the request's offsets to their group, unless the transaction is decided.
func (c *Coordinator) stage(ctx context.Context, r *Request) error {
	if r.Position == nil {
		return nil
	}
	s, err := c.change(r.ID, func(s *State) error {
		if s.takes(r.Transaction) && s.Serial > 0 { // Stage would name another transaction
			return errcode.New(errcode.InvalidTxnState, "transaction %v is in use by a Kafka client", r.Transaction)
		}
		if s.Current == r.Transaction && s.decided() || s.completed(r.Transaction) {
			return nil
		}
		return s.add(r.Transaction, r.Participant, now())
	})
	if err != nil || !s.takes(r.Transaction) {
		return err
	}
	return unavailable(c.cluster.Stage(ctx, r.Transaction, r.Participant.Group, *r.Position))
}

// end decides a transaction, and returns the next one when all participants have the decision.
func (c *Coordinator) end(ctx context.Context, r *Request, commit bool) (record.Transaction, error) {
	s, err := c.change(r.ID, func(s *State) error {
		if r.KeepsEpoch {
			return s.decideRequested(r, commit, now())
		}
		return s.decide(r.Transaction, commit, now())
	})
	if err == nil {
		s, err = c.finish(ctx, r.ID, s)
	}
	if err == nil && !s.completed(r.Transaction) {
		err = fenced(r.Transaction)
	}
	if err == nil && !r.KeepsEpoch && s.Current == r.Transaction {
		return c.end(ctx, r, commit) // an earlier attempt kept the epoch, but this producer restarts its sequences
	}
	return s.Current, err
}

// finish sends the markers of a transaction, if it is decided, and completes it. It returns the state that there is then. Several
// may finish one transaction at a time.
func (c *Coordinator) finish(ctx context.Context, id string, s State) (State, error) {
	if !s.decided() {
		return s, nil
	}
	commit := s.Status == PrepareCommit
	marker := record.Marker{Of: s.numbered(), Commit: commit, KeepsEpoch: s.KeepsEpoch}
	var markers errgroup.Group
	markers.SetLimit(markParallelism)
	for _, p := range s.Participants {
		markers.Go(func() error { return c.mark(ctx, marker, p) })
	}
	if err := markers.Wait(); err != nil {
		return s, errcode.New(errcode.ConcurrentTransactions,
			"transaction %v of %q is decided (%s), but some of its partitions and groups have not been notified yet; retry the request: %w", s.Current, id, s.Status, err)
	}
	next := s.Current
	if !s.KeepsEpoch {
		var err error
		if next, err = c.successor(ctx, id, &s); err != nil {
			return s, err
		}
	}
	first := false
	after, err := c.change(id, func(is *State) error {
		if first = is.numbered() == s.numbered(); first {
			is.complete(next, now())
		}
		return nil
	})
	switch {
	case err != nil || !first:
	case commit:
		c.counts.Committed.Add(1)
	default:
		c.counts.Aborted.Add(1)
	}
	return after, err
}
