// Package rebuild replaces a derivation by the copy that metadata.BeginRebuild has started.
//
//  1. The copy catches up, while the old version runs.
//  2. The old version stops. The copy passes its positions, so that no row returns to an older value, and is then held.
//  3. The outputs get the difference between their rows and those of the stand-ins.
//  4. One metadata command makes the copy the derivation, which continues at its saved positions.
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
	Log    lookup.Log
	Topics produce.Inbound
	Store  *statestore.Store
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
	}
	stops := map[key]context.CancelFunc{}
	for ctx.Err() == nil {
		image, wanted := d.Meta.Image(), map[key]context.CancelFunc{}
		for _, each := range d.due(image) {
			k := key{each.ID, each.Resumed}
			if wanted[k] = stops[k]; wanted[k] == nil {
				own, stop := context.WithCancel(ctx)
				wanted[k] = stop
				running.Go(func() { (&run{Driver: d, name: each.Name, id: each.ID}).retry(own) })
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

// due returns the copies whose rebuilds this broker is to advance.
func (d *Driver) due(image *metadata.Image) (copies []*metadata.Derivation) {
	if d.Meta.Leader() != d.ID {
		return nil
	}
	for _, each := range image.Derivations() {
		if r := each.Rebuild; r != nil && (r.Copy.Halted == "" || r.Phase == metadata.RebuildWriting) {
			copies = append(copies, r.Copy)
		}
	}
	return copies
}
