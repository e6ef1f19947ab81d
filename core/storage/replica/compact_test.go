package replica

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/log"
)

// compact compacts a member's log up to its oldest snapshot. The tests' records have no keys: all of them stay.
func (m *member) compact() error {
	oldest, _, _ := m.snapshots.Oldest()
	_, err := m.log.Compact(log.Compaction{
		SafeIndex: oldest, Now: time.Now(), TableBytes: 1 << 10, Work: func(int) error { return nil }, Replace: m.r.Trim,
	})
	return err
}

// compact has the leader write, and compact all that its oldest snapshot includes.
func (ms *members) compact() *member {
	ms.t.Helper()
	leader := ms.leader()
	for {
		ms.write(23)
		if err := leader.r.Snapshot(); err != nil {
			ms.t.Fatal(err)
		}
		if err := leader.compact(); err != nil {
			ms.t.Fatal(err)
		}
		oldest, _, _ := leader.snapshots.Oldest()
		if base, _, _ := leader.log.Base(); base > 0 && base < oldest {
			return leader
		}
	}
}

// TestEmptyReplicaGetsCompactedRecords: a new replica gets the records that are not part of the leader's Raft log any more, can
// lead, and passes them on.
func TestEmptyReplicaGetsCompactedRecords(t *testing.T) {
	ms := startMembers(t, "a", "b")
	ms.write(60)
	leader := ms.compact()
	if leader.log.StartOffset() != 0 {
		t.Fatal("compaction has moved the log's start")
	}
	c := ms.prepare("c")
	c.join = true
	ms.add(c)
	ms.expectEqual(leader, c)
	ms.write(10)
	ms.stop(c)
	ms.startAgain(c)
	ms.expectEqual(leader, c)
	ms.elect(c)
	b := ms.follower()
	ms.stop(b)
	b.rig = ms.prepare(b.id).rig
	b.join = true
	ms.compact()
	ms.add(b)
	ms.expectEqual(c, b)
}

// TestLaggingReplicaGetsCompactedRecords: a replica that was away while the leader compacted what it lacks has everything
// afterwards, whatever it has compacted itself.
func TestLaggingReplicaGetsCompactedRecords(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(40)
	c := ms.follower()
	ms.expectEqual(ms.leader(), c)
	for range 2 {
		ms.write(1)
		ms.expectEqual(ms.leader(), c)
		if err := c.r.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.compact(); err != nil {
		t.Fatal(err)
	}
	if base, _, _ := c.log.Base(); base == 0 {
		t.Fatal("it has not compacted anything")
	}
	ms.network.Cut(c.id)
	ms.write(60)
	leader := ms.compact()
	ms.network.Heal(c.id)
	ms.expectEqual(leader, c)
	ms.write(10)
	ms.expectEqual(leader, c)
	for range 2 { // it has the base by now, and keeps its log
		if err := ms.sendBase(leader, c); err != nil {
			t.Fatal(err)
		}
		ms.write(3)
		ms.expectEqual(leader, c)
	}
}
