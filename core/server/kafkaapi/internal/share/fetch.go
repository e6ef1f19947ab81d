package share

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	maxWait = 5 * time.Minute
	// errorWait delays a response without records in which a topic has failed. Clients would otherwise ask again at once.
	errorWait = 250 * time.Millisecond
)

func (h *handlers) fetch(ctx context.Context, r *wire.Request, q *kmsg.ShareFetchRequest) (kmsg.Response, error) {
	wait := min(time.Duration(q.MaxWaitMillis)*time.Millisecond, maxWait)
	a, named := acksOf(q)
	s, partitions, err := h.enter(ctx, r, q, a, named)
	if errors.Is(err, errFull) {
		wire.Rest(ctx, wait) // as Kafka does
	}
	if err != nil {
		return &kmsg.ShareFetchResponse{ErrorCode: acknowledgeCode(err), ErrorMessage: message(err)}, nil
	}
	f := &broker.ShareFetch{Session: s.ShareSession, MaxRecords: int(q.MaxRecords), MaxBytes: int(q.MaxBytes), Wait: wait}
	var ids [][16]byte
	switch {
	case q.ShareSessionEpoch == closeEpoch:
		h.settle(ctx, s, a)
		h.close(ctx, s)
	case q.IsRenewAck:
		h.settle(ctx, s, a)
	default:
		ids = h.resolve(ctx, f, partitions)
		if err := h.settleAndFetch(ctx, r, s, a, f); err != nil {
			return nil, err
		}
		for i := 0; a.fetching && i < len(ids); i++ {
			got := &f.Topics[i].Received
			got.Records = a.withoutAccepted(ids[i], got.Records)
		}
		h.recheck(ctx, s, f, ids)
	}
	out := newResponse()
	for _, p := range named {
		err, one := a.errs[p], out.partition(p)
		one.AcknowledgeErrorCode, one.AcknowledgeErrorMessage = acknowledgeCode(err), message(err)
	}
	if err := h.fill(ctx, out, f, ids); err != nil {
		return nil, err
	}
	out.AcquisitionLockTimeoutMillis = int32(cmp.Or(f.Lock, h.shares.Lock(s.Group)).Milliseconds())
	return out.ShareFetchResponse, nil
}

// settleAndFetch reads records while acceptances are being written. Other acknowledgments come first, because they could
// apply to the new delivery of a record whose lock has run out. So do all if the fetch cannot wait for the locks that they free.
func (h *handlers) settleAndFetch(ctx context.Context, r *wire.Request, s *session, a *acks, f *broker.ShareFetch) error {
	settle, fetch := func() { h.settle(ctx, s, a) }, func() { r.Defer(h.shares.Fetch(ctx, f)) }
	if a.fetching = a.onlyAccepts() && f.Wait > 0; !a.fetching {
		settle()
		fetch()
		return nil
	}
	steps := []func(){settle, fetch} // acknowledgments that begin after the leases cannot share their entry
	return wire.Each(len(steps), len(steps), func(i int) { steps[i]() })
}

// acksOf returns the acknowledgments of a request, and all partitions that it names.
func acksOf(q *kmsg.ShareFetchRequest) (a *acks, named []partition) {
	a = newAcks(q.IsRenewAck)
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			named = append(named, partition{t.TopicID, p.Partition})
			batches := make([]batch, len(p.AcknowledgementBatches))
			for i, b := range p.AcknowledgementBatches {
				batches[i] = batch(b)
			}
			if len(batches) > 0 {
				a.add(partition{t.TopicID, p.Partition}, batches)
			}
		}
	}
	return a, named
}

