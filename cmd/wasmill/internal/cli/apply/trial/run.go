package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/plan"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/core/metadata/flow"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// run is one execution of a test.
type run struct {
	*Trial
	*Test
	layout   *layout
	now      time.Time // the timestamp of records that have none
	stateful bool      // a derivation has state
	failures manifest.Problems

	counts map[flow.Node]counts // as of the last step
	losses []loss
	timers map[flow.Node]string // what the pending timers of each derivation wait for
}

// firstTimestamp is where run.now begins. Like the time of arrival on a broker, it is later than the times in the records.
var firstTimestamp = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// errFailed ends a run whose failures make the remaining steps pointless.
var errFailed = errors.New("the test failed")

// Run runs a test after Validate has found no problems, and returns its failures.
//
// The whole flow processes each record before the next is produced. The results therefore do not depend on the speed of
// the partitions, and every change in the counters of a stage belongs to one record.
func (t *Trial) Run(ctx context.Context, test *Test) (manifest.Problems, error) {
	r := &run{Trial: t, Test: test, now: firstTimestamp, counts: map[flow.Node]counts{}, timers: map[flow.Node]string{}}
	err := r.build(ctx)
	if err == nil {
		err = r.feed(ctx)
	}
	for i := 0; err == nil && i < len(test.Expect); i++ {
		err = r.compare(ctx, i)
	}
	if errors.Is(err, errFailed) {
		err = nil
	}
	return r.failures, err
}

// build stores the set-up with empty topics.
func (r *run) build(ctx context.Context) error {
	if err := r.reset(ctx); err != nil {
		return err
	}
	nodes, err := r.nodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if r.stored[n.Ref] {
			continue
		}
		if err := r.store(ctx, n); err != nil {
			return fmt.Errorf("%s: %w", n.Ref, err)
		}
	}
	r.layout, err = readLayout(ctx, r.Broker.Client)
	return err
}

// feed runs the steps of the input. It ends like a step that advances time by zero.
func (r *run) feed(ctx context.Context) error {
	var pending []int
	for i, in := range slices.Concat(r.Input, []Input{{Advance: "0s"}}) {
		if in.Advance == "" {
			pending = append(pending, i)
			continue
		}
		if err := r.produceAll(ctx, pending); err != nil {
			return err
		}
		if err := (client.StreamTime{Client: r.Broker.Client}).Advance(ctx, in.advance); err != nil {
			return err
		}
		at := r.entry.At(fmt.Sprintf("input/%d", min(i, len(r.Input)-1)))
		if err := r.settle(ctx, cause{at: at, subject: "an output of a timer"}); err != nil {
			return err
		}
		pending, r.now = nil, r.now.Add(in.advance)
	}
	return nil
}

// produceAll produces the inputs with the given indexes, so that tables are complete before a stage reads them.
func (r *run) produceAll(ctx context.Context, inputs []int) error {
	for len(inputs) > 0 {
		next := max(0, slices.IndexFunc(inputs, func(i int) bool {
			return !slices.ContainsFunc(inputs, func(other int) bool { return r.layout.fillsTableFor(r.Input[other].Topic, r.Input[i].Topic) })
		}))
		if err := r.produce(ctx, inputs[next]); err != nil {
			return err
		}
		inputs = slices.Delete(inputs, next, next+1)
	}
	return nil
}

// nodes returns what the test names, and everything that is declared and could move its records.
func (r *run) nodes(ctx context.Context) ([]*plan.Node, error) {
	var roots []resource.Ref
	for _, n := range r.Plan.Nodes() {
		if slices.Contains([]string{resource.KindTopic, resource.KindPipeline, resource.KindDerivation}, n.Kind) {
			roots = append(roots, n.Ref)
		}
	}
	for _, need := range r.needs() {
		ref, _, err := r.Plan.Resolve(ctx, need)
		if err != nil {
			return nil, err
		}
		if roots = append(roots, ref); ref.Kind == resource.KindTopic {
			roots = append(roots, resource.Ref{Kind: resource.KindPipeline, Name: ref.Name})
		}
	}
	return r.Plan.Closure(ctx, roots, true)
}

// reset deletes all stages, and the topics that were written to. Modules stay, so they are compiled only once.
func (t *Trial) reset(ctx context.Context) error {
	remove := func(kind string, del func(name string) error) error {
		for ref, stored := range t.stored {
			if stored && ref.Kind == kind {
				if err := del(ref.Name); err != nil {
					return err
				}
				delete(t.stored, ref)
			}
		}
		return nil
	}
	c := t.Broker
	err := errors.Join(
		remove(resource.KindDerivation, func(name string) error { return c.DeleteDerivation(ctx, name) }),
		remove(resource.KindQueue, func(name string) error { return c.DeleteQueue(ctx, name) }),
		remove(resource.KindView, func(name string) error { return c.DeleteView(ctx, name) }),
		remove(resource.KindPipeline, func(name string) error { return c.DeletePipeline(ctx, name) }),
	)
	if err != nil {
		return err
	}
	topics, err := c.Topics(ctx)
	for _, topic := range topics {
		if (topic.Records > 0 || t.produced[topic.Name]) && err == nil {
			delete(t.stored, resource.Ref{Kind: resource.KindTopic, Name: topic.Name})
			err = c.DeleteTopic(ctx, topic.Name)
		}
	}
	t.produced = map[string]bool{}
	return err
}

// requiredSubjects returns the subjects that a topic requires; none for a view.
func (r *run) requiredSubjects(ctx context.Context, name string) (key, value string) {
	found, _ := r.Plan.Find(ctx, resource.Ref{Kind: resource.KindTopic, Name: name}) // nodes has resolved it
	if t, ok := found.(*resource.Topic); ok {
		return t.Subject(resource.KeySubject), t.Subject(resource.ValueSubject)
	}
	return "", ""
}
