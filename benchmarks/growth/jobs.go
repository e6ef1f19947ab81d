package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// job is work that has a size. Only run is measured.
type job struct {
	name, unit   string
	size         int      // ten times as much must be within the limits of the product
	flags        []string // of the broker
	prepare, run func(ctx context.Context, s *session, size int) error
}

var jobs = []job{
	{name: "apply", size: 22, unit: "flows", prepare: applyFlows(1), run: applyFlows(2)},
	{name: "status", size: 100, unit: "clauses", prepare: createFilter, run: pollStatus},
	{name: "hops", size: 100, unit: "overlapping windows", prepare: fillReadings, run: countHops},
	{name: "join", size: 10_000, unit: "pairs", prepare: fillSensors, run: joinSensors},
	{name: "backlog", size: 100_000, unit: "records", flags: []string{"--max-state-bytes", "32MiB"}, prepare: fillDerived, run: countBacklog},
}

// applyFlows applies a version of independent flows. Each has a write pipeline and a derivation, and both differ between versions.
func applyFlows(version int) func(context.Context, *session, int) error {
	return func(ctx context.Context, s *session, flows int) error {
		var topics, pipelines, derivations []object
		for n := range flows {
			in, out := fmt.Sprint("orders-", n), fmt.Sprint("large-", n)
			mask := object{"module": "redact", "config": object{"mask": []string{"card", "phone"}[:version]}}
			keep := object{"module": "filter", "config": object{"keep": fmt.Sprint("value.total > ", version)}}
			topics = append(topics, object{"name": in}, object{"name": out})
			pipelines = append(pipelines, object{"topic": in, "stages": []object{mask}})
			derivations = append(derivations, object{"name": out, "topic": in, "output": out, "stages": []object{keep}})
		}
		return s.apply(ctx, object{"topics": topics, "pipelines": pipelines, "derivations": derivations})
	}
}

func createFilter(ctx context.Context, s *session, clauses int) error {
	if err := s.create(ctx, "filter", "orders", "large"); err != nil {
		return err
	}
	keep := make([]string, clauses)
	for n := range keep {
		keep[n] = fmt.Sprintf("(value.shop == 's%d' and value.total > %[1]d)", n)
	}
	spec := client.DerivationSpec{Topic: "orders", Output: "large"}
	return s.derive(ctx, spec, "filter", fmt.Sprintf(`{"keep":%q}`, strings.Join(keep, " or ")), 0)
}

func pollStatus(ctx context.Context, s *session, _ int) (err error) {
	const polls = 20
	for n := 0; n < polls && err == nil; n++ {
		err = s.command(ctx, "status")
	}
	return err
}

const readings = 20_000

func oneKey(int) string { return "machine" }

func fillReadings(ctx context.Context, s *session, _ int) error {
	if err := s.create(ctx, "aggregate", "readings", "totals"); err != nil {
		return err
	}
	return s.fill(ctx, "readings", readings, time.Millisecond, oneKey)
}

func countHops(ctx context.Context, s *session, windows int) error {
	config := fmt.Sprintf(`{"size":"%ds","advance":"5s","fields":["n"]}`, 5*windows)
	return s.derive(ctx, client.DerivationSpec{Topic: "readings", Output: "totals"}, "aggregate", config, readings)
}

func fillSensors(ctx context.Context, s *session, pairs int) error {
	if err := s.create(ctx, "join", "pressure", "heat", "pairs"); err != nil {
		return err
	}
	const step = 100 * time.Millisecond
	return errors.Join(s.fill(ctx, "pressure", pairs, step, oneKey), s.fill(ctx, "heat", pairs, step, oneKey))
}

// joinSensors keeps all records within the grace period. Each has one partner.
func joinSensors(ctx context.Context, s *session, pairs int) error {
	spec := client.DerivationSpec{Inputs: []client.DerivationInput{{Topic: "pressure"}, {Topic: "heat"}}, Output: "pairs"}
	return s.derive(ctx, spec, "join", `{"within":"50ms","grace":"1d"}`, 2*pairs)
}

func fillDerived(ctx context.Context, s *session, records int) error {
	err := s.create(ctx, "aggregate", "clicks", "cleaned", "counts")
	if err == nil {
		err = s.fill(ctx, "clicks", records, 10*time.Millisecond, func(n int) string { return fmt.Sprint("user-", n) })
	}
	if err != nil {
		return err
	}
	return s.derive(ctx, client.DerivationSpec{Topic: "clicks", Output: "cleaned"}, "pass", "{}", records)
}

// countBacklog fails at the limit of the state unless windows close within the backlog.
func countBacklog(ctx context.Context, s *session, records int) error {
	const lastWindow = 100 // records; it stays open
	err := s.derive(ctx, client.DerivationSpec{Topic: "cleaned", Output: "counts"}, "aggregate", `{"size":"1s","grace":"0s"}`, records)
	for ; err == nil; time.Sleep(pollEvery) {
		var counts *client.Topic
		if counts, err = s.Client.Topic(ctx, "counts"); err == nil && counts.Records >= int64(records-lastWindow) {
			return nil
		}
	}
	return err
}
