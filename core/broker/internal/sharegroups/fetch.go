package sharegroups

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// askTimeout bounds the search for a coordinator, so that the client gets an error before its own timeout.
	askTimeout = 5 * time.Second
	// maxPeeks bounds the queues on which a fetch waits at once. A fetch with more looks at all of them every peekWait.
	maxPeeks, peekWait = 32, 250 * time.Millisecond
	// maxRecords and maxBytes bound a response, unless its only record is larger.
	maxRecords, maxBytes = 10_000, 1 << 20
)

// Session identifies a consumer at one broker.
type Session struct {
	Group string
	Lease uint64 // the id of all its leases; not 0
}

// Fetch is a request for records and, in its Topics, the response.
type Fetch struct {
	Session
	Topics               []*Topic
	MaxRecords, MaxBytes int
	Wait                 time.Duration

	Lock time.Duration // how long the consumer holds the records
}

// Topic is the part of a Fetch for one topic or view.
type Topic struct {
	Name       string
	Partitions []int32 // sorted

	Err      error           // of all partitions; a topic that has one is not read
	Failed   map[int32]error // the partitions that this broker does not lead
	Received queues.Received
	// Unsure means that Err comes from the request for records, which may have leased some.
	Unsure bool

	led []int32
}

// Fetch leases records of the partitions that this broker leads, and waits for the first unless a partition fails.
func (s *Service) Fetch(ctx context.Context, f *Fetch, allow AllowWrite) {
	until := time.Now().Add(f.Wait)
	ctx, cancel := context.WithDeadline(ctx, until.Add(askTimeout))
	defer cancel()
	var topics []*Topic
	for _, t := range f.Topics {
		s.locate(t)
		if len(t.led) > 0 {
			topics = append(topics, t)
		}
		if t.Err != nil || t.Failed != nil {
			until = time.Now()
		}
	}
	rand.Shuffle(len(topics), func(i, j int) { topics[i], topics[j] = topics[j], topics[i] })
	want := queues.Want{MaxRecords: min(f.MaxRecords, maxRecords), MaxBytes: min(max(f.MaxBytes, 1), maxBytes), Lease: f.Lease}
	for done := len(topics) == 0 || want.MaxRecords <= 0; !done; {
		if len(topics) == 1 {
			want.Wait = max(0, time.Until(until))
		}
		if done = s.receiveAll(ctx, f, topics, want, allow) || !time.Now().Before(until) || ctx.Err() != nil; !done {
			s.await(ctx, f.Group, topics, time.Until(until))
		}
	}
}

// receiveAll asks the topics in turn until the response is full, and reports whether one has records or an error. Each queue
// returns its first record whatever its size, but only the first record of the response may exceed the limit.
func (s *Service) receiveAll(ctx context.Context, f *Fetch, topics []*Topic, want queues.Want, allow AllowWrite) bool {
	var failed, received bool
	for _, t := range topics {
		if want.MaxRecords <= 0 || want.MaxBytes <= 0 {
			break
		}
		t.Err = s.receive(ctx, f, t, want, allow)
		want.MaxRecords, want.MaxBytes = want.MaxRecords-len(t.Received.Records), want.MaxBytes-t.Received.Bytes
		if received && want.MaxBytes < 0 {
			s.Undo(ctx, f.Session, t)
		}
		failed, received = failed || t.Err != nil, received || len(t.Received.Records) > 0
	}
	return failed || received
}

// locate divides the partitions of a topic into t.led and t.Failed.
func (s *Service) locate(t *Topic) {
	var state *catalog.TopicState
	if t.Err == nil {
		t.Err = catalog.RefuseInternal(t.Name)
	}
	if t.Err == nil {
		state, _, t.Err = s.groups.Catalog.Source(t.Name)
	}
	for i := 0; t.Err == nil && i < len(t.Partitions); i++ {
		number := t.Partitions[i]
		at, err := state.Place(number)
		if err == nil && at.Here() {
			t.led = append(t.led, number)
			continue
		}
		if err == nil {
			err = at.Elsewhere()
		}
		if t.Failed == nil {
			t.Failed = map[int32]error{}
		}
		t.Failed[number] = err
	}
}

// receive leases records of one topic. It creates the topic's queue if necessary.
func (s *Service) receive(ctx context.Context, f *Fetch, t *Topic, want queues.Want, allow AllowWrite) error {
	err := s.receiveBound(ctx, f, t, want, allow)
	if errcode.Is(err, errcode.UnknownQueue) {
		if err = s.create(ctx, f.Group, t.Name, allow); err == nil {
			err = s.receiveBound(ctx, f, t, want, allow)
		}
	}
	return err
}

