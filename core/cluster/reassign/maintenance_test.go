package reassign

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestPreferredLeaderInMaintenanceGetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, inMaintenance := &moved{members: []raft.ServerID{"1", "2"}}, raft.ServerID("2")
		m := New(Options{
			Self: "1", Logger: slog.New(slog.DiscardHandler), Reachable: func(raft.ServerID) bool { return true },
			InMaintenance: func(id raft.ServerID) bool { return id == inMaintenance },
			Led: func(yield func(Partition) bool) {
				yield(Partition{Assignment: metadata.Assignment{Replicas: []string{"2", "1"}}, Replica: r})
			},
		})
		for _, want := range []raft.ServerID{"", "2"} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*settled)
			m.Run(ctx)
			cancel()
			if r.leads() != want {
				t.Errorf("the leadership went to %q, want %q", r.leads(), want)
			}
			inMaintenance = ""
		}
	})
}

func TestOutageInMaintenanceMovesNoData(t *testing.T) {
	c, _ := newLopsided(t, 0)
	o, down := Outages{Delay: time.Minute}, []string{"1"}
	c.must(metadata.SetMaintenance{ID: "1", Enabled: true})
	if lost := o.Observe(c.image, down, time.Hour); lost != nil {
		t.Errorf("in maintenance mode, %v are lost", lost)
	}
	c.must(metadata.SetMaintenance{ID: "1"})
	if lost := o.Observe(c.image, down, time.Second); lost != nil {
		t.Errorf("right after maintenance mode, %v are lost", lost)
	}
	if lost := o.Observe(c.image, down, time.Minute); !slices.Equal(lost, down) {
		t.Errorf("after the delay, %v are lost", lost)
	}
}
