package reassign

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/placement"
)

// balanceEvery is how often a Balancer looks at the metadata: moves take much longer.
const balanceEvery = time.Second

// Balancer decides where replicas are to be, on the broker that leads the metadata: off brokers that are drained or lost, to as
// many replicas as each topic is to have, and onto brokers that are new. Moves that only make things more even are begun
// by people: see placement.Rebalance.
type Balancer struct {
	// Leads reports whether this broker leads the metadata.
	Leads func() bool
	Image func() *metadata.Image
	// Unreachable are the brokers that cannot be reached, sorted.
	Unreachable func() []string
	// Conditions, if set, replaces Unreachable, and also names impaired and lost brokers.
	Conditions func() placement.Conditions
	Propose    Propose
	Logger     *slog.Logger

	makeDue sync.Once
	due     chan struct{} // see notifications

	// For this everything is proposed:
	seen       uint64 // version of the image
	conditions placement.Conditions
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
		if (image.Version() != b.seen || !now.Equal(b.conditions)) && b.Leads() {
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
	moves := now.Repair(image)
	if len(moves) == 0 && hasEmptyBroker(image, slices.Concat(now.Unreachable, now.Impaired)) {
		moves = now.Rebalance(image)
	}
	for _, m := range moves {
		if _, err := b.Propose(ctx, m); err != nil {
			if ctx.Err() == nil {
				b.Logger.Warn("the replicas of a partition cannot be moved yet; retrying", "topic", m.Topic, "partition", m.Partition, "error", err)
			}
			return
		}
	}
	if len(moves) > 0 {
		b.Logger.Info("replica reassignment started", "partitions", len(moves))
	}
	b.seen, b.conditions = image.Version(), now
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
