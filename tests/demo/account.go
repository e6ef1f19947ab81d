package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"text/tabwriter"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/testdata/debian"
)

// Each package is stored in one of two topics, and a derivation on each builds one catalog. The accounts of derivations
// survive a crash, so together they cover every package.
const (
	catalog     = "catalog"
	deadLetters = "catalog-dead"
	leftOut     = "doc" // the section that the catalog omits
)

var sources = []string{topic, routed}

func derivationOf(source string) string { return "from-" + source }

func (d *demo) deriveCatalog(ctx context.Context) error {
	stages := []client.Stage{
		{Module: "filter", Config: config(`{"keep": "value.section != '%s'"}`, leftOut)},
		{
			Module: "validate", Config: config(`{"schema": {"properties": {"homepage": {"minLength": 1}}}}`),
			OnError: client.OnErrorDeadLetter, DeadLetterTopic: deadLetters,
		},
	}
	for _, source := range sources {
		spec := client.DerivationSpec{Topic: source, Output: catalog, Stages: stages}
		if _, err := d.broker.Client.PutDerivation(ctx, derivationOf(source), spec); err != nil {
			return err
		}
		fmt.Printf("   derivation %s: write %s without section %q; packages without a homepage go to %s\n",
			derivationOf(source), catalog, leftOut, deadLetters)
	}
	return nil
}

// tally holds the counts of an account.
type tally struct{ stored, filtered, absorbed, rejected, failed, deadLettered, missed, records, discarded int64 }

func tallyOf(accounts ...*client.Account) (t tally) {
	for _, a := range accounts {
		t.stored += a.Stored.Records
		t.filtered += a.Filtered.Records
		t.absorbed += a.Absorbed.Records
		t.rejected += a.Rejected.Records
		t.failed += a.Failed.Records
		t.deadLettered += a.DeadLettered.Records
		t.missed += a.Missed.Records
		t.records += a.Records
		t.discarded += a.Discarded.Records
	}
	return t
}

func (t tally) row(name string) string {
	return fmt.Sprintf("%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t", name,
		t.records, t.stored, t.filtered, t.absorbed, t.rejected, t.failed, t.deadLettered, t.missed, t.discarded)
}

// account prints the broker's account of all packages, and compares it with the input and with the derived topics.
func (d *demo) account(ctx context.Context) error {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "derivation\trecords\tstored\tfiltered\tabsorbed\trejected\tfailed\tdead-lettered\tmissed\tdiscarded\t")
	var accounts []*client.Account
	for _, source := range sources {
		a, err := d.awaitAccount(ctx, source)
		if err != nil {
			return err
		}
		accounts = append(accounts, a)
		fmt.Fprintln(table, tallyOf(a).row(" "+derivationOf(source)))
	}
	got := tallyOf(accounts...)
	fmt.Fprintln(table, got.row("total"))
	if err := table.Flush(); err != nil {
		return err
	}
	last := accounts[0].DeadLettered
	fmt.Printf("   last dead letter: %s: %s\n", last.LastStage, last.LastReason)
	want, err := d.readOutcomes(ctx)
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("the account is %+v, but the topics show %+v", got, want)
	}
	fmt.Printf("   all %d packages are accounted for; the counts match the input and what was read from %s and %s\n",
		got.records, catalog, deadLetters)
	return d.pipelineAccount(ctx)
}

// awaitAccount returns the account of a source's derivation once it has read the whole source.
func (d *demo) awaitAccount(ctx context.Context, source string) (*client.Account, error) {
	t, err := d.broker.Client.Topic(ctx, source)
	if err != nil {
		return nil, err
	}
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for caughtUp := false; ; {
		info, err := d.broker.Client.Derivation(ctx, derivationOf(source))
		if err != nil {
			return nil, err
		}
		done := 0
		for _, p := range info.Progress {
			if p.Error == "" && p.Lag == 0 && p.NextOffset > 0 {
				done++
			}
		}
		// The progress and the account are not read at the same instant, so the account must be from a later response.
		if caughtUp && info.Account != nil && !info.Account.Partial {
			return info.Account, nil
		}
		caughtUp = done == int(t.Partitions)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, fmt.Errorf("derivation %s has progress %+v and account %+v: %w", info.Name, info.Progress, info.Account, ctx.Err())
		}
	}
}

// readOutcomes checks that each package is where its content says, and counts the outcomes.
func (d *demo) readOutcomes(ctx context.Context) (t tally, err error) {
	packages, err := debian.Packages()
	if err != nil {
		return t, err
	}
	found := map[string]stored{}
	read := 0
	for _, name := range []string{catalog, deadLetters} {
		all, err := d.readAll(ctx, name)
		if err != nil {
			return t, err
		}
		maps.Copy(found, all)
		read += len(all)
	}
	for _, p := range packages {
		want, count := catalog, &t.stored
		if p.Section == leftOut {
			want, count = "", &t.filtered
		} else if p.Homepage == "" {
			want, count = deadLetters, &t.deadLettered
		}
		if got := found[p.Name].topic; got != want {
			return t, fmt.Errorf("%s is in topic %q, want %q", p.Name, got, want)
		}
		*count++
		t.records++
	}
	if want := t.stored + t.deadLettered; int64(read) != want {
		return t, fmt.Errorf("%s and %s hold %d records, want %d", catalog, deadLetters, read, want)
	}
	return t, nil
}

// pipelineAccount prints the account of the write pipeline, which brokers keep in memory.
func (d *demo) pipelineAccount(ctx context.Context) error {
	p, err := d.broker.Client.Pipeline(ctx, topic)
	if err != nil {
		return err
	}
	if p.Account == nil {
		return fmt.Errorf("the write pipeline of %s has no account", topic)
	}
	got := tallyOf(p.Account)
	if got != (tally{records: got.records, stored: got.records}) {
		return fmt.Errorf("the write pipeline stored every record, but its account is %+v", got)
	}
	fmt.Printf("   the write pipeline's account is incomplete, because a stopped broker loses its part: %d records, all stored\n", got.records)
	return nil
}
