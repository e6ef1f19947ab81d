package topics

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) topicCopies() *cobra.Command {
	var field string
	cmd := &cobra.Command{
		Use:   "copies TOPIC",
		Short: "List the topics, state and sinks that hold copies of a field",
		Long: `List the topics, state and sinks that hold copies of a field, and warn of those that a tombstone in the
topic does not erase. A stage with an unknown effect, such as your own module, counts as a possible copy.

The list follows the present flow. It cannot include what clients, backups, deleted resources and the links
of other clusters have copied. The field's name is not checked against the records.`,
		Example:           "  wasmill topic copies orders --field customer.email\n  wasmill topic copies orders --json | jq '.copies[] | select(.warnings)'",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				found, err := client.Deployments{Client: c}.Copies(cmd.Context(), given[0], field)
				if err != nil {
					return err
				}
				return a.Output(found, func(w io.Writer) error { return showCopies(w, found) })
			})
		},
	}
	cmd.Flags().StringVar(&field, "field", "", "path of the field in the topic's values (default whole records, with keys and headers)")
	return cmd
}

func showCopies(w io.Writer, found *api.FieldCopies) error {
	t, warned := display.NewTable(table.Row{"place", "holds it", "from", "after a tombstone"}), int64(0)
	for _, c := range found.Copies {
		holds, from := "yes", make([]string, len(c.From))
		if c.Possible {
			holds = "possibly"
		}
		for i, n := range c.From {
			from[i] = n.Kind + " " + n.Name
		}
		lines := outcome(c)
		t.AppendRow(table.Row{c.Kind + " " + c.Name, holds, display.OrDash(strings.Join(from, ", ")), lines[0]})
		for _, line := range lines[1:] {
			t.AppendRow(table.Row{"", "", "", line})
		}
		if len(c.Warnings) > 0 {
			warned++
		}
	}
	if err := display.Render(w, t); err != nil {
		return err
	}
	fmt.Fprintf(w, "\n%s, %d with warnings\n", display.Plural(int64(len(found.Copies)), "place"), warned)
	for _, reason := range found.Incomplete {
		fmt.Fprintf(w, "The list is incomplete: %s.\n", display.Plain(reason))
	}
	_, err := fmt.Fprintln(w, "Not listed: copies by clients, backups, deleted resources and the links of other clusters.")
	return err
}

// outcome describes what a tombstone does to a copy, in at least one line.
func outcome(c api.FieldCopy) (lines []string) {
	for _, warning := range c.Warnings {
		lines = append(lines, "warning: "+display.Plain(warning.Detail))
	}
	switch {
	case lines != nil:
		return lines
	case c.DeadlineMS > 0:
		return []string{fmt.Sprintf("erased, with a deadline of %v", time.Duration(c.DeadlineMS)*time.Millisecond)}
	}
	return []string{"erased; it holds records only while it processes them"}
}
