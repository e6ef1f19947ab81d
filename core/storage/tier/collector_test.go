package tier

import (
	"context"
	"path"
	"testing"
	"testing/synctest"
	"time"
)

// leader is the part of a Replica that a collector uses.
type leader struct {
	Replica
	*history
}

func (l leader) State() State { return State{Manifest: l.Manifest, Leads: true} }

func (l leader) Confirm(context.Context) (State, error) { return l.State(), nil }

// A store can complete an upload long after it was given up and repeated, by this leader or an earlier one.
func TestLateUploadIsCollected(t *testing.T) {
	for _, tt := range []struct {
		late      time.Duration
		newLeader bool
	}{{0, false}, {2 * time.Minute, false}, {20 * time.Minute, false}, {0, true}, {20 * time.Minute, true}} {
		synctest.Test(t, func(t *testing.T) {
			h, ctx, cluster := newHistory(t, 1<<20), t.Context(), Cluster{Name: "c", Delay: time.Minute}
			c, objects := collector{remote: h.Remote, replica: leader{history: h}}, h.Remote.store.Objects
			runFor := func(d time.Duration) {
				for end := time.Now().Add(d); time.Now().Before(end); <-time.After(cluster.Delay / 2) {
					check(t, c.run(ctx, cluster))
				}
			}
			check(t, c.examine(ctx, cluster))
			h.add(1)
			runFor(2 * sweepEvery)
			abandoned := h.newID(1)
			c.unsettle(cluster, h.Manifest.Sequence)
			h.add(1)
			if tt.newLeader {
				c = collector{remote: c.remote, replica: c.replica}
				check(t, c.examine(ctx, cluster))
			}
			runFor(tt.late)
			check(t, objects.Put(ctx, path.Join(h.Remote.dir("c"), abandoned.name()), nil))
			runFor(sweepGrowth*tt.late + 3*cluster.Delay)
			if left, err := objects.List(ctx, "c", 0); err != nil || len(left) != 2 {
				t.Errorf("%+v: the store has %v, %v", tt, left, err)
			}
			h.expectFrom(0)
		})
	}
}
