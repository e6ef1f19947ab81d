// Package tables implements the commands that show lookup tables and their rows.
package tables

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// commands is the receiver of this package's commands.
type commands struct{ *env.Env }

// Commands returns the top-level commands of this package.
func Commands(e *env.Env) []*cobra.Command {
	a := commands{e}
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "table",
		Short: "List and show lookup tables, and read their rows",
		Long: `List and show lookup tables. A table is a compacted topic that a stage reads by key, such as the
built-in lookup. Each broker keeps a copy of it.`,
		Example: "  wasmill table list",
	})
	cmd.AddCommand(a.listCommand(), a.getCommand(), a.rowCommand())
	return []*cobra.Command{cmd}
}

func (a commands) listCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the tables with their size, lag, hits and misses",
		Example: "  wasmill table list",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				tables, err := c.Tables().List(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("tables", tables), func(w io.Writer) error { return a.showList(w, tables) })
			})
		},
	}
}

func (a commands) showList(w io.Writer, tables []client.Table) error {
	if len(tables) == 0 {
		a.Say("No tables yet. A compacted topic becomes one when a stage reads it.")
		return nil
	}
	out := display.NewTable(table.Row{"table", "state", "keys", "size", "lag", "hits", "misses", "used by"}, 3, 4, 5, 6, 7)
	for _, t := range tables {
		out.AppendRow(table.Row{
			t.Name, t.State, display.Count(t.Keys), display.Size(t.Bytes), display.Count(t.Lag), display.Count(t.Hits),
			display.Count(t.Misses), users(t.UsedBy),
		})
	}
	return display.Render(w, out)
}

func (a commands) getCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "get TABLE",
		Short:             "Show a table and each broker's copy of it",
		Example:           "  wasmill table get customers",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				t, err := c.Tables().Describe(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.Output(t, func(w io.Writer) error { return showTable(w, t) })
			})
		},
	}
}

func showTable(w io.Writer, t *client.Table) error {
	fmt.Fprintf(w, "Table    %s\nState    %s\nUsed by  %s\n\n", t.Name, t.State, users(t.UsedBy))
	out := display.NewTable(table.Row{"broker", "state", "keys", "size", "quota", "lag", "hits", "misses", "conflicts"}, 3, 4, 5, 6, 7, 8, 9)
	for _, c := range t.Copies {
		out.AppendRow(table.Row{
			c.Broker, c.State, display.Count(c.Keys), display.Size(c.Bytes), display.Size(c.MaxBytes), display.Count(c.Lag),
			display.Count(c.Hits), display.Count(c.Misses), display.Count(c.Conflicts),
		})
	}
	if err := display.Render(w, out); err != nil {
		return err
	}
	for _, c := range t.Copies {
		if c.Error != "" {
			fmt.Fprintf(w, "Broker %s: %s\n", c.Broker, display.Plain(c.Error))
		}
	}
	return nil
}

func users(list []client.TableUser) string {
	names := make([]string, len(list))
	for i, u := range list {
		names[i] = u.Kind + " " + u.Name
	}
	return strings.Join(names, ", ")
}
