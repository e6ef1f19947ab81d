// Package connectors has the commands that links, sinks and sources share.
package connectors

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Kind says how to show one kind of connector. The Spec and Status of a description may be nil.
type Kind[Spec, Status any] struct {
	Kind    api.ConnectorKind
	Example string // a connector's name in the help
	Loss    string // what a deletion destroys, if anything

	Columns table.Row // of the list, after the name and the state
	Row     func(c *api.Connector[Spec, Status]) table.Row
	// Show follows the lines that all kinds share, whose labels are 12 columns wide.
	Show func(w io.Writer, c *api.Connector[Spec, Status]) error
}

// Commands returns the commands list, get, pause, resume and delete.
func (k Kind[Spec, Status]) Commands(e *env.Env) []*cobra.Command {
	remove := e.DeleteCommand(string(k.Kind), k.expand("Stop and delete KINDs"), k.example("delete"), e.Arguments(k.Names),
		func(ctx context.Context, c *client.Client, name string) error { return k.client(c).Delete(ctx, name) })
	if k.Loss != "" {
		remove.Long = k.expand("Stop and delete KINDs. A deleted KIND loses ") + k.Loss + "."
	}
	return []*cobra.Command{k.listCommand(e), k.getCommand(e), k.pauseCommand(e), k.resumeCommand(e), remove}
}

// Names lists the connectors for shell completion.
func (k Kind[Spec, Status]) Names(ctx context.Context, c *client.Client, _ string) ([]string, error) {
	all, err := k.client(c).List(ctx)
	return completion.NamesOf(all, func(c api.Connector[Spec, Status]) string { return c.Name }), err
}

func (k Kind[Spec, Status]) client(c *client.Client) client.Connectors[Spec, Status] {
	return client.Connectors[Spec, Status]{Client: c, Kind: k.Kind}
}

func (k Kind[Spec, Status]) expand(text string) string {
	return strings.NewReplacer("KIND", string(k.Kind), "NAME", strings.ToUpper(string(k.Kind))).Replace(text)
}

func (k Kind[Spec, Status]) example(verb string) string {
	return fmt.Sprintf("  wasmill %s %s %s", k.Kind, verb, k.Example)
}

func (k Kind[Spec, Status]) listCommand(e *env.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   k.expand("List KINDs with their state"),
		Example: k.expand("  wasmill KIND list"),
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return e.WithClient(func(c *client.Client) error {
				all, err := k.client(c).List(cmd.Context())
				if err != nil {
					return err
				}
				return e.Output(display.ListOf(k.expand("KINDs"), all), func(w io.Writer) error {
					if len(all) == 0 {
						e.Say("%s", k.expand("No KINDs yet. Create one with 'wasmill KIND create'."))
						return nil
					}
					out := display.NewTable(append(table.Row{string(k.Kind), "state"}, k.Columns...))
					for n, c := range all {
						out.AppendRow(append(table.Row{c.Name, c.State}, k.Row(&all[n])...))
					}
					return display.Render(w, out)
				})
			})
		},
	}
}

func (k Kind[Spec, Status]) getCommand(e *env.Env) *cobra.Command {
	return &cobra.Command{
		Use:               k.expand("get NAME"),
		Short:             k.expand("Show a KIND's definition, progress and last error"),
		Example:           k.example("get"),
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: e.Arguments(k.Names),
		RunE: func(cmd *cobra.Command, given []string) error {
			return e.WithClient(func(c *client.Client) error {
				found, err := k.client(c).Describe(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return k.Output(e, found)
			})
		},
	}
}

// Output writes a description as the command get does.
func (k Kind[Spec, Status]) Output(e *env.Env, c *api.Connector[Spec, Status]) error {
	return e.Output(c, func(w io.Writer) error {
		line := func(label, text string) { fmt.Fprintf(w, "%-12s%s\n", label, display.Plain(text)) }
		line(strings.ToUpper(string(k.Kind[:1]))+string(k.Kind[1:]), fmt.Sprintf("%s, version %d", c.Name, c.Version))
		line("State", string(c.State))
		switch {
		case c.State == api.ConnectorFailing || c.State == api.ConnectorHalted:
			line("Reason", c.LastError)
		case c.LastError != "":
			line("Last error", fmt.Sprintf("%s (%s)", c.LastError, display.When(c.LastErrorAt)))
		}
		for _, warning := range c.Warnings {
			line("Warning", warning)
		}
		if len(c.Unreachable) > 0 {
			line("Warning", "these brokers did not report: "+strings.Join(c.Unreachable, ", "))
		}
		line("Creator", c.Creator)
		return k.Show(w, c)
	})
}

func (k Kind[Spec, Status]) pauseCommand(e *env.Env) *cobra.Command {
	return &cobra.Command{
		Use:               k.expand("pause NAME..."),
		Short:             k.expand("Pause KINDs"),
		Long:              k.expand("Pause KINDs until 'wasmill KIND resume'. A request that has already begun may still complete."),
		Example:           k.example("pause"),
		Args:              cmdline.Args(1, -1),
		ValidArgsFunction: e.Arguments(k.Names),
		RunE: func(cmd *cobra.Command, names []string) error {
			return e.Each(cmd.Context(), "paused", names, func(ctx context.Context, c *client.Client, name string) error {
				_, err := k.client(c).Pause(ctx, name)
				return err
			})
		},
	}
}

func (k Kind[Spec, Status]) resumeCommand(e *env.Env) *cobra.Command {
	var takeOver bool
	cmd := &cobra.Command{
		Use:   k.expand("resume NAME..."),
		Short: k.expand("Resume paused or halted KINDs"),
		Long: k.expand(`Resume KINDs that were paused, or that the cluster has halted after an error or a restore. A KIND runs
with the permissions of its creator. With --take-over, you become the creator.`),
		Example:           k.example("resume"),
		Args:              cmdline.Args(1, -1),
		ValidArgsFunction: e.Arguments(k.Names),
		RunE: func(cmd *cobra.Command, names []string) error {
			return e.Each(cmd.Context(), "resumed", names, func(ctx context.Context, c *client.Client, name string) error {
				if takeOver {
					if err := k.takeOver(ctx, c, name); err != nil {
						return err
					}
				}
				_, err := k.client(c).Resume(ctx, name)
				if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Field("creator", new(string)) {
					return exit.Hinted(err, "To run it with your own permissions, add --take-over.")
				}
				return err
			})
		},
	}
	cmd.Flags().BoolVar(&takeOver, "take-over", false, "run with your permissions from now on")
	return cmd
}

// takeOver stores the definition of a connector again. It passes the JSON on unchanged, because the broker may know
// settings that this program does not.
func (k Kind[Spec, Status]) takeOver(ctx context.Context, c *client.Client, name string) error {
	connectors := client.AnyConnectors{Client: c, Kind: k.Kind}
	found, err := connectors.Describe(ctx, name)
	if err != nil {
		return err
	}
	if found.Spec == nil {
		return fmt.Errorf("the definition of %s %s is hidden; taking it over needs the permission describe_configs", k.Kind, name)
	}
	_, err = connectors.Put(ctx, name, *found.Spec, client.IfVersion(found.Version))
	return err
}
