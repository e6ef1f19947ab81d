// Package rebuild replaces a derivation by the copy that metadata.BeginRebuild has started.
//
//  1. The copy catches up, while the old version runs.
//  2. The old version stops. The copy passes its positions, so that no row returns to an older value, and is then held.
//  3. The outputs get the difference between their rows and those of the stand-ins.
//  4. One metadata command makes the copy the derivation, which continues at its saved positions.
//
// Events cannot be replaced, so an output of events gets nothing of the copy, and continues where the old version has stopped. The
// copy then follows the old version instead of passing it, and in step 2 both stop at the same offsets and stream time.
// The rebuilds of the output's readers then begin with the events of its stand-in; see metadata.Backfill.
//
// The leader of the metadata does this. The phase is in the metadata, and the difference follows from the topics alone, so any
// broker can continue after a crash.
package rebuild

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// leaderCheck is how soon a broker notices a change of its leadership, which changes no image.
const leaderCheck = 500 * time.Millisecond

// Driver advances the rebuilds of a cluster.
type Driver struct {
	ID      raft.ServerID
	Meta    *controller.Controller
	Changes *reconcile.Proposer
	// Drains describes the source partitions of a step, wherever their leaders are.
	Drains func(ctx context.Context, step uint64) map[int32]derive.Drain
	// Begin starts the rebuild of a derivation with its stages, as a user does.
	Begin  func(ctx context.Context, name string) error
	Log    lookup.Log
	Topics produce.Inbound
	Store  *statestore.Store
	Loader *transform.Loader
	Unpack *record.Budget
	Logger *slog.Logger
}

// Run returns after ctx has ended.
func (d *Driver) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	type key struct {
		copy    uint64
		resumed int64
		begins  bool
	}
	stops := map[key]context.CancelFunc{}
	for ctx.Err() == nil {
		image, wanted := d.Meta.Image(), map[key]context.CancelFunc{}
		for _, each := range d.due(image) {
			k := key{each.ID, each.Resumed, each.NeedsSingleTail()}
			if wanted[k] = stops[k]; wanted[k] == nil {
				own, stop := context.WithCancel(ctx)
				wanted[k] = stop
				if k.begins {
					running.Go(func() { d.begin(own, each.Name) })
				} else {
					running.Go(func() { (&run{Driver: d, name: each.Name, id: each.ID}).retry(own) })
				}
			}
			delete(stops, k)
		}
		for _, stop := range stops {
			stop()
		}
		stops = wanted
		wait, cancel := context.WithTimeout(ctx, leaderCheck)
		_, _ = d.Meta.WaitVersion(wait, image.Version()) // it fails only when the wait ends
		cancel()
	}
}

// begin starts the rebuild that a derivation has paused itself for. A refusal can end, for example when a reader is rebuilt.
func (d *Driver) begin(ctx context.Context, name string) {
	for delays := backoff.New(firstRetry, time.Minute); ; {
		err := d.Begin(ctx, name)
		if err == nil || ctx.Err() != nil {
			return
		}
		d.Logger.Warn("cannot start the rebuild that a derivation needs; retrying", "derivation", name, "error", err)
		delays.Wait(ctx.Done())
	}
}

// due returns the copies whose rebuilds this broker is to advance, and the derivations or copies that need a new rebuild.
func (d *Driver) due(image *metadata.Image) (copies []*metadata.Derivation) {
	if d.Meta.Leader() != d.ID {
		return nil
	}
	for _, each := range image.Derivations() {
		if r := each.Rebuild; each.Latest().NeedsSingleTail() || r != nil && (r.Copy.Halted == "" || r.Phase == metadata.RebuildWriting) {
			copies = append(copies, each.Latest())
		}
	}
	return copies
}
