package reassign

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// lopsided is a cluster of two brokers, the first of which has all partitions.
type lopsided struct {
	t      *testing.T
	image  *metadata.Image
	before func(metadata.MoveReplicas) error // called before each move is applied
}

func newLopsided(t *testing.T, topics int) (*lopsided, *Balancer) {
	c := &lopsided{t: t, image: metadata.NewImage(), before: func(metadata.MoveReplicas) error { return nil }}
	for _, id := range []string{"1", "2"} {
		c.must(metadata.RegisterBroker{ID: id, Incarnation: id, Peer: id + ":1", HTTP: "a:2", Knows: metadata.KnownVersion})
	}
	for n := range topics {
		c.must(metadata.CreateTopic{Name: fmt.Sprint("t", n), Partitions: 4, Replication: 1, Replicas: slices.Repeat([][]string{{"1"}}, 4)})
	}
	return c, &Balancer{
		Leads: func() bool { return true }, Image: func() *metadata.Image { return c.image },
		Unreachable: func() []string { return nil }, Logger: slog.New(slog.DiscardHandler),
		Propose: func(_ context.Context, command metadata.Command) (metadata.Result, error) {
			if err := c.before(command.(metadata.MoveReplicas)); err != nil {
				return metadata.Result{}, err
			}
			return metadata.Result{}, c.apply(command)
		},
	}
}

func (c *lopsided) apply(command metadata.Command) error {
	next, _, err := metadata.Apply(c.image, metadata.Entry{At: time.Now(), Command: command})
	if err == nil {
		c.image = next
	}
	return err
}

func (c *lopsided) must(command metadata.Command) {
	c.t.Helper()
	if err := c.apply(command); err != nil {
		c.t.Fatal(err)
	}
}

// wantMoving checks how many partitions of each topic go to the second broker.
func (c *lopsided) wantMoving(want int) {
	c.t.Helper()
	for _, t := range c.image.Topics() {
		got := 0
		for p := range t.Partitions {
			if c.image.Assignment(t, p).Has("2") {
				got++
			}
		}
		if got != want {
			c.t.Errorf("%d partitions of %s move, want %d", got, t.Name, want)
		}
	}
}

func runBriefly(t *testing.T, b *Balancer) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*balanceEvery)
	defer cancel()
	b.Run(ctx)
}

// TestRebalanceSurvivesDeletedTopics deletes a topic just before its move, once or in every plan.
func TestRebalanceSurvivesDeletedTopics(t *testing.T) {
	for _, deletions := range []int{1, maxPlans + 1} {
		c, b := newLopsided(t, deletions+2)
		c.before = func(m metadata.MoveReplicas) error {
			if t := c.image.TopicByID(m.Topic); t != nil && t.Name != "t0" && len(c.image.Topics()) > 2 {
				c.must(metadata.DeleteTopic{Name: t.Name})
			}
			return nil
		}
		if started, err := b.Rebalance(t.Context()); err != nil || len(started) != 4 {
			t.Errorf("after %d deletions: %v, %v", deletions, started, err)
		}
		c.wantMoving(2)
	}
}

// TestAutomaticRebalanceIsResumed: after its first move, the new broker is no longer empty.
func TestAutomaticRebalanceIsResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, b := newLopsided(t, 3)
		proposals := 0
		c.before = func(metadata.MoveReplicas) error {
			if proposals++; proposals == 2 {
				return errcode.New(errcode.RequestTimedOut, "not now")
			}
			return nil
		}
		runBriefly(t, b)
		c.wantMoving(2)
	})
}

func TestRebalanceWaitsForMaintenance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, b := newLopsided(t, 1)
		c.must(metadata.SetMaintenance{ID: "1", Enabled: true})
		if _, err := b.Rebalance(t.Context()); !errcode.Is(err, errcode.BrokerInUse) {
			t.Errorf("got %v", err)
		}
		runBriefly(t, b)
		c.wantMoving(0)
		c.must(metadata.SetMaintenance{ID: "1"})
		runBriefly(t, b)
		c.wantMoving(2)
	})
}
