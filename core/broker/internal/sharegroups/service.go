// Package sharegroups serves Kafka's share groups (KIP-932). The group coordinator has a group's members and settings. Its
// records are leased by one work queue for each topic or view. The package does not authorize.
package sharegroups

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/shareconfig"
	"github.com/wasmill/wasmill/core/errcode"
)

const (
	// settingsAge is how long a broker uses the settings of a group before it reads them again.
	settingsAge = time.Second
	// forgetAfter is how long a broker remembers a group that does not fetch.
	forgetAfter = time.Minute
)

// Service implements broker.ShareService. It is safe for concurrent use.
type Service struct {
	groups *coordination.Groups
	queues coordination.ShareQueues

	mu    sync.Mutex // covers the fields below, and the mutable fields of the groups
	known map[string]*knownGroup
	swept time.Time
}

// knownGroup is what a broker remembers of a share group that fetches from it.
type knownGroup struct {
	settings shareconfig.Config
	revision int64

	checked time.Time
	bound   map[string]coordination.ShareBinding // by topic: what this broker has last set
}

// New returns the service of a broker.
func New(groups *coordination.Groups, queues *coordination.Queues) *Service {
	return &Service{groups: groups, queues: coordination.NewShareQueues(queues), known: map[string]*knownGroup{}}
}

// ask has a request carried out by the group's coordinator.
func (s *Service) ask(ctx context.Context, r *groups.Request) (*groups.Answer, error) {
	if err := coordination.CheckGroupID(r.Group); err != nil {
		return nil, err
	}
	return s.groups.ServeKafka(ctx, r)
}

// inspect describes any group without its members. A missing one has no kind.
func (s *Service) inspect(ctx context.Context, group string) (*groups.View, error) {
	answer, err := s.ask(ctx, &groups.Request{Do: groups.Inspect, Group: group})
	if err != nil {
		return nil, err
	}
	return &answer.Groups[0], nil
}

// Member is the state of a member after its heartbeat.
type Member struct {
	Epoch      int32
	Partitions map[string]int32 // by topic or view; the member reads all
	Interval   time.Duration    // until the next heartbeat
}

// Heartbeat implements broker.ShareService.Heartbeat.
func (s *Service) Heartbeat(ctx context.Context, group string, beat groups.Beat) (*Member, error) {
	answer, err := s.ask(ctx, &groups.Request{Do: groups.ShareBeat, Group: group, Beat: &beat})
	if err != nil {
		return nil, err
	}
	v := &answer.Groups[0]
	m := &Member{answer.Own.Epoch, map[string]int32{}, shareconfig.Of(v.Settings.Values).HeartbeatInterval}
	for name, t := range v.Topics {
		if t.Partitions > 0 {
			m.Partitions[name] = t.Partitions
		}
	}
	return m, nil
}

// lookUp returns what is known of a share group. While its coordinator is unavailable, that can be older than settingsAge.
func (s *Service) lookUp(ctx context.Context, group string) (*knownGroup, error) {
	s.mu.Lock()
	g := s.known[group]
	fresh := g != nil && time.Since(g.checked) < settingsAge
	if g != nil && !fresh {
		g.checked = time.Now() // other requests need not wait
	}
	s.mu.Unlock()
	if fresh {
		return g, nil
	}
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	now, _, err := s.reload(ctx, group)
	if g != nil && err != nil && !errcode.Is(err, errcode.GroupIDNotFound) {
		return g, nil
	}
	return now, err
}

// reload reads a share group from its coordinator.
func (s *Service) reload(ctx context.Context, group string) (*knownGroup, *groups.View, error) {
	v, err := s.inspect(ctx, group)
	if err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.swept) > forgetAfter {
		maps.DeleteFunc(s.known, func(_ string, g *knownGroup) bool { return time.Since(g.checked) > forgetAfter })
		s.swept = time.Now()
	}
	if v.Kind != groupstate.Share {
		delete(s.known, group)
		return nil, nil, groups.ErrNoShareGroup(group)
	}
	g := &knownGroup{
		settings: shareconfig.Of(v.Settings.Values), revision: v.Settings.Revision,
		checked: time.Now(), bound: map[string]coordination.ShareBinding{},
	}
	if old := s.known[group]; old != nil {
		g.bound = old.bound
	}
	s.known[group] = g
	return g, v, nil
}

// AllowWrite checks that the caller may write to a dead-letter topic.
type AllowWrite func(topic string) error

func (allow AllowWrite) deadLetters(settings shareconfig.Config) error {
	if settings.DeadLetterTopic == "" {
		return nil
	}
	return allow(settings.DeadLetterTopic)
}

// bind makes the queue of a topic follow the group's settings and the metadata. The error is UNKNOWN_QUEUE if it is missing.
func (s *Service) bind(ctx context.Context, g *knownGroup, b coordination.ShareBinding) error {
	s.mu.Lock()
	same := g.bound[b.Config.Topic] == b
	s.mu.Unlock()
	if same {
		return nil
	}
	if err := s.queues.Update(ctx, b); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g.bound[b.Config.Topic] = b
	return nil
}

// create creates the queue of a topic, with the newest settings. A session that has survived its member does not bring back
// what an administrator has deleted.
func (s *Service) create(ctx context.Context, group, topic string, allow AllowWrite) error {
	g, v, err := s.reload(ctx, group)
	if err != nil {
		return err
	}
	if _, subscribed := v.Topics[topic]; v.Count == 0 || !subscribed {
		return errcode.New(errcode.UnknownTopicOrPartition, "no member of share group %q has subscribed to %q", group, topic)
	}
	if err := allow.deadLetters(g.settings); err != nil {
		return err
	}
	return s.queues.Create(ctx, s.queues.Binding(group, topic, g.settings, g.revision), g.settings, nil)
}
