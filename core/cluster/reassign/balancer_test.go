package reassign

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// TestBalancerWaitsForBrokers: an empty broker gets replicas when it can be reached, and not before.
func TestBalancerWaitsForBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		image := metadata.NewImage()
		apply := func(c metadata.Command) (metadata.Result, error) {
			next, result, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: c})
			if err == nil {
				image = next
			}
			return result, err
		}
		for _, c := range []metadata.Command{
			metadata.RegisterBroker{ID: "1", Incarnation: "i", Peer: "a:1", HTTP: "a:2", Knows: metadata.KnownVersion},
			metadata.CreateTopic{Name: "t", Partitions: 2, Replication: 1, Replicas: [][]string{{"1"}, {"1"}}},
			metadata.RegisterBroker{ID: "2", Incarnation: "i", Peer: "a:1", HTTP: "a:2", Knows: metadata.KnownVersion},
		} {
			if _, err := apply(c); err != nil {
				t.Fatal(err)
			}
		}
		unreachable, moves := []string{"2"}, 0
		b := Balancer{
			Leads: func() bool { return true }, Image: func() *metadata.Image { return image },
			Unreachable: func() []string { return unreachable }, Logger: slog.New(slog.DiscardHandler),
			Propose: func(_ context.Context, c metadata.Command) (metadata.Result, error) {
				moves++
				return apply(c)
			},
		}
		run := func() {
			ctx, cancel := context.WithTimeout(t.Context(), 3*balanceEvery)
			defer cancel()
			b.Run(ctx)
		}
		if run(); moves != 0 {
			t.Errorf("%d partitions move to a broker that cannot be reached", moves)
		}
		unreachable = nil
		if run(); moves != 1 {
			t.Errorf("%d partitions move to the broker that is back, want 1", moves)
		}
	})
}

func TestBalancerExaminesChangedConditionsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		examined := 0
		b := Balancer{
			Leads: func() bool { return false }, Image: metadata.NewImage,
			Unreachable: func() []string { examined++; return nil },
		}
		go b.Run(t.Context())
		b.Notify()
		if synctest.Wait(); examined != 1 {
			t.Errorf("the conditions were examined %d times", examined)
		}
	})
}
