package share

import (
	"context"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	// maxMemberIDBytes is the length of a UUID in text form.
	maxMemberIDBytes = 36
	// maxActions bounds the ranges of offsets in a request. No queue has more pending records.
	maxActions = 100_000
	// closeTimeout bounds how long a closing session waits for the coordinator.
	closeTimeout = 2 * time.Second
)

// actions has the action for each type of acknowledgment: gap, accept, release, reject and renew.
var actions = []queuestate.Action{queuestate.Ack, queuestate.Ack, queuestate.Nack, queuestate.Reject, queuestate.Extend}

// batch is an acknowledgment batch of either request.
type batch = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch

// acks are the acknowledgments of a request.
type acks struct {
	renew    bool // the request may renew locks
	fetching bool // it fetches while these are settled

	topics [][16]byte // in the order of the request
	of     map[[16]byte][]queues.PartitionActions
	errs   map[partition]error // has every partition with acknowledgments
	count  int
}

func newAcks(renew bool) *acks {
	return &acks{renew: renew, of: map[[16]byte][]queues.PartitionActions{}, errs: map[partition]error{}}
}

func invalid(text string) error { return errcode.New(errcode.InvalidRequest, "%s", text) }

// add checks the batches of a partition.
func (a *acks) add(p partition, batches []batch) {
	list, err := a.translate(batches)
	if _, repeated := a.errs[p]; repeated {
		err = invalid("the request has acknowledgments for the partition more than once")
	}
	if a.errs[p] = err; err != nil {
		return
	}
	if a.of[p.topic] == nil {
		a.topics = append(a.topics, p.topic)
	}
	a.of[p.topic], a.count = append(a.of[p.topic], queues.PartitionActions{Partition: p.number, Actions: list}), a.count+len(list)
}

func (a *acks) translate(batches []batch) (list []queuestate.RangeAction, _ error) {
	var next int64
	for _, b := range batches {
		types := int64(len(b.AcknowledgeTypes))
		switch {
		case b.FirstOffset < next || b.LastOffset < b.FirstOffset || b.LastOffset == math.MaxInt64:
			return nil, invalid("the offsets of acknowledgments must ascend and must not overlap")
		case types != 1 && types != b.LastOffset-b.FirstOffset+1:
			return nil, invalid("an acknowledgment needs one type, or one for each offset")
		}
		next = b.LastOffset + 1
		for i, kind := range b.AcknowledgeTypes {
			if kind < 0 || int(kind) >= len(actions) || actions[kind] == queuestate.Extend && !a.renew {
				return nil, invalid("the type of an acknowledgment is unknown, or renews a lock in a request that is not marked for it")
			}
			one := queuestate.RangeAction{From: b.FirstOffset + int64(i), To: next, Action: actions[kind]}
			if types > 1 {
				one.To = one.From + 1
			}
			if last := len(list) - 1; last >= 0 && list[last].To == one.From && list[last].Action == one.Action {
				list[last].To = one.To
			} else {
				list = append(list, one)
			}
		}
		if a.count+len(list) > maxActions {
			return nil, invalid("the request acknowledges more records than a consumer can hold")
		}
	}
	return list, nil
}

// onlyAccepts reports whether there are acknowledgments, and all of them finish their records.
func (a *acks) onlyAccepts() bool {
	for _, partitions := range a.of {
		for _, p := range partitions {
			if slices.ContainsFunc(p.Actions, func(one queuestate.RangeAction) bool { return one.Action != queuestate.Ack }) {
				return false
			}
		}
	}
	return a.count > 0
}

