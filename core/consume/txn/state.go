package txn

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// Status is how far a transactional id's transaction has come. The zero value is that of an id which is not there.
type Status string

// The states, as Kafka names them.
const (
	Empty          Status = "empty" // no transaction has ended since Init
	Ongoing        Status = "ongoing"
	PrepareCommit  Status = "prepare_commit"
	PrepareAbort   Status = "prepare_abort"
	CompleteCommit Status = "complete_commit"
	CompleteAbort  Status = "complete_abort"
)

// MaxParticipants bounds the partitions and groups of one transaction.
const MaxParticipants = 1000

// Participant is a partition that a transaction writes to, or else a consumer group whose offsets it commits.
type Participant struct {
	TopicID   uint64 `json:"topic_id,omitempty"`
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition,omitempty"`
	Group     string `json:"group,omitempty"`
}

// State is what is written of a transactional id. Methods change nothing that a copy shares.
type State struct {
	Status  Status             `json:"status"`
	Current record.Transaction `json:"current"`          // that is open, or is the next to be
	Ended   record.Transaction `json:"ended,omitzero"`   // of which CompleteCommit and CompleteAbort speak
	Fenced  bool               `json:"fenced,omitempty"` // another producer waits for the end of Current
	Timeout time.Duration      `json:"timeout"`
	Since   time.Time          `json:"since"` // when Current was opened; else since when none is open

	Participants []Participant `json:"participants,omitempty"`
	// Recoveries is the cluster's count of recoveries at the last init: see RecoveryCounter.
	Recoveries int `json:"recoveries,omitempty"`

	// Kafka is set if the id was initialized with InitKafka. The other fields are used only then.
	Kafka      bool  `json:"kafka,omitempty"`
	Serial     int64 `json:"serial,omitempty"`      // of Current: see record.Numbered
	KeepsEpoch bool  `json:"keeps_epoch,omitempty"` // a part of the decision
	Failed     bool  `json:"failed,omitempty"`      // a write of Current was refused, so it can only be aborted
	Resumed    bool  `json:"resumed,omitempty"`     // Current was given to the producer of Ended, by an init
}

// Open reports whether the current transaction has begun and is not complete.
func (s *State) Open() bool { return s.Status == Ongoing || s.decided() }

func (s *State) decided() bool { return s.Status == PrepareCommit || s.Status == PrepareAbort }

// completed reports whether t is the transaction that has ended last, with none begun since.
func (s *State) completed(t record.Transaction) bool {
	return s.Ended == t && (s.Status == CompleteCommit || s.Status == CompleteAbort)
}

// producerIDs are those that the producer may be using. They differ when the transaction that has just ended had the last epoch.
func (s *State) producerIDs() []int64 {
	switch {
	case s.Status == "":
		return nil
	case s.completed(s.Ended):
		return []int64{s.Current.ProducerID, s.Ended.ProducerID}
	default:
		return []int64{s.Current.ProducerID}
	}
}

// takes reports whether more may be added to t.
func (s *State) takes(t record.Transaction) bool {
	return s.Status != "" && s.Current == t && !s.decided()
}

// add makes a participant one of t, which begins with the first.
func (s *State) add(t record.Transaction, p Participant, now time.Time) error {
	switch {
	case !s.takes(t):
		return errcode.New(errcode.InvalidProducerEpoch,
			"transaction %v is not open: it was ended, timed out, or another producer has taken over; abort it to find the cause", t)
	case slices.Contains(s.Participants, p):
		return nil
	}
	return s.extend([]Participant{p}, now)
}

// extend adds participants that the current transaction lacks.
func (s *State) extend(more []Participant, now time.Time) error {
	limit := MaxParticipants
	if s.Kafka {
		limit = MaxKafkaParticipants
	}
	if len(s.Participants)+len(more) > limit {
		return errcode.New(errcode.InvalidTxnState, "transaction %v has reached the limit of %d partitions and groups; use smaller transactions", s.Current, limit)
	}
	s.become(Ongoing, now)
	s.Participants = slices.Concat(s.Participants, more)
	return nil
}

