package replica

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
)

// exhaustedRate is a catch-up rate that lets no byte pass until the test ends. A follower on the in-memory transport
// cannot stop while it reads a snapshot.
type exhaustedRate struct {
	t       *testing.T
	waiting atomic.Int32
}

func (r *exhaustedRate) wait(ctx context.Context, _ int) error {
	r.waiting.Add(1)
	defer r.waiting.Add(-1)
	select {
	case <-ctx.Done():
	case <-r.t.Context().Done():
	}
	return ctx.Err()
}

// neverLate is a timing under which no delay makes a replica count as failed, which would lift the limit.
var neverLate = group.Timing{Heartbeat: time.Hour, Election: time.Hour, Lease: time.Hour, Commit: 10 * time.Millisecond}

// startLimited starts a and b of a group of three, with some records. a leads.
func startLimited(t *testing.T, timing group.Timing, limit func(context.Context, int) error) (ms *members, a, b *member) {
	t.Helper()
	ms = &members{t: t, network: replicatest.New("a", "b", "c"), segment: segmentBytes, timing: timing}
	for _, id := range []raft.ServerID{"a", "b"} {
		m := ms.prepare(id)
		m.founders, m.catchUp = ms.network.Founders(id), limit
		ms.add(m)
	}
	ms.elect(ms.all[0])
	ms.begin()
	ms.write(20)
	return ms, ms.all[0], ms.all[1]
}

func TestEmptyReplicaIsLimited(t *testing.T) {
	t.Parallel()
	rate := exhaustedRate{t: t}
	ms, _, _ := startLimited(t, neverLate, rate.wait)
	c := ms.join("c")
	wait(t, "the copy waits for the rate", func() bool { return rate.waiting.Load() > 0 })
	ms.write(5)
	if copied := c.machine.text(); copied != "" {
		t.Errorf("the replica has copied %q", copied)
	}
}

func TestEmptyReplicaIsNotLimitedOnceACommitNeedsIt(t *testing.T) {
	t.Parallel()
	rate := exhaustedRate{t: t}
	ms, a, b := startLimited(t, replicatest.Patient, rate.wait)
	c := ms.join("c")
	wait(t, "the copy has begun", func() bool { return rate.waiting.Load() > 0 || c.machine.text() != "" })
	ms.stop(b)
	ms.write(1)
	ms.expectEqual(a, c)
}

func TestEmptyReplicaGetsCompactedRecordsAtTheRate(t *testing.T) {
	t.Parallel()
	rate := exhaustedRate{t: t}
	ms, _, _ := startLimited(t, neverLate, rate.wait)
	ms.compact()
	ms.join("c")
	wait(t, "the copy waits for the rate", func() bool { return rate.waiting.Load() > 0 })
}

// The next leader never sees the replica empty, and has restarted since the replica rejoined.
func TestReplicaStaysLimitedUnderTheNextLeader(t *testing.T) {
	t.Parallel()
	rate := exhaustedRate{t: t}
	ms, a, b := startLimited(t, neverLate, rate.wait)
	ms.expectEqual(a, b)
	if _, err := StandingOf(b.r, "c"); err != nil {
		t.Fatal(err)
	}
	ms.stop(a)
	ms.stop(b)
	ms.found("c") // it has only the first entry
	ms.startAgain(a)
	ms.startAgain(b)
	ms.elect(b)
	wait(t, "the copy waits for the rate", func() bool { return rate.waiting.Load() > 0 })
}

func TestLaggingReplicaIsNotLimited(t *testing.T) {
	t.Parallel()
	rate := exhaustedRate{t: t}
	ms, a, _ := startLimited(t, neverLate, rate.wait)
	ms.expectEqual(a, ms.found("c"))
}
