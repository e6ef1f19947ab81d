package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// pipelineTables shows stages, what they did and what they fail on; problem is why they cannot be loaded.
func (a *app) pipelineTables(w io.Writer, stages []client.Stage, problem string, stats []client.StageStats, failures []client.StageFailures) error {
	if err := a.stageTable(w, stages); err != nil {
		return err
	}
	if problem != "" {
		fmt.Fprintf(w, "\nThe pipeline cannot be loaded and refuses all records: %s\n", escapeControls(problem))
	}
	if err := a.statTable(w, stats); err != nil || len(failures) == 0 {
		return err
	}
	fmt.Fprintln(w)
	t := a.newTable(table.Row{"failing stage", "module", "records", "breaker", "last", "error"}, 1, 3)
	for _, f := range failures {
		t.AppendRow(table.Row{f.Stage, f.Module, count(f.Records), map[bool]string{true: "open", false: "closed"}[f.BreakerOpen], when(f.LastAt), f.LastError})
	}
	return render(w, t)
}

// statTable shows what stages did, if there were records.
func (a *app) statTable(w io.Writer, stats []client.StageStats) error {
	if len(stats) == 0 || stats[0].Records == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := a.newTable(table.Row{"stage", "records", "kept", "emitted", "routed", "dropped", "rejected", "failed", "dead letters", "fuel/record", "time/record"},
		1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	for _, s := range stats {
		each := max(s.Records, 1)
		t.AppendRow(table.Row{
			s.Stage, count(s.Records), count(s.Kept), count(s.Emitted), count(s.Routed), count(s.Dropped), count(s.Rejected),
			count(s.Failed), count(s.DeadLettered), count(s.Fuel / each), time.Duration(s.ElapsedNS / each),
		})
	}
	return render(w, t)
}

// failingStage says which stage fails on everything that it gets; "" when none does.
func failingStage(failures []client.StageFailures) string {
	for _, f := range failures {
		if f.BreakerOpen {
			return fmt.Sprintf("stage %d (%s) fails on all records: %s", f.Stage, f.Module, f.LastError)
		}
	}
	return ""
}

// examineStages looks for pipelines that cannot be loaded, and for stages that fail on everything.
func (h *health) examineStages(ctx context.Context, c *client.Client, derivations []client.Derivation) error {
	note := func(what, name, problem string, failures []client.StageFailures) {
		if problem == "" {
			problem = failingStage(failures)
		}
		if problem != "" {
			h.add(what, name, problem)
		}
	}
	for _, d := range derivations {
		note("derivation", d.Name, "", d.Failures)
	}
	views, err := c.Views(ctx)
	if err != nil {
		return err
	}
	for _, v := range views {
		note("view", v.Name, v.Error, v.Failures)
	}
	all, err := pipelines(ctx, c)
	for _, p := range all {
		note("pipeline", p.Topic, p.Error, p.Failures)
	}
	return err
}
