package partition

import (
	"errors"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// segmentFiles counts the files of a partition's log.
func segmentFiles(t *testing.T, r *rig) (n int) {
	t.Helper()
	names, err := r.fs.ReadDir(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if path.Ext(name.Name()) == ".seg" {
			n++
		}
	}
	return n
}

// TestQuietPartitionExpires: what is too old goes although nothing comes after it and the broker is started again every
// day, and its file too. The log goes on at the next offset.
func TestQuietPartitionExpires(t *testing.T) {
	r, c := newRig(t, vfs.NewMem()), &clocks{wall: time.Now()}
	r.uptime, r.config.RetentionAge = c.uptime, 7*day
	p := r.open()
	appendValues(t, p, nil, "a", "b", "secret")
	for passed := time.Duration(0); passed < 8*day; passed += time.Hour {
		if start := p.Bounds().LogStart; start != 0 && passed <= 7*day {
			t.Fatalf("after %v the log begins at %d", passed, start)
		}
		if passed%day == 12*time.Hour {
			r.close(p)
			p = r.open()
		}
		c.pass(time.Hour)
		if err := p.Maintain(c.wall); err != nil {
			t.Fatal(err)
		}
	}
	if b := p.Bounds(); b != (Bounds{LogStart: 3, HighWatermark: 3}) {
		t.Fatalf("after 8 days: %+v", b)
	}
	if n := segmentFiles(t, r); n != 1 {
		t.Errorf("%d segment files of a log without records", n)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	if done := appendValues(t, p, nil, "new"); done.BaseOffset != 3 {
		t.Errorf("the next record is at offset %d", done.BaseOffset)
	}
	if got := strings.Join(values(t, p, 3), " "); got != "new" {
		t.Errorf("the log holds %q", got)
	}
}

// Elections add entries that change no state. They must not keep a quiet partition from releasing its segments, on the
// leader or on a follower that has run no maintenance meanwhile.
func TestElectionsDoNotHoldSegments(t *testing.T) {
	for name, compact := range map[string]bool{"purge": false, "compaction": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				rs := startReplicas(t, replicatest.Patient, func(c *Config) {
					c.Compact, c.DirtyRatio, c.CompactAfter, c.SegmentAge = compact, 0, 0, time.Second
				})
				maintain := func(p *Partition) {
					err := errors.Join(p.Maintain(time.Now()), p.Erase())
					_, failure := p.Compact(Compaction{TableBytes: 1 << 20, Work: func(int) error { return nil }})
					if err := errors.Join(err, failure); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
				}
				a := rs.lead("a")
				maintainAll := func() {
					for _, p := range rs.all {
						rs.caughtUp(p, a)
						maintain(p)
					}
				}
				for _, value := range []string{strings.Repeat("x", 32<<10), "newer"} {
					batch := recordtest.Build(t, record.BuilderOptions{}, recordtest.Pairs("key="+value)...)
					if _, err := a.Append(t.Context(), Append{Data: batch}); err != nil {
						t.Fatal(err)
					}
					maintainAll()
				}
				if !compact {
					if _, err := a.DeleteRecords(t.Context(), 2); err != nil {
						t.Fatal(err)
					}
				}
				maintainAll()
				b := rs.lead("b")
				for _, id := range []raft.ServerID{"b", "a", "c"} {
					p := rs.all[id]
					rs.caughtUp(p, b)
					for range 2 * purgedRounds {
						<-time.After(time.Second) // simulated
						maintain(p)
					}
					if size := p.SizeBytes(); size > 32<<10 {
						t.Errorf("replica %s still has %d bytes", id, size)
					}
				}
			})
		})
	}
}
