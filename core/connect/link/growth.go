package link

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// Added partitions move keys, also between the old partitions. Derivations and tables order the records of a key by the
// boundary of the addition, so a copy needs the boundary of its original, and needs it before the first record beyond it.

// growthOf returns the ends of a topic's original, and the additions of partitions that a Wasmill source has recorded.
func (l *Link) growthOf(ctx context.Context, t *metadata.Topic) (ends []int64, growth []linkquery.Growth, _ error) {
	results, err := l.query(ctx, []*metadata.Topic{t}, &linkquery.Question{Growth: true})
	if err != nil {
		return nil, nil, err
	}
	for _, a := range results[t.Name].answers {
		if len(a.Growth) > len(growth) {
			growth = a.Growth
		}
	}
	return results[t.Name].ends, slices.DeleteFunc(growth, func(g linkquery.Growth) bool {
		return len(g.Ends) == 0 || len(g.Ends) >= int(g.Partitions) || int(g.Partitions) > len(results[t.Name].ends)
	}), nil
}

// firstPartitions returns the partition count with which to create a copy, which then repeats the original's additions.
func (s *survey) firstPartitions(ctx context.Context, original *sourceTopic, link *metadata.TopicLink) int32 {
	count := len(original.leaders)
	if count > 1 {
		// A partition without a leader must not keep the others from being copied.
		if _, growth, err := s.growthOf(ctx, &metadata.Topic{Name: original.name, Link: link}); err == nil && len(growth) > 0 {
			count = len(growth[0].Ends)
		}
	}
	return int32(count)
}

// grow gives a topic the partitions of its original.
func (s *survey) grow(ctx context.Context, t *metadata.Topic) error {
	have, count := t.Partitions, int32(len(s.layout.topics[t.Name].leaders))
	if have >= count {
		return nil
	}
	ends, growth, err := s.growthOf(ctx, t)
	if err != nil && s.hasGrowth.Load() { // the copy waits for the boundary
		return err
	}
	for have < count {
		c := metadata.AlterTopic{Name: t.Name, Linked: t.ID, Extended: true, Partitions: count}
		next := slices.IndexFunc(growth, func(g linkquery.Growth) bool { return len(g.Ends) >= int(have) })
		switch {
		case next >= 0 && len(growth[next].Ends) == int(have):
			c.Partitions, c.Ends = growth[next].Partitions, growth[next].Ends
		case next >= 0: // the source has no boundary for this addition
			c.Partitions = int32(len(growth[next].Ends))
		case len(ends) >= int(count): // it has grown at or before them
			c.Ends = ends[:have]
		}
		if err := s.Local.AlterTopic(ctx, c); err != nil {
			return err
		}
		have = c.Partitions
	}
	return nil
}

// checkGrowth refuses the records of a response if the original has partitions that the copy lacks.
func (l *Link) checkGrowth(id metadata.TopicID, partitions int32) error {
	l.hasGrowth.Store(true)
	if t := l.Local.Image().TopicByID(id); t != nil && partitions > t.Partitions {
		return errcode.New(errcode.RemoteFailed, "the source has added partitions; the copy continues when it has them too: %w", kerr.LeaderNotAvailable)
	}
	return nil
}
