package setups

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// check compares each node with the model, upstream nodes first. The inputs of a view or derivation are the records that
// its source really has, so that a race in one node does not blur the expectations for the next.
func (r *run) check() {
	r.checkSource()
	for _, n := range r.nodes {
		switch n.place {
		case inView:
			r.checkView(n)
		case inDerivation:
			r.checkDerivation(n)
		}
		if n.letters != nil {
			r.checkListing(n)
		}
	}
}

func (r *run) pipeline() *node {
	if n := r.nodes[0]; n.place == inPipeline {
		return n
	}
	return nil
}

// checkSource compares the source topic with the records that were sent. A topic without a pipeline has no stages.
func (r *run) checkSource() {
	n := r.pipeline()
	if n == nil {
		n = &node{name: r.source.name, source: r.source, output: r.source, versions: []*version{{until: never}}}
	}
	report := r.reporter(n.name)
	var inputs []input
	for _, sent := range r.sent {
		inputs = append(inputs, those(sent, func(in input) bool { return in.receipt < abandoned })...)
		lost := those(sent, func(in input) bool { return in.receipt == abandoned })
		if len(lost) > 0 && !slices.ContainsFunc(lost, n.mayRefuse) {
			report(checkRecords, "the batch of %s was refused, although no stage refuses any of its records", asJSON(lost[0].message))
		}
	}
	for _, t := range n.destinations() {
		r.refresh(t)
	}
	n.tally = tally{}
	n.compare(inputs, report)
}

func (n *node) mayRefuse(in input) bool {
	return slices.ContainsFunc(n.trials(&in), func(t *trial) bool { return t.refused })
}

// watchPipeline returns a function that checks how the account of the write pipeline has changed in the meantime. That
// account counts attempts, and restarts with each version and broker. It is exact only in an undisturbed round on a single
// broker, where no election can cause a retry.
func (r *run) watchPipeline() (check func()) {
	n := r.pipeline()
	if n == nil {
		return func() {}
	}
	starts := r.cluster.starts()
	before := r.account(n, 0)
	return func() {
		after := r.account(n, 0)
		disturbed := len(r.cluster.Brokers) > 1 || r.cluster.starts() != starts || len(n.versions) > 1 || r.retried ||
			slices.ContainsFunc(slices.Concat(r.sent...), func(in input) bool { return in.receipt >= repeated })
		if !disturbed {
			r.compareAccount(n, before, after)
		}
	}
}

// checkView reads the whole view, because its current version also applies to old records.
func (r *run) checkView(n *node) {
	n.output.partitions = n.source.partitions
	n.output.fresh, n.versions = slices.Concat(r.read(n.output)...), n.versions[len(n.versions)-1:]
	var inputs []input
	for _, m := range slices.Concat(n.source.log...) {
		inputs = append(inputs, input{message: m.message, partition: m.partition, until: never, optional: n.source.superseded(m)})
	}
	n.compare(inputs, r.reporter(n.name))
	r.account(n, 0)
}

func (r *run) checkDerivation(n *node) {
	r.await(n)
	var inputs []input
	for _, m := range n.source.fresh {
		inputs = append(inputs, r.derived(m))
	}
	for _, t := range n.destinations() {
		r.refresh(t)
	}
	if n.output.results {
		n.output.fresh = nil // results belong to no single input
	}
	want := n.tally.records + int64(len(inputs))
	if n.compare(inputs, r.reporter(n.name)); n.tally.records != want {
		return // the model cannot say what became of some inputs
	}
	a := r.account(n, want)
	r.compareAccount(n, &client.Account{}, a)
	r.checkDiscards(n, a)
	if n.output.results {
		r.checkWindows(n)
	}
}

// checkDiscards checks that a derivation reports the records that it has discarded since its last change as a problem.
func (r *run) checkDiscards(n *node, a *client.Account) {
	report := r.reporter(n.name)
	switch discarded := a.Discarded.Records; {
	case discarded != a.Rejected.Records+a.Failed.Records:
		report(checkAccount, "the discarded records are not the rejected and failed ones: %s", asJSON(a))
	case discarded == 0 && a.Problem != "", discarded > n.discarded && len(n.versions) == 1 && a.Problem == "":
		report(checkAccount, "the problem does not match the %d discarded records of this round: %s", discarded-n.discarded, asJSON(a))
	}
	n.discarded = a.Discarded.Records
}

// derived returns a record as the input of a derivation, which cannot have processed it before it was produced.
func (r *run) derived(m record) input {
	id, _, _ := strings.Cut(m.Event.ID, ".")
	return input{message: m.message, partition: m.partition, from: r.sentAt[id], until: never}
}

