package coordination

import (
	"context"
	"fmt"
	"math"

	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// A queue acts with the permissions that its author had on one source and one dead-letter topic. While permissions are
// enforced, it therefore ignores whatever takes their names later, until it is set, and so authorized, again.
var _ queues.Bindings = queueTopics{}

// missingTopicID is recorded for a dead-letter topic that was deleted before its id was known. No topic has it.
const missingTopicID = math.MaxInt64

// BoundSource implements queues.Bindings.
func (t queueTopics) BoundSource(q *queuestate.Queue) (queuestate.Source, error) {
	image := t.Meta.Image()
	now := queueSourceIn(image, q.Topic)
	if !t.EnforcesAccess || !q.Outdated(now) || now.ID == q.Source.ID && !createdSince(image.View(q.Topic), q) {
		return now, nil
	}
	return queuestate.Source{AsOf: now.AsOf}, errcode.New(errcode.AuthorizationFailed,
		"%q is no longer the topic or view that the queue was set on; set the queue again to read it", q.Topic)
}

// createdSince reports whether v, which may be nil, was created after the view that a queue reads was deleted.
func createdSince(v *metadata.View, q *queuestate.Queue) bool {
	return v != nil && v.FirstVersion > q.Source.View
}

// DeadLetterID implements queues.Bindings.
func (t queueTopics) DeadLetterID(ctx context.Context, topic string) uint64 {
	if !t.EnforcesAccess {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	if t.Fresh.Refresh(ctx) != nil {
		return 0 // the next maintenance run retries
	}
	if found := t.Meta.Image().Topic(topic); found != nil {
		return uint64(found.ID)
	}
	return missingTopicID
}

// WriteBound implements queues.Bindings.
func (t queueTopics) WriteBound(ctx context.Context, config queuestate.Config, letter record.Record) error {
	if !t.EnforcesAccess {
		return t.Write(ctx, config.DeadLetterTopic, letter)
	}
	return t.Writer.WriteDeadLetter(ctx, config.DeadLetterTopic, metadata.TopicID(config.DeadLetterID), letter)
}

// queueProblem returns what keeps a queue from delivering records or writing dead letters until it is set again, or "".
func (h *Host) queueProblem(v *queues.View) string {
	if v.Detached != "" || !h.EnforcesAccess || v.DeadLetterID == 0 {
		return v.Detached
	}
	if t := h.Meta.Image().Topic(v.DeadLetterTopic); t != nil && uint64(t.ID) != v.DeadLetterID {
		return produce.ReplacedDeadLetterTopic(t.Name).Detail
	}
	return ""
}

// stallProblem returns why a queue has stopped, or will stop, at its limit of pending records, or "".
func (h *Host) stallProblem(v *queues.View) string {
	switch {
	case v.DeadLetterTopic != "" && h.Meta.Image().Topic(v.DeadLetterTopic) == nil:
		return fmt.Sprintf("the dead-letter topic %q does not exist, and deliveries stop when dead records fill the queue; "+
			"create the topic", v.DeadLetterTopic)
	case v.Stall.Blocked > 0:
		return fmt.Sprintf("deliveries have stopped, because the queue is full and its view rejects or fails on %d of the records; "+
			"change the view so that it passes or filters them, or purge them", v.Stall.Blocked)
	case v.Stall.Dead > 0:
		return fmt.Sprintf("deliveries wait until %d dead letters are stored; if this lasts, see the broker's log", v.Stall.Dead)
	}
	return ""
}
