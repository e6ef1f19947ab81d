package queues

import (
	"testing"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestFullStateBudgetRefusesOnlyGrowth(t *testing.T) {
	run(t, 100, 100, func(f fixture) {
		f.expect(0, 1, 0)
		budget := statebudget.New(f.c.written("").Bytes() + 3*queuestate.PendingBytes)
		f = f.successor()
		f.c.LimitState(budget.Account())
		got := f.ask(Request{Do: Receive, Want: Want{MaxRecords: 100}}).Received.Records
		if len(got) != 3 || budget.Used() != budget.Limit() {
			f.Fatalf("received %d records, want 3; %d of %d bytes are used", len(got), budget.Used(), budget.Limit())
		}
		f.refused(receiveOne, errcode.Overloaded)
		f.refused(Request{Do: Put, Queue: "other"}, errcode.Overloaded)
		f.ask(settle(queuestate.Nack, got[1].Receipt, 0))
		f.ask(settle(queuestate.Nack, f.expect(2, 2, 0), 0))
		f.ask(settle(queuestate.Ack, f.expect(2, 3, 0), 0))
		f.expect(4, 1, 0)
		f.ask(Request{Do: Delete})
		if budget.Used() != 0 {
			f.Errorf("%d bytes are used after the deletion", budget.Used())
		}
	})
}
