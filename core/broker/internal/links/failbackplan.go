package links

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// Lineage answers linkquery.Question.Promotion.
func Lineage(t *catalog.TopicState) (_ *linkquery.Promotion, follows string) {
	p := t.Meta.Promotion
	if t.Meta.Link != nil {
		return nil, t.Meta.Link.Source
	}
	if p == nil {
		return nil, ""
	}
	return &linkquery.Promotion{Source: p.Source, At: p.At, Partitions: p.Partitions, Generation: p.Generation, Forks: forksOf(t)}, ""
}

// forksOf describes the partitions of a promoted topic that this broker leads.
func forksOf(t *catalog.TopicState) map[int32]linkquery.Fork {
	forks := map[int32]linkquery.Fork{}
	for number, p := range t.Replicas {
		copier, notLed := partition.NewCopier(p)
		if fork, err := link.ForkOf(copier); notLed == nil && err == nil {
			forks[number] = fork
		}
	}
	return forks
}

func (l local) CheckFailback(ctx context.Context, t *metadata.Topic, s *link.Successor) error {
	_, err := l.planFailback(ctx, t, s)
	return err
}

func (l local) BeginFailback(ctx context.Context, t *metadata.Topic, s *link.Successor) error {
	if err := l.CheckFailback(ctx, t, s); err != nil {
		return err
	}
	_, err := l.Topics.Changes.Serve(l.in.AsCreator(ctx), metadata.BeginFailback{Topic: t.ID, Link: s.Link}, "")
	if now := l.Image().Topic(t.Name); now != nil && now.Link != nil && now.Link.ID == s.Link.ID { // another survey may have come first
		return nil
	}
	return err
}

// planFailback compares a topic with its successor. It returns the state that follows FailbackComparing, which is final if
// the topic is read-only and has no open transactions.
func (l local) planFailback(ctx context.Context, t *metadata.Topic, s *link.Successor) (plan metadata.Failback, _ error) {
	config, err := metadata.ParseExtendedConfig(t.Config)
	if err := cmp.Or(err, l.allowFailback(t)); err != nil {
		return plan, err
	}
	starts, startErr := l.offsets(ctx, t, fetch.OffsetEarliest)
	ends, endErr := l.offsets(ctx, t, fetch.OffsetConfirmedLogEnd)
	if err := cmp.Or(startErr, endErr); err != nil {
		return plan, err
	}
	plan = metadata.Failback{Generation: s.Generation, PromotedAt: s.At}
	for number := range t.Partitions {
		fork := s.Forks[number]
		valid, err := l.Validator.Validate(ctx, position.Position{Topic: t.Name, Partition: number, Offset: fork.End, LeaderEpoch: max(fork.Epoch, 0)})
		if err != nil {
			return plan, err
		}
		if lacking := min(fork.Begin, valid.Offset); starts[number] < lacking && !s.Link.KeepsRecords {
			return plan, errcode.New(errcode.InvalidRequest, "the source never copied all records of %s/%d before offset %d, and the "+
				"failback would delete them; purge them, or use a link with keep_records", t.Name, number, lacking)
		}
		plan.Common = append(plan.Common, valid.Offset)
	}
	missesTombstones := s.MayHaveExpiredTombstones(config)
	if slices.Equal(plan.Common, ends) && !missesTombstones {
		return plan, l.checkUsers(ctx, t, false)
	}
	if config.Tiering.Enabled && config.Tiering.CopyDisabled {
		return plan, errcode.New(errcode.InvalidRequest, "topic %s must be rebuilt, which would move its remote records to the local "+
			"disks; set remote.log.copy.disable=false", t.Name)
	}
	// The save step checks each replica that it reads. This check refuses a link before the topic becomes read-only.
	cleanEnds := starts
	if s.Link.KeepsRecords {
		if cleanEnds, err = l.offsets(ctx, t, fetch.OffsetCleanEnd); err != nil {
			return plan, err
		}
	}
	plan.Step, plan.Starts = metadata.FailbackSaving, starts
	for number, common := range plan.Common {
		// A stranded record may have superseded a common one, even if the clean end is before it: compaction rewrites the
		// oldest segment first.
		compacted := s.MayHaveCompacted(config) || cleanEnds[number] > starts[number]
		superseded := compacted && common < ends[number]
		if !superseded && !missesTombstones {
			continue
		}
		if s.Link.KeepsRecords {
			return plan, refuseKeptRecords(t)
		}
		plan.Starts[number] = max(starts[number], common)
	}
	return plan, cmp.Or(l.checkUsers(ctx, t, true), l.allowTopic(savedName(t)))
}

func refuseKeptRecords(t *metadata.Topic) error {
	return errcode.New(errcode.InvalidRequest, "topic %s is compacted and must be copied again, so it cannot keep records that the "+
		"source has deleted; use a link without keep_records (link promote --force cancels a failback that has begun)", t.Name)
}

func (s *Service) offsets(ctx context.Context, t *metadata.Topic, at fetch.OffsetAt) ([]int64, error) {
	return s.Validator.Reader.Offsets(ctx, t, fetch.OffsetSpec{At: at})
}

func savedName(t *metadata.Topic) string { return fmt.Sprintf("%.200s.stranded-%d", t.Name, t.ID) }

func (l local) allowFailback(t *metadata.Topic) error {
	err := l.allowTopic(t.Name)
	for _, op := range []auth.Operation{auth.Read, auth.Alter, auth.Delete} {
		err = cmp.Or(err, l.in.Allow(op, auth.Topic.Named(t.Name)))
	}
	if l.Image().Pipeline(t.Name) != nil { // copied records bypass it
		err = cmp.Or(err, l.in.Allow(auth.Alter, auth.Pipeline.Named(t.Name)))
	}
	return err
}

// checkUsers extends metadata.Connectors.CheckFailback to routes and queues. It names them only to a creator who may
// describe the cluster's configuration.
func (l local) checkUsers(ctx context.Context, t *metadata.Topic, replaces bool) error {
	queues, err := l.Queues.Queues(ctx)
	if err != nil {
		return err
	}
	inUse := func(user string) error {
		return errcode.New(errcode.TopicInUse, "topic %s cannot fail back while %s uses it; delete that, or exclude the topic", t.Name, user)
	}
	err = metadata.Connectors{Image: l.Image()}.CheckFailback(t.Name, replaces)
	for _, e := range flows.Of(l.Image()).Writers(t.Name) {
		if e.From.Kind == flow.Derivation && !e.Possible {
			err = cmp.Or(err, inUse(e.From.String()))
		}
	}
	for _, q := range queues {
		if q.DeadLetterTopic == t.Name || replaces && q.Topic == t.Name {
			err = cmp.Or(err, inUse("queue "+q.Name))
		}
	}
	if err != nil && l.in.Allow(auth.DescribeConfigs, auth.TheCluster) != nil {
		return inUse("another resource of its flow")
	}
	return err
}
