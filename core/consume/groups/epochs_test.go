package groups

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

func TestTruncationLowersPendingOffsets(t *testing.T) {
	log := new(statelogtest.Log)
	c := coordinate(log.Elect())
	at, end, staged := join(t, c, "x"), int64(4), offsets(0, 9, 1, 9)
	ask(t, c, Request{Do: Stage, Member: "x", Generation: at, Transaction: "1.0", Offsets: staged})
	advance := Request{Do: Advance, Member: "x", Generation: at}
	advance.Logs = []LogState{{Partition: staged[0].Partition, LeaderEpoch: 3, End: &end}}
	ask(t, c, advance)
	refused(t, c, advance, errcode.IllegalGeneration)
	c = coordinate(log.Elect())
	ask(t, c, Request{Do: Resolve, Transaction: "1.0", Committed: true})
	got := ask(t, c, Request{Do: Heartbeat, Member: "x", Generation: at}).Reads
	if got[0].Offset != 4 || got[0].LeaderEpoch != 3 || got[1].Offset != 9 {
		t.Errorf("the member reads %+v", got)
	}
}