// numbered is the transaction that is open, or is the next to be.
func (s *State) numbered() record.Numbered {
	return record.Numbered{Transaction: s.Current, Serial: s.Serial}
}

func (s *State) become(open Status, now time.Time) {
	if !s.Open() {
		s.Since = now
	}
	s.Status = open
}

// decide commits or aborts t. Repeating a decision is no error.
func (s *State) decide(t record.Transaction, commit bool, now time.Time) error {
	committed := s.Status == PrepareCommit || s.Status == CompleteCommit
	switch {
	case s.takes(t) && commit && s.Failed:
		return errcode.New(errcode.TransactionAbortable,
			"transaction %v cannot be committed because one of its writes was refused; abort it, and retry the work", t)
	case s.takes(t) && commit:
		s.become(PrepareCommit, now)
	case s.takes(t):
		s.become(PrepareAbort, now)
	case s.Kafka && !slices.Contains(s.producerIDs(), t.ProducerID):
		return otherProducer(t)
	case s.Fenced || s.Current != t && !s.completed(t):
		return fenced(t)
	case committed && !commit:
		return errcode.New(errcode.InvalidTxnState, "transaction %v is committed, and cannot be aborted; retry the commit to get the next one", t)
	case !committed && commit:
		return errcode.New(errcode.TransactionAbortable,
			"transaction %v was aborted, on request, for a failed write or after its timeout of %v; abort it to get the next one, and retry the work", t, s.Timeout)
	}
	return nil
}

func otherProducer(t record.Transaction) error {
	return errcode.New(errcode.InvalidProducerIDMapping,
		"producer %d does not have this transactional id; initialize the id again", t.ProducerID)
}

func fenced(t record.Transaction) error {
	return errcode.New(errcode.ProducerFenced, "transaction %v is fenced: another producer has taken over the transactional id; stop this producer", t)
}

// fence takes the open transaction from its producer, and aborts it unless it is decided.
func (s *State) fence() {
	if s.Fenced = true; s.Status == Ongoing {
		s.Status = PrepareAbort
	}
}

// complete ends a decided transaction whose participants all have its marker.
func (s *State) complete(next record.Transaction, now time.Time) {
	status := CompleteAbort
	if s.Fenced && !s.KeepsEpoch {
		status = Empty // its producer must not learn the next one
	} else if s.Status == PrepareCommit {
		status = CompleteCommit
	}
	var serial int64
	if s.KeepsEpoch {
		serial = s.Serial + 1
	}
	*s = State{
		Status: status, Current: next, Ended: s.Current, Timeout: s.Timeout, Since: now, Kafka: s.Kafka, Serial: serial,
		Recoveries: s.Recoveries,
	}
}

// timedOut reports whether the transaction is to be aborted. One that seems to begin far in the future is too: else a clock that
// was set back would keep it open.
func (s *State) timedOut(now time.Time) bool {
	return s.Status == Ongoing && now.Sub(s.Since).Abs() > s.Timeout
}

// encode is the record of a transactional id.
func (s *State) encode(id string) statelog.Record {
	if s.Status == "" {
		return statelog.Record{Key: []byte(id)}
	}
	value, err := json.Marshal(s)
	if err != nil {
		panic(fmt.Sprintf("encode the state of a transaction: %v", err))
	}
	return statelog.Record{Key: []byte(id), Value: value}
}

// decodeState reads the value of a record.
func decodeState(value []byte) (s State, err error) {
	if value == nil {
		return State{}, nil
	}
	if err := json.Unmarshal(value, &s); err != nil {
		return State{}, err
	}
	if !s.Open() && s.Status != Empty && !s.completed(s.Ended) {
		return State{}, fmt.Errorf("this version does not know the status %.40q", s.Status)
	}
	s.Since = s.Since.UTC()
	if year := s.Since.Year(); year < 0 || year > 9999 { // it could not be written again
		return State{}, fmt.Errorf("invalid transaction year %d", year)
	}
	return s, nil
}