func (s *Service) receiveBound(ctx context.Context, f *Fetch, t *Topic, want queues.Want, allow AllowWrite) error {
	g, err := s.lookUp(ctx, f.Group)
	if err != nil {
		return err
	}
	f.Lock = g.settings.Lock
	b := s.queues.Binding(f.Group, t.Name, g.settings, g.revision)
	if err := allow.deadLetters(g.settings); err != nil {
		return err
	}
	if err := s.bind(ctx, g, b); err != nil {
		return err
	}
	answer, err := s.queues.Ask(ctx, f.Group, t.Name, queues.Request{Do: queues.Receive, Partitions: t.led, Want: want})
	if errcode.Is(err, errcode.AuthorizationFailed) { // the queue is detached until a fetch with newer metadata binds it
		return errcode.New(errcode.UnknownTopicOrPartition, "%q was deleted and created again during the request; retry", t.Name)
	}
	t.Unsure = err != nil && !errcode.Is(err, errcode.UnknownQueue)
	if err != nil || len(answer.Received.Records) == 0 {
		return err
	}
	t.Received, f.Lock = answer.Received, time.Duration(answer.Received.LeaseMS)*time.Millisecond
	if t.Received.TopicID != b.Source.ID {
		s.Undo(ctx, f.Session, t)
	}
	return nil
}

// await returns when one of several queues may have a record. It leases nothing: a consumer that took records from each
// queue would exceed its limits, and a cancelled receive can lose its response.
func (s *Service) await(ctx context.Context, group string, topics []*Topic, wait time.Duration) {
	if len(topics) > maxPeeks {
		topics, wait = topics[:maxPeeks], min(wait, peekWait)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var peeks sync.WaitGroup
	for _, t := range topics {
		peeks.Go(func() {
			defer cancel()
			peek := queues.Request{Do: queues.Receive, Partitions: t.led, Want: queues.Want{MaxRecords: 1, Wait: wait, Peek: true}}
			if _, err := s.queues.Ask(ctx, group, t.Name, peek); err != nil {
				request.Rest(ctx, min(wait, peekWait)) // the next receive reports the error
			}
		})
	}
	peeks.Wait()
}

// Undo gives back the records of a topic that no consumer has seen, without counting their delivery.
func (s *Service) Undo(ctx context.Context, session Session, t *Topic) {
	got := t.Received
	t.Received = queues.Received{}
	if len(got.Records) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout)
	defer cancel()
	r := queues.Request{Do: queues.Settle, Action: queuestate.Undo, Receipts: got.Receipts()}
	if _, err := s.queues.Ask(ctx, session.Group, t.Name, r); err != nil {
		s.groups.Logger.Warn("records that were not sent stay leased", "group", session.Group, "topic", t.Name, "error", err)
	}
}

// Acknowledge implements broker.ShareService.Acknowledge.
func (s *Service) Acknowledge(ctx context.Context, session Session, topic string, acks []queues.PartitionActions, fetching bool) []error {
	// The acknowledgments of a client that has disconnected still count.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout)
	defer cancel()
	errs := make([]error, len(acks))
	r := queues.Request{Do: queues.SettleRanges, Source: s.queues.Source(topic), Lease: session.Lease, Receiving: fetching}
	g, err := s.lookUp(ctx, session.Group)
	if err != nil {
		return slices.Repeat([]error{err}, len(acks))
	}
	var asked []int
	for i, p := range acks {
		if !g.settings.Renew && slices.ContainsFunc(p.Actions, func(a queuestate.RangeAction) bool { return a.Action == queuestate.Extend }) {
			errs[i] = errcode.New(errcode.InvalidRecordState, "the group does not renew locks; set share.renew.acknowledge.enable")
		} else {
			asked, r.Ranges = append(asked, i), append(r.Ranges, p)
		}
	}
	answer, err := s.queues.Ask(ctx, session.Group, topic, r)
	for n, i := range asked {
		if errs[i] = err; err == nil {
			errs[i] = answer.Refusals[n].Err()
		}
	}
	return errs
}

// Lock returns how long a consumer of a group holds a record, as far as this broker knows; 0 if it does not.
func (s *Service) Lock(group string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.known[group]; g != nil {
		return g.settings.Lock
	}
	return 0
}

// Close implements broker.ShareService.Close.
func (s *Service) Close(ctx context.Context, session Session, topics []string) {
	for _, topic := range topics {
		_, err := s.queues.Ask(ctx, session.Group, topic, queues.Request{Do: queues.EndLeases, Lease: session.Lease})
		if err != nil && !errcode.Is(err, errcode.UnknownQueue) {
			s.groups.Logger.Info("the records of a closed share session stay leased", "group", session.Group, "topic", topic, "error", err)
			return // the other queues have the same coordinator
		}
	}
}
