package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// Successor is a topic of the source that was promoted as the copy of a local topic.
type Successor struct {
	linkquery.Promotion
	// Link is the mark with which the local topic begins to follow it.
	Link metadata.TopicLink

	config metadata.TopicConfig // at the source
}

// MayHaveCompacted reports whether the local topic can have been compacted since the promotion. The source took its policy from
// that topic, so it also shows a policy that was changed here since.
func (s *Successor) MayHaveCompacted(local metadata.TopicConfig) bool {
	return s.config.Cleanup != metadata.CleanupDelete || local.Cleanup != metadata.CleanupDelete
}

// MayHaveExpiredTombstones reports whether the source can have written and removed a tombstone since the promotion. Its
// settings may have changed after the promotion, so those of the local topic count too.
func (s *Successor) MayHaveExpiredTombstones(local metadata.TopicConfig) bool {
	return tombstonesExpire(s.config, s.At) || tombstonesExpire(local, s.At)
}

// ForkOf describes the copy in a promoted partition.
func ForkOf(log partition.Copier) (linkquery.Fork, error) {
	_, text := log.State()
	n, err := parseNote(text)
	for _, skipped := range n.Ranges {
		n.Begin = max(n.Begin, skipped.To)
	}
	return linkquery.Fork{Begin: n.Begin, End: log.End(), Epoch: n.Epoch}, err
}

// identityOf is metadata.TopicLink.Source in a copy of a local topic.
func (l *Link) identityOf(t *metadata.Topic) string {
	return identity(l.Local.Image().ClusterID(), l.Local.UUID(t.ID))
}

// askPromotion asks about the topic with a name and an identity at the source.
func (l *Link) askPromotion(ctx context.Context, name, source string) (*queried, error) {
	t := &metadata.Topic{Name: name, Link: &metadata.TopicLink{Source: source}}
	results, err := l.query(ctx, []*metadata.Topic{t}, &linkquery.Question{Promotion: true})
	return results[name], err
}

// leaderChanges are the errors of a source that is electing a leader.
var leaderChanges = []*kerr.Error{
	kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable,
}

// Successor fails unless the source has the promoted copy of a local topic. During an election there, the error is retriable.
func (l *Link) Successor(ctx context.Context, t *metadata.Topic) (*Successor, error) {
	s, err := l.successor(ctx, t)
	if cause, _ := errors.AsType[*kerr.Error](err); slices.Contains(leaderChanges, cause) {
		return nil, errcode.New(errcode.NotLeaderOrFollower, "the source is electing a leader for topic %s; retry: %w", t.Name, cause)
	}
	return s, err
}

func (l *Link) successor(ctx context.Context, t *metadata.Topic) (*Successor, error) {
	found, err := l.source.describe(ctx, []string{t.Name})
	if err != nil {
		return nil, err
	}
	result, err := l.askPromotion(ctx, t.Name, cmp.Or(t.Link, &metadata.TopicLink{Source: found.cluster + "/"}).Source)
	if err != nil {
		return nil, err
	}
	s, forks := new(Successor), map[int32]linkquery.Fork{}
	for _, a := range result.answers {
		if a.Promotion != nil {
			s.Promotion = *a.Promotion
			maps.Copy(forks, s.Forks)
		}
	}
	switch s.Forks = forks; {
	case s.Source != l.identityOf(t):
		return nil, invalid("topic %s cannot fail back, because the source's topic is not its promoted copy; promote the copy first, "+
			"which needs Wasmill 0.5.0 or later, or delete or exclude the local topic", t.Name)
	case t.Promotion.Supersedes(result.original.identity, s.Generation):
		return nil, invalid("topic %s was promoted here after it was promoted at the source; fail back in the other direction", t.Name)
	case t.Partitions > s.Partitions:
		return nil, invalid("topic %s has %d partitions, but its copy was promoted with %d; save its stranded records at the source, "+
			"then delete the local topic to copy it again", t.Name, t.Partitions, s.Partitions)
	}
	for number := range t.Partitions {
		if f, ok := forks[number]; !ok || f.End < 0 {
			return nil, refused("describe the promotion", kerr.LeaderNotAvailable.Code)
		}
	}
	s.Link = metadata.TopicLink{
		ID: l.ID, Name: l.Name, Source: result.original.identity, KeepsRecords: l.Spec.KeepRecords,
		Failback: &metadata.Failback{Step: metadata.FailbackComparing, Generation: s.Generation, PromotedAt: s.At},
	}
	settings, err := l.source.settingsOf(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	followed, _ := settings.followed(&s.Link) // the survey reports unusable settings
	s.config, err = metadata.ParseExtendedConfig(followed)
	return s, err
}

// failsBack reports whether the link should take over a topic that conflicts with it.
func (l *Link) failsBack(image *metadata.Image, name string) bool {
	t := image.Topic(name)
	return l.Spec.Failback && t != nil && metadata.RefuseLinked(t) == nil
}

func (l *Link) failBack(ctx context.Context, t *metadata.Topic, step func(context.Context, *metadata.Topic, *Successor) error) error {
	s, err := l.Successor(ctx, t)
	if err != nil {
		return err
	}
	return step(ctx, t, s)
}

// adopt writes the first note after a failback. An earlier note describes another source, or an earlier end of the log.
func (f *fetcher) adopt(ctx context.Context, cur *cursor, logStart int64) error {
	t, err := f.topic(f.Local.Image(), cur.TopicID)
	if err != nil || t.Link.Failback == nil {
		return err
	}
	common, id := t.Link.Failback.Common, t.Link.Failback.PromotedAt.UnixMilli()
	switch {
	case cur.fresh, cur.note.Failback == id:
		cur.note.Failback = id
		return nil
	case int(cur.number) >= len(common) || cur.end > common[cur.number]:
		return diverged("partition %d was written during its failback", cur.number)
	}
	return f.append(ctx, cur, nil, cur.end, note{Epoch: noEpoch, Last: -1, Begin: logStart, Failback: id})
}
