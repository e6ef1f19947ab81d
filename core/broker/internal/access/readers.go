package access

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// Readers authorizes the ways to read records. Reading a view needs no permission on its topic.
type Readers struct{ *Guard }

// Partitions authorizes a fetch, including its ad hoc stages.
func (r Readers) Partitions(ctx context.Context, partitions []fetch.FetchPartition) error {
	if r.Off() {
		return nil
	}
	if len(partitions) == 0 {
		return r.Authenticated(ctx)
	}
	for n, p := range partitions {
		if n == 0 || p.Topic != partitions[n-1].Topic {
			if err := r.AllowSource(ctx, auth.Read, p.Topic); err != nil {
				return err
			}
		}
		if err := Transforms(r).Stages(ctx, p.Stages); err != nil {
			return err
		}
	}
	return nil
}

// Group requires read on a consumer group and on topics or views.
func (r Readers) Group(ctx context.Context, group string, sources ...string) error {
	err := r.Allow(ctx, auth.Read, auth.Group.Named(group))
	for n := 0; err == nil && n < len(sources); n++ {
		err = r.AllowSource(ctx, auth.Read, sources[n])
	}
	return err
}

// Position is Group for the topics and views of a member's position.
func (r Readers) Position(ctx context.Context, group string, at *api.GroupPosition) error {
	err := r.Group(ctx, group)
	for n := 0; err == nil && n < len(at.Offsets); n++ {
		if topic := at.Offsets[n].Topic; n == 0 || topic != at.Offsets[n-1].Topic {
			err = r.AllowSource(ctx, auth.Read, topic)
		}
	}
	return err
}

// Queue authorizes the definition of a work queue. Its workers need only read on the queue.
func (r Readers) Queue(ctx context.Context, name string, spec api.QueueSpec) error {
	if err := r.Allow(ctx, auth.Alter, auth.Queue.Named(name)); err != nil {
		return err
	}
	if r.enforces() { // the queue outlives this check, so the name must not turn out to be a topic later
		if err := r.Refresh(ctx); err != nil {
			return err
		}
	}
	if err := r.AllowSource(ctx, auth.Read, spec.Topic); err != nil || spec.DeadLetterTopic == "" {
		return err
	}
	return Transforms(r).DeadLetterTopic(ctx, spec.DeadLetterTopic)
}
