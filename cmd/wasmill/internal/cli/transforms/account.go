package transforms

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// namedOutcome is a row of an account.
type namedOutcome struct {
	name string
	client.RecordOutcome
}

// outcomes returns the outcomes that at least one record had.
func outcomes(a *client.Account) []namedOutcome {
	return slices.DeleteFunc([]namedOutcome{
		{"stored", a.Stored},
		{"filtered", a.Filtered},
		{"absorbed", a.Absorbed},
		{"rejected", a.Rejected},
		{"failed", a.Failed},
		{"dead-lettered", a.DeadLettered},
		{"missed", a.Missed},
	}, func(o namedOutcome) bool { return o.Records == 0 })
}

// isEmpty reports whether there is nothing to show. The output of a timer can be discarded without any input record.
func isEmpty(a *client.Account) bool {
	return a == nil || a.Records == 0 && a.Discarded.Records == 0 && !a.Partial
}

// accountTable prints a blank line and the outcomes of the input records. It prints nothing for a nil or empty account.
func accountTable(w io.Writer, a *client.Account) error {
	if isEmpty(a) {
		return nil
	}
	rows := outcomes(a)
	header := table.Row{"outcome", "records"}
	if slices.ContainsFunc(rows, func(o namedOutcome) bool { return o.LastReason != "" }) {
		header = append(header, "last", "last reason")
	}
	t := display.NewTable(header, 2)
	for _, o := range rows {
		row := table.Row{o.name, display.Count(o.Records)}
		if o.LastReason != "" {
			row = append(row, display.When(o.LastAt), lastReason(o.RecordOutcome))
		}
		t.AppendRow(row)
	}
	t.AppendRow(table.Row{"total", display.Count(a.Records)})
	fmt.Fprintln(w)
	if a.Partial {
		fmt.Fprintln(w, "These counts are incomplete: a broker or partition has not reported its part.")
	}
	if err := display.Render(w, t); err != nil {
		return err
	}
	if j := a.Join; j != nil {
		fmt.Fprintf(w, "Join: %s matched, %s unmatched, %s late\n", display.Count(j.Matched), display.Count(j.Unmatched), display.Count(j.Late))
	}
	if a.Late > 0 {
		fmt.Fprintf(w, "Aggregate: %s late\n", display.Count(a.Late))
	}
	if a.Lookups != nil {
		for _, s := range a.Lookups.Stages {
			fmt.Fprintf(w, "Lookups of stage %d (%s): %s found, %s missed\n", s.Stage, s.Module, display.Count(s.Found), display.Count(s.Missed))
		}
	}
	if a.Discarded.Records == 0 {
		return nil
	}
	line := fmt.Sprintf("Discarded %s, the last at %s", display.Plural(a.Discarded.Records, "record"), display.When(a.Discarded.LastAt))
	if reason := lastReason(a.Discarded); !slices.ContainsFunc(rows, func(o namedOutcome) bool { return lastReason(o.RecordOutcome) == reason }) {
		line += ": " + reason
	}
	_, err := fmt.Fprintln(w, line)
	return err
}

// lastReason returns one line that is safe to print. Modules write the reasons, and may quote records in them.
func lastReason(o client.RecordOutcome) string {
	if o.LastStage == "" {
		return display.Plain(o.LastReason)
	}
	return display.Plain(o.LastStage) + ": " + display.Plain(o.LastReason)
}

// accountSummary returns an account as one cell of a list, such as "90 stored, 10 rejected (10 discarded)".
func accountSummary(a *client.Account) string {
	if isEmpty(a) {
		return "-"
	}
	var parts []string
	for _, o := range outcomes(a) {
		parts = append(parts, display.Count(o.Records)+" "+o.name)
	}
	if a.Partial {
		parts = append(parts, "incomplete")
	}
	summary := display.OrDash(strings.Join(parts, ", "))
	if n := a.Discarded.Records; n > 0 {
		summary += " (" + display.Count(n) + " discarded)"
	}
	return summary
}
