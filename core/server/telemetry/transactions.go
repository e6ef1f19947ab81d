package telemetry

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/broker"
)

// RegisterTransactions names the function that has the figures of the transactions that this broker coordinates. As
// RegisterPartitions', it is called until Shutdown has returned.
func (t *Telemetry) RegisterTransactions(figures func() broker.TransactionFigures) {
	t.transactions.Store(&figures)
}

func (i *instruments) makeTransactions(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	count(&i.transactionsEnded, "wasmill.transactions.ended", "{transaction}", "Transactions that this broker has completed as their coordinator, by outcome.")
	count(&i.transactionTimeouts, "wasmill.transactions.timeouts", "{transaction}", "Transactions that this broker has aborted because they were open for too long.")
	show(&i.transactionsOpen, "wasmill.transactions.open", "", "Transactions that this broker coordinates and that are not complete.")
	show(&i.transactionAge, "wasmill.transactions.oldest", "s", "Age of the oldest open transaction, for which readers of its partitions wait.")
}

func (t *Telemetry) collectTransactions(o metric.Observer) {
	figures := t.transactions.Load()
	if figures == nil {
		return
	}
	f, i := (*figures)(), &t.instruments
	o.ObserveInt64(i.transactionsEnded, f.Committed, labels(attribute.String("outcome", "committed")))
	o.ObserveInt64(i.transactionsEnded, f.Aborted, labels(attribute.String("outcome", "aborted")))
	o.ObserveInt64(i.transactionTimeouts, f.TimedOut)
	o.ObserveInt64(i.transactionsOpen, f.Open)
	o.ObserveInt64(i.transactionAge, int64(f.Oldest.Seconds()))
}
