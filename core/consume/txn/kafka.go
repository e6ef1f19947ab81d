package txn

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// A Kafka client chooses with each end whether it keeps its epoch. If it does, the serial rises instead, and every
// registration, marker and pending offset carries it. An abort that the producer did not ask for always raises the
// epoch, so that the rest of that transaction cannot be committed as the next one.
//
// The client's own requests carry no serial. The broker that receives an end adds the serial that the client's connection
// knows, so that a delayed end cannot decide the next transaction.

// MaxKafkaParticipants is MaxParticipants for an id of InitKafka. It exceeds the partitions of the largest topic.
const MaxKafkaParticipants = 12_000

// MarkerWriter is a Cluster that can end transactions which share an epoch.
type MarkerWriter interface {
	// WriteMarker replaces Cluster.Mark.
	WriteMarker(ctx context.Context, m record.Marker, p Participant) error
}

func (c *Coordinator) mark(ctx context.Context, m record.Marker, p Participant) error {
	if w, ok := c.cluster.(MarkerWriter); ok {
		return w.WriteMarker(ctx, m, p)
	}
	if m.KeepsEpoch || m.Of.Serial > 0 {
		return errcode.New(errcode.UnsupportedVersion, "the cluster cannot write markers with serials")
	}
	return c.cluster.Mark(ctx, m.Of.Transaction, p, m.Commit)
}

// enroll serves Enroll and Verify.
func (c *Coordinator) enroll(r *Request) (int64, error) {
	s, err := c.change(r.ID, func(s *State) error {
		if err := s.checkOpenable(r.Transaction, r.KeepsEpoch); err != nil {
			return err
		}
		missing := s.missing(r.participants())
		switch {
		case len(missing) == 0:
			return nil
		case r.Do == Verify:
			return notEnrolled(r.Transaction)
		}
		return s.extend(missing, now())
	})
	return s.Serial, err
}

// missing returns those of ps that are no participants, each once.
func (s *State) missing(ps []Participant) (missing []Participant) {
	has := make(map[Participant]bool, len(s.Participants))
	for _, p := range s.Participants {
		has[p] = true
	}
	for _, p := range ps {
		if !has[p] {
			has[p], missing = true, append(missing, p)
		}
	}
	return missing
}

func notEnrolled(t record.Transaction) error {
	return errcode.New(errcode.InvalidTxnState,
		"the producer has not added the partition or group to transaction %v, or that has ended; abort it, and retry the work", t)
}

// checkOpenable says why a producer cannot add participants to t.
func (s *State) checkOpenable(t record.Transaction, keepsEpoch bool) error {
	switch {
	case s.takes(t):
		return nil
	case !slices.Contains(s.producerIDs(), t.ProducerID):
		return otherProducer(t)
	case s.Fenced || s.Current != t && !s.completed(t):
		return fenced(t)
	case s.KeepsEpoch || s.Status == PrepareCommit:
		return errcode.New(errcode.ConcurrentTransactions, "transaction %v is being completed; retry the request", t)
	case keepsEpoch || s.Status == CompleteCommit:
		return epochEnded(t)
	}
	return errcode.New(errcode.TransactionAbortable,
		"transaction %v was aborted, on request or after its timeout of %v; abort it, and retry the work", t, s.Timeout)
}

func epochEnded(t record.Transaction) error {
	return errcode.New(errcode.InvalidProducerEpoch,
		"transaction %v has timed out or ended with its epoch; initialize the transactional id again", t)
}

// checkWrite refuses to register a write that may belong to an earlier transaction of the epoch. A producer that keeps
// its epoch enrolls its partitions itself, so only records that were routed during an open transaction add one.
func (s *State) checkWrite(r *Request) error {
	if s.Serial == 0 || !s.takes(r.Transaction) || slices.Contains(s.Participants, r.Participant) ||
		s.Status == Ongoing && !r.Sequenced {
		return nil
	}
	return notEnrolled(r.Transaction)
}

// doom prevents the commit of the current transaction. It leaves the abort to the producer, which may keep its epoch.
func (s *State) doom(now time.Time) {
	if s.Status == Ongoing || s.Serial == 0 { // otherwise the write belongs to a transaction that has ended
		s.become(Ongoing, now)
		s.Failed = true
	}
}

// otherSerialError is the serial of the open transaction, if a request names another.
type otherSerialError int64

func (e otherSerialError) Error() string {
	return fmt.Sprintf("the open transaction has the serial %d", int64(e))
}

// decideRequested is decideInEpoch that applies the request's CheckSerial.
func (s *State) decideRequested(r *Request, commit bool, now time.Time) error {
	other := r.CheckSerial && s.Status == Ongoing && r.Serial != s.Serial
	err := s.decideInEpoch(r.Transaction, commit, now)
	if err == nil && other {
		return otherSerialError(s.Serial)
	}
	return err
}

// decideInEpoch is decide for a producer that keeps its epoch. While no transaction is open, the request can only
// repeat the end of the last one.
func (s *State) decideInEpoch(t record.Transaction, commit bool, now time.Time) error {
	undecided := s.takes(t)
	if undecided && !s.Open() {
		if s.completed(t) && commit == (s.Status == CompleteCommit) {
			return nil
		}
		return errcode.New(errcode.InvalidTxnState,
			"producer %v has no open transaction, and the request does not repeat the end of the last one", t)
	}
	err := s.decide(t, commit, now)
	switch {
	case undecided:
		s.KeepsEpoch = err == nil
	case !s.KeepsEpoch && errcode.Is(err, errcode.TransactionAbortable):
		return epochEnded(t)
	}
	return err
}

// resume takes one step of an init by the producer that had t (KIP-360), and reports whether Current is the answer.
// fresh is the state that follows if the current transaction is still seen.
func (s *State) resume(t, seen record.Transaction, fresh State) (done bool, err error) {
	switch {
	case s.Fenced:
		return false, fenced(t)
	case s.Current == t && s.Status == Ongoing:
		s.Status = PrepareAbort
	case s.Current == t && (s.decided() || seen != t):
	case s.Current == t:
		fresh.Ended, fresh.Resumed = t, true
		*s, done = fresh, true
	case s.completed(t) || s.Ended == t && s.Resumed && s.Status == Empty: // nobody has used the raised epoch
		s.Kafka, s.Timeout, done = true, fresh.Timeout, true
	default:
		return false, fenced(t)
	}
	return done, nil
}
