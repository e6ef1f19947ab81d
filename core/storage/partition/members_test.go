package partition

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// TestPartitionMoves to another broker and back, where the files were removed but not the vote; a replica that could not
// leave in order begins anew in the same way.
func TestPartitionMoves(t *testing.T) {
	rs := newReplicas(t, nil)
	rs.network, rs.timing = replicatest.New("a"), replicatest.Timing
	r := rs.prepare("a")
	a := rs.start(r)
	if err := a.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	w := &numbered{t: t}
	w.write(a, 5)
	b := rs.join("b")
	rs.move("b")
	w.write(b, 5)
	for _, end := range []func() error{
		a.Leave,
		func() error {
			if err := rs.all["a"].Close(); err != nil {
				return err
			}
			return Forget(r.fs, "data/0", r.stable)
		},
	} {
		if err := end(); err != nil {
			t.Fatal(err)
		}
		if files, err := r.fs.ReadDir("data/0"); err == nil {
			t.Errorf("%d files are left", len(files))
		}
		r.join = true
		a = rs.start(r)
		if !AwaitsLog(a) {
			t.Error("an empty replica counts as caught up")
		}
		rs.move("b", "a")
		w.write(b, 5)
		rs.expectEqual(b, a)
		if AwaitsLog(a) || AwaitsLog(b) {
			t.Error("a complete replica counts as catching up")
		}
		if len(a.Members()) != 2 || a.Leader() != "b" {
			t.Errorf("led by %q, members %v", a.Leader(), a.Members())
		}
		rs.move("b")
	}
}

// move has whoever leads move the partition to these brokers.
func (rs *replicas) move(target ...raft.ServerID) {
	rs.t.Helper()
	replicatest.Await(rs.t, "the partition has moved", func() bool {
		for _, p := range rs.all {
			if p.Leads() && p.SetMembers(rs.t.Context(), target) == nil {
				return true
			}
		}
		return false
	})
}
