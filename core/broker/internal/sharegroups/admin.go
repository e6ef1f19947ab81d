package sharegroups

import (
	"cmp"
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/shareconfig"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Settings returns the settings of a group, which need not exist, that differ from the defaults.
func (s *Service) Settings(ctx context.Context, group string) (map[string]string, error) {
	v, err := s.inspect(ctx, group)
	if err != nil {
		return nil, err
	}
	return v.Settings.Values, nil
}

// Change is a change of a group's settings.
type Change struct {
	Values       map[string]*string // nil restores a default
	Replace      bool               // the other settings return to their defaults
	ValidateOnly bool
}

// Configure implements broker.ShareService.Configure. allow gets a new dead-letter topic, and the topics and views whose
// records can reach it.
func (s *Service) Configure(ctx context.Context, group string, c Change, allow func(deadLetters string, sources []string) error) error {
	v, err := s.inspect(ctx, group)
	if err != nil {
		return err
	}
	if err := shareconfig.Check(shareconfig.Changed(v.Settings.Values, c.Values, c.Replace)); err != nil {
		return err
	}
	if name := c.Values[shareconfig.DeadLetterKey]; name != nil && *name != "" {
		var sources []string
		for source := range v.Topics {
			sources = append(sources, source)
		}
		if err := allow(*name, sources); err != nil {
			return err
		}
		err := s.provideDeadLetterTopic(ctx, *name, c.ValidateOnly)
		if e := errcode.From(err); e != nil && (!e.Retriable() || e.Code == errcode.UnknownTopicOrPartition) {
			return errcode.New(errcode.InvalidConfig, "%s: %s", shareconfig.DeadLetterKey, e.Detail)
		} else if e != nil {
			return err
		}
	}
	if c.ValidateOnly {
		return nil
	}
	if _, err := s.ask(ctx, &groups.Request{Do: groups.Configure, Group: group, Settings: c.Values, Replace: c.Replace}); err != nil {
		return err
	}
	request.LogCall(ctx, s.groups.Logger, "share group configured", "group", group)
	return nil
}

// provideDeadLetterTopic checks a dead-letter topic, and creates a missing one unless validateOnly is set.
func (s *Service) provideDeadLetterTopic(ctx context.Context, name string, validateOnly bool) error {
	if !validateOnly {
		if err := s.groups.Topics.EnsureDeadLetterTopic(ctx, name, ""); err != nil {
			return err
		}
	}
	t, err := s.groups.Fresh.Writable(ctx, name)
	if validateOnly && errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return cmp.Or(catalog.RefuseInternal(name), metadata.CheckName(errcode.InvalidTopic, "topic", name))
	}
	if err != nil {
		return err
	}
	return produce.RefuseCompacted(t)
}

// Positions returns the progress of a group, which need not exist, by topic or view and by partition.
func (s *Service) Positions(ctx context.Context, group string, wanted func(topic string) bool) (map[string][]coordination.SharePosition, error) {
	if err := coordination.CheckGroupID(group); err != nil {
		return nil, err
	}
	queues, err := s.queues.Of(ctx, group)
	all := map[string][]coordination.SharePosition{}
	for i := range queues {
		if topic := queues[i].Topic; wanted(topic) {
			if positions := s.queues.Positions(ctx, &queues[i]); positions != nil {
				all[topic] = positions
			}
		}
	}
	return all, err
}

// Stopped is a share group that was found without members. A member that joins later is treated as if it had joined after the
// change.
type Stopped struct {
	s    *Service
	view *groups.View
}

// Stopped returns a share group for a change of its positions. If create is set, a missing group is created.
func (s *Service) Stopped(ctx context.Context, group string, create bool) (*Stopped, error) {
	if create {
		if _, err := s.ask(ctx, &groups.Request{Do: groups.OpenShare, Group: group}); err != nil {
			return nil, err
		}
	}
	v, err := s.inspect(ctx, group)
	switch {
	case err != nil:
		return nil, err
	case v.Kind != groupstate.Share:
		return nil, groups.ErrNoShareGroup(group)
	case v.Count > 0:
		return nil, errcode.New(errcode.NonEmptyGroup, "share group %q has members; stop them, and retry when they have left", group)
	}
	return &Stopped{s, v}, nil
}

// Seek makes the group continue at some offsets of a topic, by partition. The partitions must exist.
func (g *Stopped) Seek(ctx context.Context, topic string, start map[int32]int64, allow AllowWrite) error {
	queues, settings := g.s.queues, shareconfig.Of(g.view.Settings.Values)
	if err := cmp.Or(catalog.RefuseInternal(topic), allow.deadLetters(settings)); err != nil {
		return err
	}
	b := queues.Binding(g.view.Name, topic, settings, g.view.Settings.Revision)
	for partition := range start {
		if partition >= b.Source.Partitions {
			return errcode.New(errcode.UnknownTopicOrPartition, "%q has no partition %d", topic, partition)
		}
	}
	err := queues.Update(ctx, b)
	if errcode.Is(err, errcode.UnknownQueue) {
		err = queues.Create(ctx, b, settings, start)
	}
	if err == nil {
		err = queues.Seek(ctx, b, start)
	}
	if err == nil {
		request.LogCall(ctx, g.s.groups.Logger, "share group reset", "group", g.view.Name, "topic", topic)
	}
	return err
}

// Forget deletes the positions of the group in a topic.
func (g *Stopped) Forget(ctx context.Context, topic string) error {
	missing := errcode.New(errcode.UnknownTopicOrPartition, "share group %q has no offsets in %.255q", g.view.Name, topic)
	if metadata.CheckName(errcode.InvalidTopic, "topic", topic) != nil {
		return missing
	}
	_, err := g.s.queues.Ask(ctx, g.view.Name, topic, queues.Request{Do: queues.Delete})
	if errcode.Is(err, errcode.UnknownQueue) {
		return missing
	}
	if err == nil {
		request.LogCall(ctx, g.s.groups.Logger, "share group offsets deleted", "group", g.view.Name, "topic", topic)
	}
	return err
}

// DeleteGroup deletes a group of any kind. The queues of a share group go first, so that a retry finds what is left.
func (s *Service) DeleteGroup(ctx context.Context, group string) error {
	g, err := s.Stopped(ctx, group, false)
	if errcode.Is(err, errcode.GroupIDNotFound) || errcode.Is(err, errcode.InvalidGroupID) {
		return s.groups.DeleteGroup(ctx, group)
	}
	if err != nil {
		return err
	}
	queues, err := s.queues.Of(ctx, group)
	for i := 0; err == nil && i < len(queues); i++ {
		if err = g.Forget(ctx, queues[i].Topic); errcode.Is(err, errcode.UnknownTopicOrPartition) {
			err = nil
		}
	}
	if err == nil {
		err = s.groups.DeleteGroup(ctx, group)
	}
	if errcode.Is(err, errcode.NonEmptyGroup) { // the new member has, in effect, created the group again
		return nil
	}
	return err
}
