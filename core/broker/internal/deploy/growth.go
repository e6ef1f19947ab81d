package deploy

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// A topic is held while it gets more partitions. Its end offsets then separate the records that the brokers have placed
// by the old partition count from those placed by the new one. See metadata.Growth.

// growthStall is how long a writer may take to stop before Grow gives up.
const growthStall = 10 * time.Second

// Grow adds partitions in a deployment of its own. build checks and returns the command. It is called again while the topic is held.
func (s *Service) Grow(ctx context.Context, principal string, caller Caller, build func(context.Context) (metadata.Command, error)) error {
	draft := &Draft{Image: s.Meta.Image()}
	if err := draft.AddLate(ctx, build); err != nil { // a refused command must not hold anything
		return err
	}
	err := s.switchAlone(ctx, principal, Request{Draft: draft, Stall: growthStall, Caller: caller})
	if errcode.Is(err, errcode.VersionConflict) || errcode.Is(err, errcode.DeploymentBlocked) {
		return errcode.New(errcode.Overloaded, "cannot add partitions now: %s", errcode.From(err).Detail)
	}
	return err
}

// addGrowths marks the topics that get more partitions.
func (s *changeset) addGrowths(topics []string) {
	for _, name := range topics {
		if old, now := s.before.Topic(name), s.after.Topic(name); old != nil && now != nil && now.Partitions > old.Partitions {
			c := s.changes[flow.Topic.Named(name)]
			c.grown = true
			s.changes[flow.Topic.Named(name)] = c
		}
	}
}

// addBoundaries completes the commands that add partitions with the ends of their topics, which are held.
func (w *switchover) addBoundaries(ctx context.Context) {
	for n, e := range w.Draft.entries {
		if c, alters := e.command.(metadata.AlterTopic); alters && w.set.changes[flow.Topic.Named(c.Name)].grown {
			c.Ends = w.knownEnds(ctx, w.set.before.Topic(c.Name))
			w.Draft.entries[n].command = c
		}
	}
}

// WithBoundaries returns a topic that has no unknown boundary, for a link to copy. It fails while such a partition has no leader.
func (s *Service) WithBoundaries(ctx context.Context, t *metadata.Topic) (*metadata.Topic, error) {
	unknown := func(g metadata.Growth) bool { return slices.Contains(g.Ends, metadata.UnknownEnd) }
	if !slices.ContainsFunc(t.Growth, unknown) {
		return t, nil
	}
	for number, end := range s.knownEnds(ctx, t) { // a partition that has got a record since has noted its end itself
		if end == metadata.UnknownEnd || !t.AwaitsEnd(int32(number)) {
			continue
		}
		if _, err := s.Meta.Propose(ctx, metadata.NoteEnd{Topic: t.ID, Partition: int32(number), Partitions: t.Partitions, End: end}); err != nil {
			return nil, err
		}
	}
	if now := s.Meta.Image().TopicByID(t.ID); now != nil && !slices.ContainsFunc(now.Growth, unknown) {
		return now, nil
	}
	return nil, errcode.New(errcode.NotLeaderOrFollower, "a partition of topic %s has had no leader since partitions were added; retry", t.Name)
}

// withoutGrowths omits the topics whose only change is more partitions. A boundary may lie within a transaction.
func (s *changeset) withoutGrowths(steps []flow.Node) []flow.Node {
	return slices.DeleteFunc(slices.Clone(steps), func(n flow.Node) bool { return s.changes[n] == change{grown: true} })
}

// stopWriters holds what writes to the growing topics among steps. A write that the hold of such a topic interrupted would
// be finished by the old partition count, after the boundary. limited ends the wait.
func (w *switchover) stopWriters(ctx, limited context.Context, steps []flow.Node) error {
	var topics, readers []flow.Node
	for _, n := range steps {
		if w.set.changes[n].grown {
			topics = append(topics, n)
		}
	}
	before, grown := w.set.before, len(topics)
	writes := func(e flow.Edge) bool {
		return e.Writes() && (e.From.Kind != flow.Sink || e.Kind == flow.Reply)
	}
	for _, n := range before.graph.Upstream(writes, topics...) {
		if isReader(n) {
			readers = append(readers, n)
		} else if n.Kind == flow.Pipeline && !slices.Contains(topics, stepOf(n)) {
			topics = append(topics, stepOf(n))
		}
	}
	readers = append(readers, before.tailsOf(readers)...)
	if err := w.hold(ctx, readers); err != nil {
		return err
	}
	readers = before.withInputs(readers...)
	err := w.await(limited, readers, "has not finished the records that it has begun", func(n flow.Node, r report) (left int64, problem string) {
		if r.Delivers {
			return 1, ""
		}
		for number := range before.topicOf(n).Partitions {
			if p := r.Partitions[number]; n.Kind != flow.Sink && !p.Stopped {
				left, problem = left+1, cmp.Or(problem, p.Err)
			}
		}
		return left, problem
	})
	if err != nil || len(topics) == grown {
		return err
	}
	return w.hold(ctx, topics) // together, because they may route to each other
}
