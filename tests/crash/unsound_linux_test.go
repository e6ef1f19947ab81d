package crash

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// withoutQuorum has a leader take for committed what it alone has stored.
var withoutQuorum = harness.Change{
	Module: "github.com/hashicorp/raft", File: "commitment.go",
	Old: "matched[(len(matched)-1)/2]", New: "matched[len(matched)-1]",
}

// cutOffLeader writes through a leader that is cut off from the others, and then through its successor. It returns what is
// wrong with the history.
func cutOffLeader(t *testing.T, binary string) (faults []string) {
	f := newFleet(t, 1, 3, binary)
	log, number := NewOperations(), 0
	write := func(broker int) bool {
		number++
		c := f.brokers[broker].ClientWith(t, client.Options{Retries: -1, Timeout: time.Second}) // it knows no leader yet
		return log.append(t.Context(), t, c, 0, fmt.Sprint(number)) == nil
	}
	leader := -1
	f.until("the topic takes records", func() bool {
		topic, err := f.impatient().Topic(f.deadline(), shared)
		if err == nil {
			leader = slices.Index(f.ids[:3], topic.State[0].Leader)
		}
		return leader >= 0 && write(leader)
	})
	f.network.Isolate(raft.ServerID(f.ids[leader]), peertest.Fault{Broken: true})
	for range 3 {
		write(leader)
	}
	next := (leader + 1) % 3
	f.until("another broker leads", func() bool { return write(next) })
	end, err := f.seen(f.deadline(), f.brokers[next].Client(t))
	if err != nil {
		t.Fatal(err)
	}
	faults, _ = log.LogFaults(end)
	f.network.Heal()
	return faults
}

// TestAcknowledgementBeforeQuorum shows that the checker finds out a broker that acknowledges what no quorum has.
func TestAcknowledgementBeforeQuorum(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	if faults := cutOffLeader(t, ""); len(faults) > 0 {
		t.Errorf("a sound broker: %q", faults)
	}
	// On a slow machine, the leader can step down before a write reaches it. That history has no fault to find.
	broken := harness.Variant(t, withoutQuorum)
	for range 5 {
		if len(cutOffLeader(t, broken)) > 0 {
			return
		}
	}
	t.Error("nothing is found wrong without a quorum: the checker proves nothing")
}
