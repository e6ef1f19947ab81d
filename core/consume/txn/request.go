package txn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/record"
)

// Do says what a Request asks for.
type Do string

// What can be asked for. Each may be repeated.
const (
	Init     Do = "init"     // ID, Timeout; answered with Next
	Add      Do = "add"      // Transaction, Participant, Sequenced; answered with Serial
	Commit   Do = "commit"   // ID, Transaction, and perhaps a group as Participant with a Position; answered with Next
	Abort    Do = "abort"    // ID, Transaction; answered with Next
	Fail     Do = "fail"     // Transaction: a write of it has failed
	Check    Do = "check"    // Transaction, Serial, Participant; answered with Awaited
	Describe Do = "describe" // ID; answered with States, of one
	Identify Do = "identify" // Transaction; answered with ID
	List     Do = "list"     // answered with all States of the partition, without their participants

	InitKafka Do = "init_kafka" // as Init, perhaps with Previous
	Enroll    Do = "enroll"     // ID, Transaction, Participants, KeepsEpoch; answered with Serial
	Verify    Do = "verify"     // as Enroll, but the Participants must be enrolled already
)

// Request is what a producer, a participant or an administrator asks of a coordinator.
type Request struct {
	Do          Do                 `json:"do"`
	ID          string             `json:"id,omitempty"` // the transactional id
	Timeout     time.Duration      `json:"timeout,omitempty"`
	Transaction record.Transaction `json:"transaction,omitzero"`
	Participant Participant        `json:"participant,omitzero"`
	Position    *api.GroupPosition `json:"position,omitempty"`

	Previous     *record.Transaction `json:"previous,omitempty"`     // the producer id and epoch of a producer that resumes
	Participants *[]Participant      `json:"participants,omitempty"` // a pointer keeps Request comparable
	Serial       int64               `json:"serial,omitempty"`
	// KeepsEpoch says that the producer does not follow KIP-890.
	KeepsEpoch bool `json:"keeps_epoch,omitempty"`
	Sequenced  bool `json:"sequenced,omitempty"` // the producer sent the write to this partition; it was not routed
	// CheckSerial lets Commit and Abort with KeepsEpoch end only the transaction with Serial; see Answer.OtherSerial.
	CheckSerial bool `json:"check_serial,omitempty"`
}

func (r *Request) participants() []Participant {
	if r.Participants == nil {
		return nil
	}
	return *r.Participants
}

// Answer is what a coordinator answers.
type Answer struct {
	ID      string             `json:"id,omitempty"`
	Next    record.Transaction `json:"next,omitzero"`
	Awaited bool               `json:"awaited,omitempty"` // a marker is still to be sent to the participant
	States  map[string]State   `json:"states,omitempty"`
	Serial  int64              `json:"serial,omitempty"`
	// OtherSerial means that a request with CheckSerial had no effect, because the open transaction has Serial.
	OtherSerial bool `json:"other_serial,omitempty"`
}

// Serve carries out a request. Its errors are *errcode.Error; NOT_LEADER_OR_FOLLOWER says that another broker coordinates.
func (c *Coordinator) Serve(ctx context.Context, r *Request) (*Answer, error) {
	if err := c.log.Load(); err != nil {
		return nil, err
	}
	loads := c.loads.Load()
	// These can succeed without a write. A replaced coordinator would answer for an earlier transaction of the epoch.
	confirm := r.KeepsEpoch || slices.Contains([]Do{Fail, Check, Describe, List, Identify, InitKafka, Enroll, Verify}, r.Do)
	if confirm {
		if err := c.log.Confirm(); err != nil {
			return nil, err
		}
	}
	answer, err := c.serve(ctx, r)
	if confirm && c.loads.Load() != loads { // an unloaded state would show every transaction as unknown
		return nil, errcode.New(errcode.NotLeaderOrFollower, "the transaction coordinator has changed; retry")
	}
	if err == nil {
		return &answer, nil
	}
	if !errcode.From(err).Retriable() { // it may rest on a state that is not the newest
		err = cmp.Or(c.log.Confirm(), err)
	}
	return nil, err
}

func (c *Coordinator) serve(ctx context.Context, r *Request) (a Answer, err error) {
	if slices.Contains([]Do{Commit, Abort, Describe, Enroll, Verify}, r.Do) && c.state(r.ID).Status == "" {
		return a, r.Unknown()
	}
	switch r.Do {
	case Init, InitKafka:
		a.Next, err = c.init(ctx, r)
	case Add:
		a.Serial, err = c.add(r)
	case Enroll, Verify:
		a.Serial, err = c.enroll(r)
	case Commit:
		a.Next, err = c.commit(ctx, r)
	case Abort:
		a.Next, err = c.end(ctx, r, false)
	case Fail:
		err = c.fail(r.Transaction)
	case Check:
		s := c.state(c.idOf(r.Transaction))
		a.Awaited = s.Current == r.Transaction && slices.Contains(s.Participants, r.Participant) &&
			(r.Participant.Group == "" || r.Serial == s.Serial) // only groups know the exact serial
	case Describe:
		a.States = map[string]State{r.ID: c.state(r.ID)}
	case Identify:
		if a.ID = c.idOf(r.Transaction); a.ID == "" {
			err = r.Unknown()
		}
	case List:
		a.States = c.States()
		for id, s := range a.States {
			s.Participants = nil
			a.States[id] = s
		}
	default:
		err = errcode.New(errcode.UnsupportedVersion, "this broker version does not support the transaction operation %q", r.Do)
	}
	if other, ok := errors.AsType[otherSerialError](err); ok {
		return Answer{Serial: int64(other), OtherSerial: true}, nil
	}
	return a, err
}

// Unknown is the error of a request whose transactional id, or producer id, is not there.
func (r *Request) Unknown() error {
	if r.ID != "" {
		return errcode.New(errcode.TransactionalIDNotFound, "there is no transactional id %q: it expired or never existed; initialize it", r.ID)
	}
	return remedy.InitTransactions.New(errcode.InvalidProducerIDMapping,
		"transaction %v has no transactional id", r.Transaction)
}