// await waits until a derivation has processed its source, or has stopped before a record as on_error=pause demands.
func (r *run) await(n *node) {
	r.refresh(n.source)
	r.until("wait for "+n.name, func() error {
		s, err := r.status(n)
		if err != nil {
			return err
		}
		if s.Repartition != nil && s.PauseReason != "" { // its offsets are estimates while records are pending
			return nil
		}
		for p, log := range n.source.log {
			i := slices.IndexFunc(s.Progress, func(progress client.DerivationProgress) bool { return progress.Partition == int32(p) })
			if i < 0 {
				return fmt.Errorf("partition %d is not in %s", p, asJSON(s))
			}
			pending := those(log, func(m record) bool { return m.offset >= s.Progress[i].NextOffset })
			if len(pending) == 0 {
				continue
			}
			next, stopped := r.derived(pending[0]), s.PauseReason != "" || s.Progress[i].Error != ""
			if stopped && slices.ContainsFunc(n.try(n.versions[len(n.versions)-1], &next), func(t *trial) bool { return t.outcome == paused }) {
				return nil
			}
			err = fmt.Errorf("offset %d of partition %d is pending: %s", pending[0].offset, p, asJSON(s))
		}
		unreported := slices.ContainsFunc(s.Progress, func(p client.DerivationProgress) bool { return p.Error != "" })
		if err == nil && s.Repartition != nil && (s.Repartition.Pending > 0 || unreported) {
			err = fmt.Errorf("records may be pending after the repartitioning: %s", asJSON(s))
		}
		return err
	})
}

func counts(a *client.Account) [paused]client.RecordOutcome {
	return [...]client.RecordOutcome{
		filtered: a.Filtered, absorbed: a.Absorbed, stored: a.Stored, deadLettered: a.DeadLettered, rejected: a.Rejected, failed: a.Failed,
	}
}

// account waits until the account of a node has a number of records, and checks that it is consistent.
func (r *run) account(n *node, records int64) *client.Account {
	a := new(client.Account)
	r.until("read the account of "+n.name, func() error {
		s, err := r.status(n)
		switch {
		case err != nil:
			return err
		case s.Account == nil:
			return permanent{errors.New("the response has no account")}
		case s.Account.Records < records || s.Account.Partial:
			return fmt.Errorf("want %d records in %s", records, asJSON(s.Account))
		}
		a = s.Account
		return nil
	})
	report := r.reporter(n.name)
	var sum int64
	for o, count := range counts(a) {
		if sum += count.Records; outcome(o) >= deadLettered && count.Records > 0 && count.LastReason == "" {
			report(checkAccount, "the %v records have no reason: %s", outcome(o), asJSON(a))
		}
	}
	if sum != a.Records {
		report(checkAccount, "the outcomes do not add up: %s", asJSON(a))
	}
	return a
}

func (r *run) compareAccount(n *node, before, after *client.Account) {
	report := r.reporter(n.name)
	if got := after.Records - before.Records; got != n.tally.records {
		report(checkAccount, "got %d records, want %d: %s", got, n.tally.records, asJSON(after))
	}
	for o := filtered; o < paused; o++ {
		if got := counts(after)[o].Records - counts(before)[o].Records; got < n.tally.least[o] || got > n.tally.most[o] {
			report(checkAccount, "got %d %v records, want %d to %d: %s", got, o, n.tally.least[o], n.tally.most[o], asJSON(after))
		}
	}
}

// checkWindows checks that each result is the only one of its window and counts all the window's records. After the
// closing round, it waits for the results of all earlier windows.
func (r *run) checkWindows(n *node) {
	var all, closed []window
	for _, log := range n.source.log {
		windows, count := windowsOf(log)
		all, closed = append(all, windows...), append(closed, windows[:count]...)
	}
	r.until("wait for the windows of "+n.name, func() error {
		r.refresh(n.output)
		unseen, missing := slices.Clone(all), slices.Clone(closed)
		for _, m := range slices.Concat(n.output.log...) {
			if !remove(&unseen, m.window) {
				r.reporter(n.name)(checkWindows, "got %+v, want once each of %+v", m.window,
					those(all, func(w window) bool { return w.Key == m.window.Key && w.Start == m.window.Start }))
				return nil
			}
			remove(&missing, m.window)
		}
		if len(missing) > 0 {
			return errors.New("no result for " + asJSON(missing))
		}
		return nil
	})
}

// remove deletes one occurrence of a window, and reports whether there was one.
func remove(windows *[]window, w window) bool {
	i := slices.Index(*windows, w)
	if i >= 0 {
		*windows = slices.Delete(*windows, i, i+1)
	}
	return i >= 0
}
