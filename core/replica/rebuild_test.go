package replica

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/replica/replicatest"
)

// exhaustedRate is a catch-up rate that never lets a byte pass.
type exhaustedRate struct{ waiting atomic.Int32 }

func (r *exhaustedRate) wait(ctx context.Context, _ int) error {
	r.waiting.Add(1)
	defer r.waiting.Add(-1)
	<-ctx.Done()
	return ctx.Err()
}

// startLimited starts a and b of a group of three, with some records. a leads.
func startLimited(t *testing.T, limit func(context.Context, int) error) (ms *members, a, b *member) {
	t.Helper()
	ms = &members{t: t, network: replicatest.New("a", "b", "c"), segment: segmentBytes, timing: replicatest.Patient}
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

func TestEmptyReplicaIsLimitedUntilACommitNeedsIt(t *testing.T) {
	t.Parallel()
	var rate exhaustedRate
	ms, a, b := startLimited(t, rate.wait)
	c := ms.join("c")
	wait(t, "the copy waits for the rate", func() bool { return rate.waiting.Load() > 0 })
	ms.write(5)
	ms.stop(b)
	ms.write(1)
	ms.expectEqual(a, c)
}

func TestEmptyReplicaGetsCompactedRecordsAtTheRate(t *testing.T) {
	t.Parallel()
	var rate exhaustedRate
	ms, _, _ := startLimited(t, rate.wait)
	ms.compact()
	ms.join("c")
	wait(t, "the copy waits for the rate", func() bool { return rate.waiting.Load() > 0 })
}

// The next leader never sees the replica empty, and has restarted since the replica rejoined.
func TestReplicaStaysLimitedUnderTheNextLeader(t *testing.T) {
	t.Parallel()
	var rate exhaustedRate
	ms, a, b := startLimited(t, rate.wait)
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
	var rate exhaustedRate
	ms, a, _ := startLimited(t, rate.wait)
	ms.expectEqual(a, ms.found("c"))
}
