package transforms

import (
	"fmt"
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// pipelineTables shows stages, what they did and what they fail on; problem is why they cannot be loaded.
func (a commands) pipelineTables(w io.Writer, stages []client.Stage, problem string, stats []client.StageStats, failures []client.StageFailures) error {
	if err := a.stageTable(w, stages); err != nil {
		return err
	}
	if problem != "" {
		fmt.Fprintf(w, "\nThe pipeline cannot be loaded and refuses all records: %s\n", display.EscapeControls(problem))
	}
	if err := a.statTable(w, stats); err != nil || len(failures) == 0 {
		return err
	}
	fmt.Fprintln(w)
	for _, f := range failures {
		breaker := ""
		if f.BreakerOpen {
			breaker = ", and its circuit breaker is open"
		}
		fmt.Fprintf(w, "Stage %d (%s) last failed at %s%s: %s\n", f.Stage, f.Module, display.When(f.LastAt), breaker, display.Plain(f.LastError))
	}
	return nil
}

// statTable shows what stages did, if there were records.
func (a commands) statTable(w io.Writer, stats []client.StageStats) error {
	if len(stats) == 0 || stats[0].Records == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := display.NewTable(table.Row{"stage", "records", "kept", "emitted", "routed", "dropped", "rejected", "failed", "dead letters", "fuel/record", "time/record"},
		1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	for _, s := range stats {
		each := max(s.Records, 1)
		t.AppendRow(table.Row{
			s.Stage, display.Count(s.Records), display.Count(s.Kept), display.Count(s.Emitted), display.Count(s.Routed), display.Count(s.Dropped), display.Count(s.Rejected),
			display.Count(s.Failed), display.Count(s.DeadLettered), display.Count(s.Fuel / each), time.Duration(s.ElapsedNS / each),
		})
	}
	if err := display.Render(w, t); err != nil {
		return err
	}
	for _, s := range stats {
		if s.Replaced == 0 {
			continue
		}
		fmt.Fprintf(w, "\nStage %d (%s) has replaced %s after failed calls.\n", s.Stage, s.Module, display.Plural(s.Replaced, "instance"))
		if s.Failed == 0 {
			fmt.Fprintln(w, "All records passed when they were repeated. The module may leak memory, or need more memory or fuel for a whole batch.")
		}
	}
	return nil
}
