package replica

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
)

func TestCompactedRecordsCountAgainstTheReplicaMoveRate(t *testing.T) {
	var charged atomic.Int64
	ms := &members{t: t, network: replicatest.New("a"), segment: segmentBytes, timing: replicatest.Patient}
	a := ms.prepare("a")
	a.catchUp = func(_ context.Context, bytes int) error {
		charged.Add(int64(bytes))
		return nil
	}
	ms.add(a)
	ms.write(200)
	ms.compact()
	b := ms.join("b")
	ms.setMembers([]raft.ServerID{"a"}, "b")
	ms.expectEqual(a, b)
	if got, want := charged.Load(), int64(len(a.records(0))); got < want {
		t.Errorf("%d bytes were rate-limited, %d were copied", got, want)
	}
}

// Every refused append moves the leader back one entry, until it reaches the start of its log and tries a snapshot.
func TestUnderestimatedReplicaCatchesUp(t *testing.T) {
	ms := startMembers(t, "a", "b")
	var refusals atomic.Int64
	c := ms.prepare("c")
	c.join = true
	c.store = func(l *log.Log, entries []*raft.Log) error {
		if refusals.Add(-1) >= 0 {
			return errNoSpace
		}
		return l.StoreLogs(entries)
	}
	ms.add(c)
	leader := ms.leader()
	for base := uint64(0); base == 0; base, _, _ = leader.log.Base() {
		ms.write(1)
		if err := leader.r.Snapshot(); err != nil {
			t.Fatal(err)
		}
		oldest, _, _ := leader.snapshots.Oldest()
		if _, err := leader.log.Retain(log.Retention{MaxBytes: 1}, oldest); err != nil {
			t.Fatal(err)
		}
	}
	ms.setMembers([]raft.ServerID{"a", "b", "c"}, "d") // from now on, c refuses the leader's snapshot
	ms.expectEqual(leader, c)
	refusals.Store(8)
	ms.write(1)
	ms.expectEqual(leader, c)
}
