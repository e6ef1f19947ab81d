package reassign

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/metadata"
)

// balanceEvery is how often a Balancer looks at the metadata: moves take much longer.
const balanceEvery = time.Second

// Balancer decides where replicas are to be, on the broker that leads the metadata: off brokers that are drained or lost, to as
// many replicas as each topic is to have, and onto brokers that are new. Moves that only make things more even are begun
// by people: see Rebalance.
type Balancer struct {
	// Leads reports whether this broker leads the metadata.
	Leads func() bool
	Image func() *metadata.Image
	// Unreachable are the brokers that cannot be reached, sorted.
	Unreachable func() []string
	// Conditions, if set, replaces Unreachable, and also names impaired and lost brokers.
	Conditions func() placement.Conditions
	// Usage, if set, measures the partitions and disks for a rebalance.
	Usage func(context.Context) placement.Usage
	// Refresh, if set, returns when Image is the newest.
	Refresh func(context.Context) error
	Propose Propose
	Logger  *slog.Logger

	makeDue sync.Once
	due     chan struct{} // see notifications

	// For this everything is proposed:
	seen       uint64 // version of the image
	conditions placement.Conditions

	// unfinished means that a rebalance has failed. Its first moves may have ended the emptiness that started it.
	unfinished bool
}

// Notify reports new conditions, which Run then examines without a delay. It does not block.
func (b *Balancer) Notify() {
	select {
	case b.notifications() <- struct{}{}:
	default: // one is pending
	}
}

func (b *Balancer) notifications() chan struct{} {
	b.makeDue.Do(func() { b.due = make(chan struct{}, 1) })
	return b.due
}

// Run works until ctx ends.
func (b *Balancer) Run(ctx context.Context) {
	tick := time.NewTicker(balanceEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-b.notifications():
		case <-ctx.Done():
			return
		}
		image, now := b.Image(), b.now()
		if !b.Leads() {
			b.unfinished = false
		} else if image.Version() != b.seen || !now.Equal(b.conditions) {
			b.balance(ctx, image, now)
		}
	}
}

func (b *Balancer) now() placement.Conditions {
	if b.Conditions != nil {
		return b.Conditions()
	}
	return placement.Conditions{Unreachable: b.Unreachable()}
}

// balance proposes the moves that an image needs. After a refusal they are found anew, from a newer image.
func (b *Balancer) balance(ctx context.Context, image *metadata.Image, now placement.Conditions) {
	started, err := b.start(ctx, image, now.Repair(image), true)
	if err == nil && len(started) == 0 && b.needsRebalance(image, now) {
		started, err = b.Rebalance(ctx)
		b.unfinished = err != nil
	}
	if len(started) > 0 {
		b.Logger.Info("replica reassignment started", "partitions", len(started))
	}
	if err == nil {
		b.seen, b.conditions = image.Version(), now
	} else if ctx.Err() == nil {
		b.Logger.Warn("the replicas of a partition cannot be moved yet; retrying", "error", err)
	}
}

// needsRebalance reports whether a rebalance is to start by itself. It waits for the end of maintenance mode.
func (b *Balancer) needsRebalance(image *metadata.Image, now placement.Conditions) bool {
	if metadata.InMaintenance(image.Brokers()) != "" {
		return false
	}
	// The plan without sizes spares the measurement in a cluster with fewer replicas than brokers.
	return b.unfinished || hasEmptyBroker(image, slices.Concat(now.Unreachable, now.Impaired)) && len(now.Rebalance(image)) > 0
}

// hasEmptyBroker reports whether a broker takes replicas and is to have none, as one that has just joined.
func hasEmptyBroker(image *metadata.Image, unreachable []string) bool {
	empty := map[string]bool{}
	for _, b := range image.Brokers() {
		if !b.Draining && !slices.Contains(unreachable, b.ID) {
			empty[b.ID] = true
		}
	}
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			for _, id := range image.Assignment(t, p).Wanted() {
				delete(empty, id)
			}
		}
		if len(empty) == 0 {
			return false
		}
	}
	return len(empty) > 0
}
