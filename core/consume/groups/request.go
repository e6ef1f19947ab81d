package groups

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// Do says what a Request asks for.
type Do string

// What can be asked for.
const (
	Join      Do = "join"      // Member, Spec, Assignor and Offsets to begin with; answered with Generation
	Heartbeat Do = "heartbeat" // Member, Generation; answered with Generation and Reads
	Await     Do = "await"     // Member, Generation: returns when it is to read something else than in that generation
	Commit    Do = "commit"    // Member, Generation, Offsets
	Stage     Do = "stage"     // as Commit, in a Transaction
	Resolve   Do = "resolve"   // Transaction, Committed
	Advance   Do = "advance"   // Member, Generation, Logs: the member is about to read in later leader epochs
	Leave     Do = "leave"     // Member, Generation
	Reset     Do = "reset"     // Offsets
	Delete    Do = "delete"
	Describe  Do = "describe" // answered with Groups, of one
	List      Do = "list"     // answered with all Groups of the partition, without their members
)

// Operations for Kafka clients.
const (
	StoreOffsets  Do = "store_offsets"  // By, Offsets, Logs, and optionally Transaction
	FetchOffsets  Do = "fetch_offsets"  // By; answered with Offsets and Unstable
	DeleteOffsets Do = "delete_offsets" // Offsets; answered with Refusals
	ClassicJoin   Do = "classic_join"   // Join, Handshake, Wait; answered with Joined
	ClassicSync   Do = "classic_sync"   // Sync, Wait; answered with Synced
	ClassicBeat   Do = "classic_beat"   // By
	Remove        Do = "remove"         // Leaving; answered with Refusals
	Reconcile     Do = "reconcile"      // Beat; answered with Generation and Own
)

// CopyOffsets stores the Offsets that a link has read at its source. It is answered with Moved, and needs agreed
// version 12.
const CopyOffsets Do = "copy_offsets"

// YieldOffsets lets CopyOffsets replace the offsets in the partitions of Offsets.
const YieldOffsets Do = "yield_offsets"

// Request is what a member or an administrator asks of a group.
type Request struct {
	Do         Do                  `json:"do"`
	Group      string              `json:"group,omitempty"`
	Member     string              `json:"member,omitempty"`
	Generation int32               `json:"generation,omitempty"`
	Spec       *groupstate.Spec    `json:"spec,omitempty"`
	Assignor   groupstate.Assignor `json:"assignor,omitempty"` // "" leaves it as it is
	Offsets    []Offset            `json:"offsets,omitempty"`
	Wait       time.Duration       `json:"wait,omitempty"` // at most, of Await
	// Newest refuses the answer of a coordinator that has been replaced and does not know it yet.
	Newest      bool   `json:"newest,omitempty"`
	Transaction string `json:"transaction,omitempty"`
	Committed   bool   `json:"committed,omitempty"` // else the transaction is aborted
	// Logs describes the partitions of Offsets in Join and Reset. In Commit and Stage it lists those that end too early.
	// In StoreOffsets it has an element for each offset, which has neither an epoch nor an end if the leader is unreachable.
	Logs []LogState `json:"logs,omitempty"`
	// Anonymous means that the broker generated the Member of a Join, so that a retry creates another member.
	Anonymous bool `json:"anonymous,omitempty"`

	By   classicgroup.Caller `json:"by,omitzero"`
	Join *classicgroup.Join  `json:"join,omitempty"`
	// Handshake means that a new dynamic member only gets its id, and has to join again with it.
	Handshake bool                  `json:"handshake,omitempty"`
	Sync      *classicgroup.Sync    `json:"sync,omitempty"`
	Leaving   []classicgroup.Caller `json:"leaving,omitempty"`
	Beat      *Beat                 `json:"beat,omitempty"`

	// Settings has the new values of some settings; nil restores a default. Replace restores the defaults of the others.
	Settings map[string]*string `json:"settings,omitempty"`
	Replace  bool               `json:"replace,omitempty"`
}

// Offset is a place in a partition.
type Offset = groupstate.Offset

// Answer is what a coordinator answers.
type Answer struct {
	Generation int32  `json:"generation,omitempty"`
	Reads      []Read `json:"reads,omitempty"`
	Groups     []View `json:"groups,omitempty"`
	// Rebalance, after a Commit, means that the assignment of the member has changed or it has partitions to release.
	Rebalance bool `json:"rebalance,omitempty"`
	// Moved, after CopyOffsets, means that the group is used in this cluster, so that some offsets were not stored.
	Moved bool `json:"moved,omitempty"`

	// Refusal replaces the error if that is a classicgroup.Refusal, which is no *errcode.Error.
	Refusal  classicgroup.Refusal   `json:"refusal,omitempty"`
	Refusals []classicgroup.Refusal `json:"refusals,omitempty"` // for each item of the request; 0 for none
	Offsets  []Offset               `json:"offsets,omitempty"`
	Unstable []groupstate.Partition `json:"unstable,omitempty"` // with a pending offset
	Joined   *classicgroup.Joined   `json:"joined,omitempty"`
	Synced   *classicgroup.Synced   `json:"synced,omitempty"`
	Own      *MemberView            `json:"own,omitempty"`
}