// enter opens, advances or removes the session of a request, and returns it with its partitions.
func (h *handlers) enter(
	ctx context.Context, r *wire.Request, q *kmsg.ShareFetchRequest, a *acks, named []partition,
) (s *session, partitions []partition, err error) {
	key, err := h.keyOf(ctx, q.GroupID, q.MemberID)
	switch {
	case err != nil:
	case q.IsRenewAck && (q.MaxBytes != 0 || q.MinBytes != 0 || q.MaxRecords != 0 || q.MaxWaitMillis != 0):
		err = invalid("a request that renews locks cannot fetch; its sizes and its wait must be 0")
	case q.ShareSessionEpoch != openEpoch:
		s, err = h.sessions.advance(key, q.ShareSessionEpoch)
	case len(a.errs) > 0:
		err = invalid("a request that opens a share session cannot have acknowledgments")
	default:
		s, err = h.open(ctx, r, key)
	}
	if err != nil || q.ShareSessionEpoch == closeEpoch {
		return s, nil, err
	}
	forgotten := map[partition]bool{}
	for _, t := range q.ForgottenTopicsData {
		for _, number := range t.Partitions {
			forgotten[partition{t.TopicID, number}] = true
		}
	}
	if partitions, err = h.sessions.update(s, named, forgotten); errors.Is(err, errFull) {
		h.close(ctx, s)
	}
	return s, partitions, err
}

func (h *handlers) open(ctx context.Context, r *wire.Request, key sessionKey) (*session, error) {
	owner := wire.State[connection](r.Session)
	if !owner.watched {
		owner.watched = true
		r.Session.OnClose(func() { h.close(ctx, h.sessions.disconnect(owner)...) })
	}
	s, ended, err := h.sessions.open(key, owner)
	if ended != nil {
		h.close(ctx, ended)
	}
	return s, err
}

// resolve sets the topics of a fetch, and returns their ids.
func (h *handlers) resolve(ctx context.Context, f *broker.ShareFetch, partitions []partition) (ids [][16]byte) {
	for i, p := range partitions {
		if i == 0 || p.topic != partitions[i-1].topic {
			t := &broker.ShareTopic{}
			t.Name, t.Err = h.nameOf(ctx, p.topic)
			ids, f.Topics = append(ids, p.topic), append(f.Topics, t)
		}
		t := f.Topics[len(f.Topics)-1]
		t.Partitions = append(t.Partitions, p.number)
	}
	return ids
}

// recheck gives back the records that cannot be sent: the client or the session is gone, or the name of their topic has passed to
// another one during the request.
func (h *handlers) recheck(ctx context.Context, s *session, f *broker.ShareFetch, ids [][16]byte) {
	var held []string
	for _, t := range f.Topics {
		if len(t.Received.Records) > 0 || t.Unsure {
			held = append(held, t.Name)
		}
	}
	open := h.sessions.note(s, held) && ctx.Err() == nil
	for i, t := range f.Topics {
		if len(t.Received.Records) == 0 {
			continue
		}
		if _, t.Err = h.nameOf(ctx, ids[i]); t.Err != nil || !open {
			h.shares.Undo(ctx, s.ShareSession, t)
		}
	}
}

// fill adds the records and the errors of a fetch to its response.
func (h *handlers) fill(ctx context.Context, out *response, f *broker.ShareFetch, ids [][16]byte) error {
	var failed, received bool
	for i, t := range f.Topics {
		if t.Unsure && ctx.Err() == nil {
			h.failures.Do(func() { h.logger.Warn("a share fetch failed", "group", f.Group, "topic", t.Name, "error", t.Err) })
		}
		explained := false // a message for each partition would multiply the response
		for _, number := range t.Partitions {
			err := cmp.Or(t.Failed[number], t.Err)
			if err == nil {
				continue
			}
			one := out.partition(partition{ids[i], number})
			one.ErrorCode, failed = fetchCode(err), true
			if !explained {
				one.ErrorMessage, explained = message(err), true
			}
		}
		if err := out.addRecords(ids[i], t.Received.Records); err != nil {
			return err
		}
		received = received || len(t.Received.Records) > 0
	}
	if failed && !received {
		wire.Rest(ctx, min(f.Wait, errorWait))
	}
	return nil
}
