package groups

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// TestPendingOffsets: they outlast their coordinator and their member, and a replaced coordinator does not say that it has resolved
// them, nor where to begin.
func TestPendingOffsets(t *testing.T) {
	log := new(statelogtest.Log)
	old := coordinate(log.Elect())
	at := join(t, old, "x")
	ask(t, coordinate(log.Elect()), Request{Do: Stage, Transaction: "7.3", Member: "x", Generation: at, Offsets: offsets(0, 5, 1, 6)})
	resolve := Request{Do: Resolve, Transaction: "7.3", Committed: true}
	refused(t, old, resolve, errcode.NotLeaderOrFollower)
	refused(t, old, Request{Do: Heartbeat, Member: "x", Generation: at, Newest: true}, errcode.NotLeaderOrFollower)

	c := coordinate(log.Elect())
	ask(t, c, Request{Do: Reset, Offsets: offsets(1, 2)})
	records := c.records()
	const golden = `["pending","g","7.3"] {"offsets":[{"topic":"a","partition":0,"offset":5}]}`
	if last := records[len(records)-1]; string(last.Key)+" "+string(last.Value) != golden {
		t.Errorf("written as %s", last)
	}
	heartbeat := Request{Do: Heartbeat, Member: "x", Generation: join(t, c, "x")}
	refused(t, c, Request{Do: Stage, Transaction: "8.0", Member: "x", Generation: at, Offsets: offsets(0, 9)}, errcode.IllegalGeneration)
	if got := ask(t, c, heartbeat).Reads; !got[0].Unstable || got[0].Offset != -1 || got[1].Unstable {
		t.Errorf("pending: %+v", got)
	}
	ask(t, c, resolve)
	if got := ask(t, coordinate(log.Elect()), heartbeat).Reads; got[0].Unstable || got[0].Offset != 5 || got[1].Offset != 2 {
		t.Errorf("committed: %+v", got)
	}
}
