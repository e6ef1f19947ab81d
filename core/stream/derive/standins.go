package derive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// standIns sends the results of a rebuild's copy to its stand-ins. The task sees each under the name and with the limits of the
// real topic, so its results and its state are those that it would have as the derivation.
type standIns struct {
	Topics
	step    step.Partition
	options *Options
}

// redirected returns the options for the writer of a task.
func redirected(p step.Partition, o *Options, plain commit.Options) commit.Options {
	if p.Meta.IsCopy() {
		s := standIns{Topics: o.Topics, step: p, options: o}
		plain.Topics, plain.Write = s, s.write
	}
	return plain
}

// Topic implements Topics.
func (s standIns) Topic(name string) (transform.Topic, error) {
	t, err := s.Topics.Topic(name)
	internal := s.step.Meta.StandInFor(name)
	if err != nil || internal == "" {
		return t, err
	}
	standIn := s.step.Image().Topic(internal)
	if standIn == nil {
		return transform.Topic{}, errcode.New(errcode.UnknownTopicOrPartition, "the rebuild has ended")
	}
	t.ID, t.Partitions = standIn.ID, standIn.Partitions
	return t, nil
}

// All implements Topics.
func (s standIns) All(yield func(transform.Topic) bool) {
	for t := range s.Topics.All {
		if at := slices.IndexFunc(s.step.Meta.StandIns, func(in metadata.StandIn) bool { return in.Name == t.Name }); at >= 0 {
			t.Name = s.step.Meta.StandIns[at].Topic
		} else if s.step.Meta.StandInFor(t.Name) != "" {
			continue
		}
		if !yield(t) {
			return
		}
	}
}

// Destination implements Topics.
func (s standIns) Destination(t transform.Topic, number int32) (Destination, error) {
	if internal := s.step.Meta.StandInFor(t.Name); internal != "" {
		t.Name = internal
	}
	return s.Topics.Destination(t, number)
}

// write is Options.Write. It pauses the copy at a route that has no stand-in, because readers must see nothing of a copy.
func (s standIns) write(ctx context.Context, outputs []transform.Output, by partition.Append, done func(transform.Output, error)) error {
	d, renamed, names := s.step.Meta, slices.Clone(outputs), map[metadata.TopicID]string{}
	for i, o := range outputs {
		names[o.Topic.ID] = o.Topic.Name
		if internal := d.StandInFor(o.Topic.Name); internal != "" {
			renamed[i].Topic.Name = internal
		} else if own := d.Declared().Shuffle; own == nil || o.Topic.Name != own.Topic() {
			reason := fmt.Sprintf("paused: a stage routes to topic %q, which its definition does not name; "+
				"list all routes of that stage in its routes", o.Topic.Name)
			halt := metadata.HaltDerivation{Name: d.Name, Version: d.Version, Resumed: d.Resumed, Reason: reason}
			return errors.Join(errors.New(reason), s.options.Halt(ctx, halt))
		}
	}
	return s.options.Write(ctx, renamed, by, func(o transform.Output, err error) {
		o.Topic.Name = names[o.Topic.ID]
		done(o, err)
	})
}

// RebuildOrigins returns the origins of the position and the fence with which a rebuild writes to the outputs of a step.
func RebuildOrigins(id uint64) (position, fence string) {
	return step.RebuildOrigin(id), step.RebuildFence(id)
}
