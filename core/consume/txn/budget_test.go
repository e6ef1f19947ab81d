package txn

import (
	"testing"

	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestFullBudgetKeepsExistingProducersWorking(t *testing.T) {
	const limit = 1 << 20
	w, budget := newWorld(t), statebudget.New(limit)
	w.c.UseBudget(budget)
	others := budget.Account()
	others.Set(limit)
	w.refused(Request{Do: Init}, errcode.Overloaded)
	others.Set(0)
	w.ask(Request{Do: Init})
	others.Set(limit)
	tx, idle := w.ask(Request{Do: Init}).Next, budget.Used()
	for number := range int32(guaranteedParticipants) {
		w.ask(Request{Do: Add, Transaction: tx, Participant: Participant{TopicID: 2, Partition: number}})
	}
	w.refused(Request{Do: Add, Transaction: tx, Participant: left}, errcode.Overloaded)
	w.ask(Request{Do: Commit, Transaction: tx})
	if idle <= limit || budget.Used() != idle {
		t.Errorf("%d bytes in use after the transaction, %d before", budget.Used(), idle)
	}
}
