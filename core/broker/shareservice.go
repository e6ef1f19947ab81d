package broker

import (
	"context"
	"maps"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/broker/internal/sharegroups"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/quota"
)

// The types of a ShareService.
type (
	// ShareMember is the state of a member after its heartbeat.
	ShareMember = sharegroups.Member
	// ShareSession identifies a consumer at one broker.
	ShareSession = sharegroups.Session
	// ShareFetch is a request for records, and its response.
	ShareFetch = sharegroups.Fetch
	// ShareTopic is the part of a ShareFetch for one topic or view.
	ShareTopic = sharegroups.Topic
	// SharePosition is the progress of a share group in a partition.
	SharePosition = coordination.SharePosition
	// ShareChange is a change of a group's settings.
	ShareChange = sharegroups.Change
)

// ShareService is the part of the facade for Kafka's share groups. It is safe for concurrent use.
type ShareService struct{ b *Broker }

// Shares returns the service for share groups.
func (g *GroupService) Shares() *ShareService { return &ShareService{g.b} }

// Heartbeat joins, keeps or leaves a share group. The result has only topics and views that the caller may describe.
func (s *ShareService) Heartbeat(ctx context.Context, group string, beat MemberBeat) (*ShareMember, error) {
	if err := s.Allow(ctx, group); err != nil {
		return nil, err
	}
	if err := kafkagroups.CheckSubscription(beat.Names); err != nil {
		return nil, err
	}
	for _, name := range beat.Names {
		if err := s.b.guard.AllowSource(ctx, auth.Describe, name); err != nil {
			return nil, err
		}
	}
	if beat.Names != nil {
		beat.Names = append([]string{}, kafkagroups.ValidTopics(beat.Names)...)
	}
	m, err := s.b.shares.Heartbeat(ctx, group, beat)
	if err == nil {
		maps.DeleteFunc(m.Partitions, func(name string, _ int32) bool { return !s.b.readers.PermitsSource(ctx, auth.Describe, name) })
	}
	return m, err
}

// Allow checks that the caller may consume in a group, and that its id is valid.
func (s *ShareService) Allow(ctx context.Context, group string) error {
	if err := s.b.readers.Group(ctx, group); err != nil {
		return err
	}
	return coordination.CheckGroupID(group)
}

func (s *ShareService) allowWrite(ctx context.Context) sharegroups.AllowWrite {
	return func(topic string) error { return s.b.guard.Allow(ctx, auth.Write, auth.Topic.Named(topic)) }
}

// Fetch leases records of partitions that this broker leads, and fills in f. It needs write on the group's dead-letter
// topic, because the consumer decides what is written there. release frees the memory that is counted for the response.
func (s *ShareService) Fetch(ctx context.Context, f *ShareFetch) (release func()) {
	var names []string
	for _, t := range f.Topics {
		if t.Err == nil {
			t.Err = s.b.readers.Group(ctx, f.Group, t.Name)
		}
		if t.Err == nil {
			names = append(names, t.Name)
		}
	}
	_, tab := s.b.quotas.Open(ctx)
	f.MaxBytes = tab.FetchLimit(f.MaxBytes, 1)
	check := func() error { return s.b.readers.Group(ctx, f.Group, names...) }
	bytes, err := access.Watched(ctx, s.b.guard, check, func(ctx context.Context) (bytes int, _ error) {
		s.b.shares.Fetch(ctx, f, s.allowWrite(ctx))
		for _, t := range f.Topics {
			bytes += t.Received.Bytes
		}
		return bytes, nil
	}, nil)
	memory := s.b.reader.Answers
	held := memory.Clip(2 * int64(bytes)) // the records, and their batches
	if err == nil && held > 0 {
		err = memory.Acquire(ctx, held)
	}
	if err != nil { // the next fetch reports a refusal that persists
		s.Undo(ctx, f.Session, f.Topics...)
		return func() {}
	}
	tab.Charge(quota.FetchedBytes, bytes)
	return func() { memory.Release(held) }
}

// Undo gives back the records that Fetch has put into topics and no consumer has seen, without counting their delivery.
func (s *ShareService) Undo(ctx context.Context, session ShareSession, topics ...*ShareTopic) {
	for _, t := range topics {
		s.b.shares.Undo(ctx, session, t)
	}
}

