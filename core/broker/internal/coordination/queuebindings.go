package coordination

import (
	"context"
	"math"

	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/dispatch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/queue"
	"github.com/wasmill/wasmill/core/record"
)

// A queue acts with the permissions that its author had on one source and one dead-letter topic. While permissions are
// enforced, it therefore ignores whatever takes their names later, until it is set, and so authorized, again.
var _ dispatch.Bindings = queueTopics{}

// missingTopicID is recorded for a dead-letter topic that was deleted before its id was known. No topic has it.
const missingTopicID = math.MaxInt64

// BoundSource implements dispatch.Bindings.
func (t queueTopics) BoundSource(q *queue.Queue) (queue.Source, error) {
	image := t.Meta.Image()
	now := queueSourceIn(image, q.Topic)
	if !t.EnforcesAccess || !q.Outdated(now) || now.ID == q.Source.ID && !createdSince(image.View(q.Topic), q) {
		return now, nil
	}
	return queue.Source{AsOf: now.AsOf}, errcode.New(errcode.AuthorizationFailed,
		"%q is no longer the topic or view that the queue was set on; set the queue again to read it", q.Topic)
}

// createdSince reports whether v, which may be nil, was created after the view that a queue reads was deleted.
func createdSince(v *metadata.View, q *queue.Queue) bool {
	return v != nil && v.FirstVersion > q.Source.View
}

// recordsDeadLetterIDs reports whether queues are to store the ids of their dead-letter topics.
func (h *Host) recordsDeadLetterIDs(ctx context.Context) bool {
	return h.EnforcesAccess && h.Changes.AgreeIfKnown(ctx, metadata.WatermarkVersion)
}

// DeadLetterID implements dispatch.Bindings.
func (t queueTopics) DeadLetterID(ctx context.Context, topic string) uint64 {
	if !t.recordsDeadLetterIDs(ctx) {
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

// WriteBound implements dispatch.Bindings.
func (t queueTopics) WriteBound(ctx context.Context, config queue.Config, letter record.Record) error {
	if !t.EnforcesAccess {
		return t.Write(ctx, config.DeadLetterTopic, letter)
	}
	return t.Writer.WriteDeadLetter(ctx, config.DeadLetterTopic, metadata.TopicID(config.DeadLetterID), letter)
}

// queueProblem returns what keeps a queue from delivering records or writing dead letters until it is set again, or "".
func (h *Host) queueProblem(v *dispatch.View) string {
	if v.Detached != "" || !h.EnforcesAccess || v.DeadLetterID == 0 {
		return v.Detached
	}
	if t := h.Meta.Image().Topic(v.DeadLetterTopic); t != nil && uint64(t.ID) != v.DeadLetterID {
		return produce.ReplacedDeadLetterTopic(t.Name).Detail
	}
	return ""
}
