package telemetry

import (
	"cmp"
	"slices"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/stream/account"
)

// RegisterAccounts sets the function that lists what this broker counted for each pipeline, view and derivation. It is
// called whenever metrics are read, until Shutdown has returned, and must return a new slice each time.
func (t *Telemetry) RegisterAccounts(list func() []account.Entry) { t.accountsNow.Store(&list) }

// outcomeNames are the values of the outcome label, in the order of outcomesOf.
var outcomeNames = [...]string{"stored", "filtered", "absorbed", "rejected", "failed", "dead_lettered", "missed"}

func outcomesOf(a *api.Account) [len(outcomeNames)]*api.RecordOutcome {
	return [...]*api.RecordOutcome{&a.Stored, &a.Filtered, &a.Absorbed, &a.Rejected, &a.Failed, &a.DeadLettered, &a.Missed}
}

func (i *instruments) makeAccounts(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	count(&i.transformRecords, "wasmill.transform.records", "{record}", "Input records of a pipeline, view or derivation, by outcome.")
	count(&i.transformDiscarded, "wasmill.transform.discarded.records", "{record}", "Rejected, failed and missed records that no producer was told of.")
	show(&i.transformDiscarding, "wasmill.transform.discarding", "", "1 for 24 hours after a record was discarded, unless the transform has been changed since.")
	show(&i.derivationLag, "wasmill.derivation.lag", "", "Records of a source partition that a derivation has yet to read.")
	show(&i.derivationPaused, "wasmill.derivation.paused", "", "1 when a derivation is paused by an operator or the broker.")
	show(&i.derivationFailing, "wasmill.derivation.failing", "", "1 while the derivation is failing and retrying on this source partition.")
	show(&i.derivationHalted, "wasmill.derivation.halted", "", "1 while a derivation has paused itself.")
}

func (t *Telemetry) collectAccounts(o metric.Observer) {
	list := t.accountsNow.Load()
	if list == nil {
		return
	}
	i, flag := &t.instruments, map[bool]int64{true: 1}
	for _, e := range limitAccounts((*list)()) {
		kind, name := attribute.String("kind", e.Kind), attribute.String("name", e.Name)
		for n, outcome := range outcomesOf(&e.Counts) {
			o.ObserveInt64(i.transformRecords, outcome.Records, labels(kind, name, attribute.String("outcome", outcomeNames[n])))
		}
		o.ObserveInt64(i.transformDiscarded, e.Counts.Discarded.Records, labels(kind, name))
		o.ObserveInt64(i.transformDiscarding, flag[e.Problem], labels(kind, name))
		if e.Kind == "derivation" {
			o.ObserveInt64(i.derivationHalted, flag[e.Halted], labels(attribute.String("derivation", e.Name)))
		}
	}
}

// limitAccounts keeps the first maxTransforms entries by kind and name, and adds up the rest in one entry per kind, so
// that the alerts still cover them. It reuses the slice.
func limitAccounts(entries []account.Entry) []account.Entry {
	if len(entries) <= maxTransforms {
		return entries
	}
	slices.SortFunc(entries, func(a, b account.Entry) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	kept := entries[:maxTransforms]
	for _, e := range entries[maxTransforms:] {
		sum := &kept[len(kept)-1]
		if sum.Name != other || sum.Kind != e.Kind {
			e.Name = other
			kept = append(kept, e)
			continue
		}
		for n, outcome := range outcomesOf(&e.Counts) {
			outcomesOf(&sum.Counts)[n].Records += outcome.Records
		}
		sum.Counts.Discarded.Records += e.Counts.Discarded.Records
		sum.Problem, sum.Halted = sum.Problem || e.Problem, sum.Halted || e.Halted
	}
	return kept
}
