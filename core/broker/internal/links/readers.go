package links

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/metadata"
)

// readers finds the positions of groups, queues, derivations and sinks. It lists groups and queues only once.
type readers struct {
	service *Service
	groups  func() ([]groups.View, error)
	queues  func() ([]queues.View, error)
}

func (s *Service) newReaders(ctx context.Context) readers {
	return readers{
		service: s,
		groups:  sync.OnceValues(func() ([]groups.View, error) { return s.Groups.Groups.Views(ctx) }),
		queues:  sync.OnceValues(func() ([]queues.View, error) { return s.Queues.Views(ctx) }),
	}
}

// slowest returns the lowest position in each partition among the readers of a topic and its views, or nil if there are none.
func (r readers) slowest(ctx context.Context, t *metadata.Topic) (slowest []int64, _ error) {
	groups, groupErr := r.groupOffsets(t)
	queues, queueErr := r.queueOffsets(t)
	for _, offsets := range slices.Concat(groups, queues, r.service.StepOffsets(ctx, t)) {
		for number, other := range slowest {
			offsets[number] = min(offsets[number], other)
		}
		slowest = offsets
	}
	return slowest, cmp.Or(groupErr, queueErr)
}

// shows reports whether a name is that of a topic or of one of its views.
func (r readers) shows(name string, t *metadata.Topic) bool {
	v := r.service.Topics.Meta.Image().View(name)
	return name == t.Name || v != nil && v.Topic == t.Name
}

// groupOffsets assumes that a group has read nothing of a partition in which it has not committed.
func (r readers) groupOffsets(t *metadata.Topic) (all [][]int64, _ error) {
	groups, err := r.groups()
	for _, g := range groups {
		for name := range g.Topics {
			if !r.shows(name, t) {
				continue
			}
			offsets := make([]int64, t.Partitions)
			for _, o := range g.Offsets {
				if o.Topic == name && o.Number < t.Partitions {
					offsets[o.Number] = max(o.Offset, o.Detail.Gap.End)
				}
			}
			all = append(all, offsets)
		}
	}
	return all, err
}

// queueOffsets counts a record as unread until it is settled, because a redelivery reads it again.
func (r readers) queueOffsets(t *metadata.Topic) (all [][]int64, _ error) {
	queues, err := r.queues()
	for _, q := range queues {
		if q.Detached == "" && r.shows(q.Topic, t) {
			offsets := make([]int64, t.Partitions)
			copy(offsets, q.Settled)
			all = append(all, offsets)
		}
	}
	return all, err
}
