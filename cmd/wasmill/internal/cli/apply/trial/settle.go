package trial

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata/flow"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// settle waits until the flow has processed a step, and notes the records that its stages did not pass on.
func (r *run) settle(ctx context.Context, c cause) error {
	derivations, err := r.drain(ctx)
	if err != nil {
		return err
	}
	for _, d := range derivations {
		node := flow.Derivation.Named(d.Name)
		if err := r.noteLosses(ctx, c, node, counts{d.Stages, d.Stats, d.Account}); err != nil {
			return err
		}
		r.stateful = r.stateful || slices.ContainsFunc(d.Stages, func(s api.Stage) bool { return s.ID != "" })
		delete(r.timers, node)
		for _, p := range d.Progress {
			if _, known := r.timers[node]; !known && p.WaitingFor != "" {
				r.timers[node] = pendingTimers(&d, p)
			}
		}
	}
	for _, topic := range r.layout.pipelines {
		p, err := r.Broker.Pipeline(ctx, topic)
		if err == nil {
			err = r.noteLosses(ctx, c, flow.Pipeline.Named(topic), counts{p.Stages, p.Stats, p.Account})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// followWatermarks does what a broker does between two records, so that the same records are late.
func (r *run) followWatermarks(ctx context.Context, at manifest.Position) error {
	if !r.stateful {
		return nil
	}
	if err := (client.StreamTime{Client: r.Broker.Client}).FollowWatermarks(ctx); err != nil {
		return err
	}
	return r.settle(ctx, cause{at: at, subject: "an output of a timer"})
}

func pendingTimers(d *api.Derivation, p api.DerivationProgress) string {
	text := fmt.Sprintf("derivation %s has an open window or a pending timer in partition %d", d.Name, p.Partition)
	if p.StreamTimeMS > 0 {
		text += " at stream time " + time.UnixMilli(p.StreamTimeMS).UTC().Format(time.RFC3339)
	}
	if d.IdleTimeoutMS == api.IdleTimeoutOff {
		return text + "; its idle timeout is off, so it waits for " + p.WaitingFor
	}
	return text + `; to let time pass, add a step such as "- advance: 10m" to the input`
}

// drain waits until the derivations that are not paused have no lag, and returns all derivations.
func (r *run) drain(ctx context.Context) ([]api.Derivation, error) {
	deadline := time.Now().Add(max(r.Broker.Env.Timeout, time.Minute))
	// A derivation can write to the source of one that was checked before it. Two equal rounds rule that out.
	for previous, pause := int64(-1), 200*time.Microsecond; ; {
		derivations, err := r.Broker.Derivations(ctx)
		if err != nil {
			return nil, err
		}
		total, waiting := int64(0), ""
		for _, d := range derivations {
			if d.PauseReason != "" {
				r.failures.Add(r.entry.At(""), "derivation %s has paused itself: %s", d.Name, d.PauseReason)
				return nil, errFailed
			}
			behind, reason := len(d.Progress) == 0, ""
			for _, p := range d.Progress {
				total, behind, reason = total+p.NextOffset, behind || p.Lag > 0 || p.Error != "", cmp.Or(reason, p.Error)
			}
			if behind && !d.Paused && (waiting == "" || reason != "") {
				waiting = strings.TrimSuffix(fmt.Sprintf("derivation %s did not finish: %s", d.Name, reason), ": ")
			}
		}
		switch {
		case waiting == "" && total == previous:
			return derivations, nil
		case time.Now().After(deadline):
			r.failures.Add(r.entry.At(""), "%s", cmp.Or(waiting, "the derivations did not finish"))
			return nil, errFailed
		case waiting == "":
			previous = total
			continue
		}
		select {
		case <-time.After(pause):
			pause = min(2*pause, 10*time.Millisecond)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
