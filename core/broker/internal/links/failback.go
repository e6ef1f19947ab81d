package links

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/kafkagroups"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// A replicated log cannot be truncated. A topic that has gone beyond the offsets that it shares with its successor is
// therefore copied into a second local topic, replaced by an empty one, and refilled with the common records. The second
// topic keeps the rest. The metadata has the current step, and each step can be repeated.

// failbackEvery is the pause between attempts at the steps of failbacks.
const failbackEvery = 500 * time.Millisecond

// failbacks completes the failbacks that the surveys of a link begin.
type failbacks struct {
	local
	link *link.Link
}

func (f failbacks) run(ctx context.Context) {
	ctx = f.in.AsCreator(ctx)
	every(ctx, failbackEvery, func() {
		var failure error
		for _, t := range (metadata.Connectors{Image: f.Image()}).LinkedTopics(f.link.ID) {
			if !t.Link.FailingBack() || t.Link.Stopped != "" || !f.Surveys() {
				continue
			}
			if err := f.advance(ctx, t); err != nil && failure == nil {
				failure = fmt.Errorf("topic %s: %s", t.Name, errcode.From(err).Detail)
			}
		}
		f.in.SetError("failback", failure)
	})
}

func (f failbacks) advance(ctx context.Context, t *metadata.Topic) error {
	if err := cmp.Or(f.in.Check(ctx), f.allowFailback(t)); err != nil {
		return err
	}
	step := f.compare
	switch t.Link.Failback.Step {
	case metadata.FailbackSaving:
		step = f.save
	case metadata.FailbackRefilling:
		step = f.refill
	default:
	}
	next, err := step(ctx, t)
	if err != nil {
		return err
	}
	_, err = f.Topics.Changes.Serve(ctx, metadata.AdvanceFailback{Topic: t.ID, Link: t.Link.ID, From: t.Link.Failback.Step, To: next}, t.Name)
	return err
}

func (f failbacks) compare(ctx context.Context, t *metadata.Topic) (plan metadata.Failback, _ error) {
	if err := f.Topics.Changes.Enforce(ctx, []reconcile.Subject{{Place: abi.PlaceWrite, Name: t.Name}}); err != nil {
		return plan, err
	}
	if _, err := f.finalEnds(ctx, t); err != nil {
		return plan, err
	}
	successor, err := f.link.Successor(ctx, t)
	if err != nil {
		return plan, err
	}
	if plan, err = f.planFailback(ctx, t, successor); err != nil {
		return plan, err
	}
	if plan.Step == "" { // the groups have continued at the source
		return plan, kafkagroups.Yield(ctx, f.Groups, t.Name)
	}
	purpose := fmt.Sprintf("%s (failback of link %d)", t.Name, t.Link.ID)
	saved, err := f.createSaved(ctx, t, metadata.CreateTopic{Name: savedName(t), Partitions: t.Partitions, Config: tieringOf(t), Restoring: purpose})
	if err == nil {
		plan.SavedIn = saved.ID
	}
	return plan, err
}

// finalEnds returns the ends of a read-only topic, unless a transaction has yet to add its marker.
func (f failbacks) finalEnds(ctx context.Context, t *metadata.Topic) ([]int64, error) {
	stable, stableErr := f.offsets(ctx, t, fetch.OffsetConfirmedEnd)
	ends, err := f.offsets(ctx, t, fetch.OffsetConfirmedLogEnd)
	if err = cmp.Or(stableErr, err); err == nil && !slices.Equal(stable, ends) {
		err = errcode.New(errcode.ConcurrentTransactions, "a transaction is open; end it, or wait for its timeout")
	}
	return ends, err
}

func (f failbacks) save(ctx context.Context, t *metadata.Topic) (metadata.Failback, error) {
	plan := *t.Link.Failback
	saved := f.Image().TopicByID(plan.SavedIn)
	if saved == nil {
		plan.Step = metadata.FailbackComparing
		return plan, nil
	}
	ends, err := f.finalEnds(ctx, t)
	if err == nil && saved.Restoring != "" {
		w := &filler{Service: f.Service, topic: saved}
		w.check = func(ctx context.Context, p *fetch.FetchedPartition) error {
			if common := plan.Common[w.number]; w.end < common && common < ends[w.number] {
				return f.checkUncompacted(ctx, p)
			}
			return nil
		}
		err = w.copyTopic(ctx, t.ID, plan.Starts, ends)
		if errors.Is(err, errCompacted) {
			return withoutReuse(t, w.number)
		}
	}
	if err != nil {
		return plan, err
	}
	savedEnds, err := f.offsets(ctx, saved, fetch.OffsetConfirmedEnd)
	if err != nil {
		return plan, err
	}
	for number, end := range ends {
		if plan.Starts[number] < end && savedEnds[number] != end {
			return plan, errcode.New(errcode.VersionConflict, "its copy %s is incomplete or was changed; delete the copy", saved.Name)
		}
	}
	plan.Step = metadata.FailbackRefilling
	return plan, f.checkUsers(ctx, t, true)
}

var errCompacted = errors.New("the replica has been compacted")

// checkUncompacted returns errCompacted if the replica that answered a fetch may have removed superseded records. Replicas
// compact independently, and stay compacted when the cleanup policy changes, so only that replica can tell.
func (f failbacks) checkUncompacted(ctx context.Context, p *fetch.FetchedPartition) error {
	clean, err := f.Validator.Resolve(ctx, p.Topic, p.Partition, fetch.OffsetSpec{At: fetch.OffsetCleanEnd})
	switch {
	case err != nil:
		return err
	case p.Provisional || clean.LogEpoch != fetch.EpochOf(p):
		return errcode.New(errcode.NotLeaderOrFollower, "the leader of %s/%d changed during the copy", p.Topic, p.Partition)
	case clean.Offset > p.LogStartOffset:
		return errCompacted
	}
	return nil
}

// withoutReuse returns the state of a topic's failback in which a partition is copied whole from the source.
func withoutReuse(t *metadata.Topic, number int32) (metadata.Failback, error) {
	plan := *t.Link.Failback
	if t.Link.KeepsRecords {
		return plan, refuseKeptRecords(t)
	}
	plan.Starts = slices.Clone(plan.Starts)
	plan.Starts[number] = plan.Common[number]
	return plan, nil
}

// refill may restore less than was planned, if a user has deleted the saved records. The link then copies the rest.
func (f failbacks) refill(ctx context.Context, t *metadata.Topic) (metadata.Failback, error) {
	plan := *t.Link.Failback
	if t.Restoring != "" {
		w := &filler{Service: f.Service, topic: t}
		if err := w.copyTopic(ctx, plan.SavedIn, plan.Starts, plan.Common); err != nil {
			return plan, err
		}
	}
	for number, common := range plan.Common {
		if saved := f.Image().TopicByID(plan.SavedIn); saved != nil && plan.Starts[number] < common {
			if _, err := f.Topics.DeleteRecords(ctx, saved.Name, int32(number), common); err != nil {
				return plan, err
			}
		}
	}
	plan.Step, plan.Starts = "", nil
	return plan, nil
}