// Acknowledge settles records of a session. For each partition it carries out all actions or, with an error, none; after a
// timeout it is unknown which. This broker need not lead the partitions. fetching means that a Fetch of the session runs
// concurrently, whose write the acknowledgments may share.
func (s *ShareService) Acknowledge(
	ctx context.Context, session ShareSession, topic string, acks []queues.PartitionActions, fetching bool,
) ([]error, error) {
	if err := s.b.readers.Group(ctx, session.Group, topic); err != nil {
		return nil, err
	}
	return s.b.shares.Acknowledge(ctx, session, topic, acks, fetching), nil
}

// Lock returns how long a consumer of a group holds a record, or 0 if the group has not fetched from this broker.
func (s *ShareService) Lock(group string) time.Duration { return s.b.shares.Lock(group) }

// Close lets the leases of a session in some topics run out now. It needs no permission, because it also follows a
// disconnection. If it fails, the leases run out at their time.
func (s *ShareService) Close(ctx context.Context, session ShareSession, topics []string) {
	s.b.shares.Close(ctx, session, topics)
}

// Partitions returns the partition count of a topic or view; 0 if there is none, or the caller may not describe it.
func (s *ShareService) Partitions(ctx context.Context, topic string) int32 {
	if !s.b.readers.PermitsSource(ctx, auth.Describe, topic) {
		return 0
	}
	return coordination.NewShareQueues(s.b.queues).Source(topic).Partitions
}

// Positions returns the progress of a group in the topics and views that the caller may describe, by partition.
func (s *ShareService) Positions(ctx context.Context, group string) (map[string][]SharePosition, error) {
	if err := s.b.guard.Allow(ctx, auth.Describe, auth.Group.Named(group)); err != nil {
		return nil, err
	}
	return s.b.shares.Positions(ctx, group, func(topic string) bool { return s.b.readers.PermitsSource(ctx, auth.Describe, topic) })
}

// Seek makes a group without members, which it creates if necessary, continue at some offsets: by topic or view, and by
// partition. Unless err refuses the whole request, errs has the result for each topic.
func (s *ShareService) Seek(ctx context.Context, group string, offsets map[string]map[int32]int64) (errs map[string]error, err error) {
	if err := s.Allow(ctx, group); err != nil {
		return nil, err
	}
	g, err := s.b.shares.Stopped(ctx, group, true)
	if err != nil {
		return nil, err
	}
	errs = map[string]error{}
	for topic, start := range offsets {
		if errs[topic] = s.b.guard.AllowSource(ctx, auth.Read, topic); errs[topic] == nil {
			errs[topic] = g.Seek(ctx, topic, start, s.allowWrite(ctx))
		}
	}
	return errs, nil
}

// Forget deletes the positions of a group without members in some topics or views. Its results are like those of Seek.
func (s *ShareService) Forget(ctx context.Context, group string, topics []string) (errs map[string]error, err error) {
	if err := s.b.guard.Allow(ctx, auth.Delete, auth.Group.Named(group)); err != nil {
		return nil, err
	}
	g, err := s.b.shares.Stopped(ctx, group, false)
	if err != nil {
		return nil, err
	}
	errs = map[string]error{}
	for _, topic := range topics {
		if _, repeated := errs[topic]; repeated {
			continue
		}
		if errs[topic] = s.b.guard.AllowSource(ctx, auth.Read, topic); errs[topic] == nil {
			errs[topic] = g.Forget(ctx, topic)
		}
	}
	return errs, nil
}

// Settings returns the settings that were set for a group, which need not exist.
func (s *ShareService) Settings(ctx context.Context, group string) (map[string]string, error) {
	if err := s.b.guard.Allow(ctx, auth.Describe, auth.Group.Named(group)); err != nil {
		return nil, err
	}
	return s.b.shares.Settings(ctx, group)
}

// Configure changes the settings of a group, which need not exist. It needs delete on the group, because settings can
// discard records. A dead-letter topic also needs write on it, create if it is missing, and read on what the
// group has subscribed to.
func (s *ShareService) Configure(ctx context.Context, group string, c ShareChange) error {
	if err := s.b.guard.Allow(ctx, auth.Delete, auth.Group.Named(group)); err != nil {
		return err
	}
	return s.b.shares.Configure(ctx, group, c, func(deadLetters string, sources []string) error {
		for _, name := range sources {
			if s.b.guard.AllowSource(ctx, auth.Read, name) != nil { // the error must not reveal the name
				return errcode.New(errcode.TopicAuthorizationFailed, "a dead-letter topic needs read on each topic and view of group %q", group)
			}
		}
		return s.b.rules.DeadLetterTopic(ctx, deadLetters)
	})
}