// withoutAccepted removes the records that settle has accepted from those of a topic. A concurrent fetch can have leased them
// again, if their locks had run out.
func (a *acks) withoutAccepted(topic [16]byte, records []queues.Delivery) []queues.Delivery {
	accepted := map[int32][]queuestate.RangeAction{}
	for _, p := range a.of[topic] {
		if a.errs[partition{topic, p.Partition}] == nil {
			accepted[p.Partition] = p.Actions
		}
	}
	return slices.DeleteFunc(records, func(d queues.Delivery) bool {
		ranges := accepted[d.Receipt.Partition]
		i := sort.Search(len(ranges), func(i int) bool { return ranges[i].To > d.Receipt.Offset })
		return i < len(ranges) && ranges[i].From <= d.Receipt.Offset
	})
}

// settle carries out the valid acknowledgments, and puts the results into a.errs.
func (h *handlers) settle(ctx context.Context, s *session, a *acks) {
	ctx = context.WithoutCancel(ctx) // they count even if the client has disconnected
	for _, id := range a.topics {
		var valid []queues.PartitionActions
		for _, p := range a.of[id] {
			if a.errs[partition{id, p.Partition}] == nil {
				valid = append(valid, p)
			}
		}
		var errs []error
		name, err := h.nameOf(ctx, id)
		if err == nil {
			errs, err = h.shares.Acknowledge(ctx, s.ShareSession, name, valid, a.fetching && len(a.topics) == 1)
		}
		for i, p := range valid {
			if a.errs[partition{id, p.Partition}] = err; err == nil {
				a.errs[partition{id, p.Partition}] = errs[i]
			}
		}
	}
}

func (h *handlers) nameOf(ctx context.Context, id [16]byte) (string, error) {
	name, err := h.topology.NameOf(ctx, id)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return "", refusal{kerr.UnknownTopicID, "no topic or view has this id"}
	}
	return name, err
}

// keyOf checks and authorizes the sender of a request.
func (h *handlers) keyOf(ctx context.Context, group, member *string) (sessionKey, error) {
	if group == nil || *group == "" {
		return sessionKey{}, invalid("the request needs a group id")
	}
	if err := h.shares.Allow(ctx, *group); err != nil {
		return sessionKey{}, err
	}
	if member == nil || *member == "" || len(*member) > maxMemberIDBytes {
		return sessionKey{}, invalid("the request needs a member id of at most 36 bytes")
	}
	return sessionKey{*group, *member}, nil
}

// close makes the records of removed sessions available to other members.
func (h *handlers) close(ctx context.Context, ended ...*session) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	for _, s := range ended {
		h.shares.Close(ctx, s.ShareSession, h.sessions.topicsOf(s))
	}
}

func (h *handlers) acknowledge(ctx context.Context, _ *wire.Request, q *kmsg.ShareAcknowledgeRequest) (kmsg.Response, error) {
	out := kmsg.NewPtrShareAcknowledgeResponse()
	var s *session
	key, err := h.keyOf(ctx, q.GroupID, q.MemberID)
	if err == nil {
		s, err = h.sessions.advance(key, q.ShareSessionEpoch)
	}
	if err != nil {
		out.ErrorCode, out.ErrorMessage = acknowledgeCode(err), message(err)
		return out, nil
	}
	a := newAcks(q.IsRenewAck)
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			a.add(partition{t.TopicID, p.Partition}, p.AcknowledgementBatches)
		}
	}
	h.settle(ctx, s, a)
	if q.ShareSessionEpoch == closeEpoch {
		h.close(ctx, s)
	}
	out.AcquisitionLockTimeoutMillis = int32(h.shares.Lock(key.group).Milliseconds())
	for _, t := range q.Topics {
		topic := kmsg.ShareAcknowledgeResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			err := a.errs[partition{t.TopicID, p.Partition}]
			topic.Partitions = append(topic.Partitions, kmsg.ShareAcknowledgeResponseTopicPartition{
				Partition: p.Partition, ErrorCode: acknowledgeCode(err), ErrorMessage: message(err),
				CurrentLeader: kmsg.ShareAcknowledgeResponseTopicPartitionCurrentLeader{LeaderID: -1, LeaderEpoch: -1},
			})
		}
		out.Topics = append(out.Topics, topic)
	}
	return out, nil
}