// Read is a partition that a member reads.
type Read struct {
	groupstate.Partition
	Since  int32 `json:"since"`  // the generation: what the member knows of before does not count
	Offset int64 `json:"offset"` // committed; -1 for none
	// Ends says that the member is to finish and commit what it has in hand: its next question, by this generation, gives the
	// partition up.
	Ends bool `json:"ends,omitempty"`
	// Unstable says that a transaction is about to commit another offset, or to be aborted: nobody may begin at Offset.
	Unstable bool `json:"unstable,omitempty"`
	// TopicID and LeaderEpoch identify the log that the group's offsets refer to; 0 if unknown.
	TopicID     uint64 `json:"topic_id,omitempty"`
	LeaderEpoch int32  `json:"leader_epoch,omitempty"`
}

// View is a group as others see it.
type View struct {
	Name       string              `json:"name"`
	Generation int32               `json:"generation"`
	Assignor   groupstate.Assignor `json:"assignor"`
	Count      int                 `json:"count"` // of members
	EmptySince time.Time           `json:"empty_since,omitzero"`
	Owes       bool                `json:"owes,omitempty"` // members are to give partitions up
	Members    []MemberView        `json:"members,omitempty"`
	// Topics are those that it reads, or has read.
	Topics  map[string]groupstate.Topic `json:"topics"`
	Offsets []Offset                    `json:"offsets,omitempty"` // committed, sorted by partition

	Kind     groupstate.Kind     `json:"kind,omitempty"`
	Classic  classicgroup.Head   `json:"classic,omitzero"`
	Settings groupstate.Settings `json:"settings,omitzero"`
}

// MemberView is a member as others see it.
type MemberView struct {
	ID string `json:"id"`
	groupstate.Spec
	Claims []groupstate.Claim `json:"claims"`
	Epoch  int32              `json:"epoch,omitempty"`
	// Metadata, for the group's protocol, and Assignment are those of a classic member.
	Metadata   []byte `json:"metadata,omitempty"`
	Assignment []byte `json:"assignment,omitempty"`
}

// Serve carries out a request. Its errors are *errcode.Error; NOT_LEADER_OR_FOLLOWER says that another broker coordinates the
// group, and that nothing was done.
func (c *Coordinator) Serve(ctx context.Context, r *Request) (*Answer, error) {
	answer, err := c.serve(ctx, r)
	if r.Newest || r.Do == Resolve || r.Do == Describe || r.Do == List || r.Do == Inspect || isRefusal(err) {
		if unsure := c.log.Confirm(); unsure != nil {
			return nil, unsure
		}
	}
	if refusal, ok := errors.AsType[classicgroup.Refusal](err); ok {
		return &Answer{Refusal: refusal}, nil
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// isRefusal reports whether err depends on the state of a group, which may not be the newest.
func isRefusal(err error) bool {
	if refusal, ok := errors.AsType[classicgroup.Refusal](err); ok {
		return refusal != classicgroup.RebalanceInProgress // after which a member loses nothing
	}
	return errcode.Is(err, errcode.UnknownMemberID) || errcode.Is(err, errcode.IllegalGeneration) ||
		errcode.Is(err, errcode.GroupIDNotFound) || errcode.Is(err, errcode.NonEmptyGroup)
}

func (c *Coordinator) serve(ctx context.Context, r *Request) (*Answer, error) {
	switch r.Do {
	case Join:
		return c.join(r)
	case Heartbeat:
		return c.heartbeat(r)
	case Await:
		return c.await(ctx, r)
	case Commit, Stage:
		return c.commit(r)
	case Resolve:
		return c.resolve(r)
	case Advance:
		return c.advance(r)
	case Leave:
		return c.leave(r)
	case Reset:
		return c.reset(r)
	case Delete:
		return c.delete(r)
	case Describe:
		return c.describe(r)
	case List:
		return c.list()
	case StoreOffsets, CopyOffsets, YieldOffsets, FetchOffsets, DeleteOffsets, ClassicJoin, ClassicSync, ClassicBeat, Remove, Reconcile,
		ShareBeat, OpenShare, Configure, Inspect:
		return kafka{c}.serve(ctx, r)
	}
	return nil, errcode.New(errcode.UnsupportedVersion, "this broker version does not support the consumer group operation %q", r.Do)
}
