package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const firstPoll, lastPoll = 2 * time.Millisecond, 100 * time.Millisecond

// remainder says how far a step is from its goal. It has reached the goal with 0.
type remainder func(step flow.Node, r report) (left int64, problem string)

// drain waits until derivations and sinks have processed the records that their sources have now.
func (w *switchover) drain(ctx context.Context, steps []flow.Node) error {
	if err := w.reachEnds(ctx, steps); err != nil {
		return err
	}
	return w.reachEnds(ctx, w.set.before.tailsOf(steps))
}

func (w *switchover) reachEnds(ctx context.Context, steps []flow.Node) error {
	defer clear(w.goals)
	steps = w.set.before.withInputs(steps...)
	for _, n := range steps {
		var err error
		if w.skips(n) {
			continue
		}
		if w.goals[n], err = w.awaitEnds(ctx, w.set.before.topicOf(n)); err != nil && !w.allowed(n) {
			return w.blocked(ctx, n, "has a source whose end is unknown", errcode.From(err).Detail)
		} else if err != nil {
			delete(w.goals, n)
		}
	}
	return w.reachGoals(ctx, steps)
}

// awaitEnds is ends, but outlasts an election.
func (w *switchover) awaitEnds(ctx context.Context, t *metadata.Topic) ([]int64, error) {
	for began, polls := time.Now(), backoff.New(firstPoll, lastPoll); ; {
		ends, err := w.ends(ctx, t)
		if err == nil || !errcode.From(err).Retriable() || time.Since(began) > w.Stall || !polls.Wait(ctx.Done()) {
			return ends, err
		}
	}
}

func (w *switchover) reachGoals(ctx context.Context, steps []flow.Node) error {
	return w.await(ctx, steps, "has not processed the records of the old flow", func(n flow.Node, r report) (left int64, problem string) {
		for number, end := range w.goals[n] {
			if p := r.Partitions[int32(number)]; p.Saved < end {
				left, problem = left+end-p.Saved, cmp.Or(problem, p.Err)
			}
		}
		return left, problem
	})
}

// awaitStopped waits until held derivations and sinks have finished the records that they had begun.
func (w *switchover) awaitStopped(ctx context.Context, steps []flow.Node) error {
	steps = slices.DeleteFunc(w.set.before.withInputs(steps...), func(n flow.Node) bool {
		return !isReader(stepOf(n)) || !w.set.changes[stepOf(n)].existed && !w.set.mustBeEmpty(stepOf(n))
	})
	return w.await(ctx, steps, "has not finished the records that it has begun", func(n flow.Node, r report) (left int64, problem string) {
		if r.Delivers {
			return 1, ""
		} else if n.Kind == flow.Sink {
			return 0, ""
		}
		for number := range w.set.before.topicOf(n).Partitions {
			if p := r.Partitions[number]; !p.Stopped {
				left, problem = left+1, cmp.Or(problem, p.Err)
			}
		}
		return left, problem
	})
}

// await polls steps until all have reached their goal. It fails if one makes no progress, or is paused.
func (w *switchover) await(ctx context.Context, steps []flow.Node, failure string, remains remainder) error {
	type progress struct {
		left int64
		at   time.Time
	}
	best := map[flow.Node]progress{}
	steps = slices.DeleteFunc(slices.Clone(steps), w.skips)
	for polls := backoff.New(firstPoll, lastPoll); len(steps) > 0; polls.Wait(ctx.Done()) {
		if _, err := w.deployments().Find(w.ID); err != nil {
			return err
		}
		var behind []flow.Node
		for i, r := range w.reports(ctx, steps, w.goals) {
			n := steps[i]
			left, problem := remains(n, r)
			if left == 0 {
				continue
			}
			if last, seen := best[n]; !seen || left < last.left {
				best[n] = progress{left, time.Now()}
			}
			stalled := time.Since(best[n].at)
			paused, reason := version{Image: w.Meta.Image()}.paused(stepOf(n))
			var err error
			switch {
			case paused && stalled > pausedWait:
				err = w.blocked(ctx, n, "is paused and "+failure, reason)
			case stalled > w.Stall:
				err = w.blocked(ctx, n, fmt.Sprintf("%s, and has made no progress for %v", failure, w.Stall), problem)
			case ctx.Err() != nil:
				err = w.blocked(ctx, n, failure+" in the time for which producers may wait", problem)
			default:
				behind = append(behind, n)
			}
			if err != nil && !w.allowed(n) {
				return err
			}
			w.abandoned[n] = err != nil
		}
		if steps = behind; len(steps) == 0 {
			break
		}
	}
	return nil
}

// pausedWait lets the task of a paused step load its position, for example after a hold has restarted it.
const pausedWait = 2 * time.Second

func (w *switchover) allowed(n flow.Node) bool { return slices.Contains(w.AllowMixed, n.Name) }

// skips reports whether the switch does not wait for a step. One that may be allowed only because of stored records or
// state is still drained if that is possible.
func (w *switchover) skips(n flow.Node) bool {
	if !w.allowed(n) {
		return false
	}
	stored := slices.ContainsFunc(w.set.exposures, func(e exposure) bool { return e.reader == stepOf(n) }) ||
		slices.ContainsFunc(w.set.kept, func(k keptState) bool { return k.derivation == stepOf(n) || k.cause == stepOf(n) })
	return w.abandoned[n] || !stored
}

// blocked returns the refusal of a switch because of one step. cause can quote a record.
func (w *switchover) blocked(ctx context.Context, n flow.Node, problem, cause string) error {
	n = stepOf(n)
	if !w.Caller.Describes(ctx, n) {
		return errcode.New(errcode.DeploymentBlocked,
			"a step that the caller may not describe %s; nothing was switched; ask its owner, or deploy the changes separately", problem)
	}
	if cause != "" && w.Caller.SeesAll(ctx) {
		problem += " (" + cause + ")"
	}
	if router, assumed := w.set.assumedRouter(n); assumed && n.Kind != flow.Topic && w.Caller.Describes(ctx, router) {
		problem += routesRemedy(router)
	}
	return errcode.New(errcode.DeploymentBlocked, "%s %s; nothing was switched", n, problem).With("step", n.Name)
}
