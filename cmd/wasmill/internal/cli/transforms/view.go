package transforms

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api/health"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) viewCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "view",
		Short: "Create, list, show and delete views",
		Long: `Create, list, show and delete views. A view is a read-only topic name: a topic seen through a
pipeline that runs when records are read. Records keep their offsets.`,
		Example: `  wasmill view create orders-public --topic orders --stage pii
  wasmill consume orders-public`,
	})
	var condition conditionFlag
	remove := a.DeleteCommand("view", "Delete views, keeping their topics", "  wasmill view delete orders-public", a.Arguments(completion.Views),
		func(ctx context.Context, c *client.Client, name string) error {
			return c.DeleteView(ctx, name, condition.conditions()...)
		})
	condition.registerDelete(remove)
	cmd.AddCommand(a.viewCreate(), a.viewList(), a.viewGet(), a.viewSkip(), remove)
	cmd.AddCommand(a.acknowledge("view", "VIEW", "view acknowledge orders-public", completion.Views, client.Discards.AcknowledgeView))
	return cmd
}

func (a commands) viewCreate() *cobra.Command {
	var f stageFlags
	var condition conditionFlag
	var topic, hiddenRows string
	cmd := &cobra.Command{
		Use:     "create VIEW",
		Aliases: []string{"set"},
		Short:   "Create or replace a view",
		Long:    "Create or replace a view.\n" + checkHelp + stageHelp,
		Example: `  wasmill view create orders-public --topic orders --stage pii
  wasmill view create big-orders --topic orders --stage 'filter,config={"keep":"value.total >= 1000"}'`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Views),
		RunE: func(cmd *cobra.Command, given []string) error {
			in, err := f.readAll(cmd, a.In)
			if err != nil {
				return err
			}
			if topic == "" {
				topic = in.Topic
			}
			if topic == "" {
				return exit.Usagef(cmd, "specify the topic with --topic")
			}
			spec := client.ViewSpec{Topic: topic, Stages: in.Stages, HiddenRows: cmp.Or(hiddenRows, in.HiddenRows)}
			return a.WithClient(func(c *client.Client) error {
				v, err := c.PutViewSpec(cmd.Context(), given[0], spec, condition.conditions()...)
				if err != nil {
					return err
				}
				return a.showView(v)
			})
		},
	}
	f.register(cmd, a.Env)
	condition.registerPut(cmd)
	cmd.Flags().StringVarP(&topic, "topic", "t", "", "source topic of the view")
	cmd.Flags().StringVar(&hiddenRows, "hidden-rows", "", "what readers get for a hidden row of a compacted topic: tombstone, which reveals its key, or omit (default: unchanged)")
	completion.Values(cmd, "hidden-rows", client.HiddenRowsTombstone, client.HiddenRowsOmit)
	completion.Flag(cmd, "topic", a.Names(completion.Topics))
	return cmd
}

func (a commands) viewList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the views",
		Example: "  wasmill view list",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				views, err := c.Views(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("views", views), func(w io.Writer) error {
					if len(views) == 0 {
						a.Say("No views yet. Create one with 'wasmill view create NAME --topic TOPIC --stage MODULE'.")
						return nil
					}
					t := display.NewTable(table.Row{"view", "topic", "version", "stages", "updated", "records"}, 3)
					for _, v := range views {
						t.AppendRow(table.Row{v.Name, v.Topic, v.Version, stageNames(v.Stages), display.When(v.UpdatedAt), accountSummary(v.Account)})
					}
					return display.Render(w, t)
				})
			})
		},
	}
}

func (a commands) viewGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get VIEW",
		Short:             "Show a view",
		Example:           "  wasmill view get orders-public",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Views),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				v, err := c.View(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.showView(v)
			})
		},
	}
}

func (a commands) showView(v *client.View) error {
	defer printWarnings(a.Err, v.Warnings)
	unescapeConfigs(v.Stages)
	return a.Output(v, func(w io.Writer) error {
		fmt.Fprintf(w, "View     %s\nTopic    %s\nVersion  %d\nUpdated  %s\n\n", v.Name, v.Topic, v.Version, display.When(v.UpdatedAt))
		if v.HiddenRows != "" {
			fmt.Fprintf(w, "Hidden rows: %s\n\n", v.HiddenRows)
		}
		if v.Stop != nil {
			fmt.Fprintf(w, "Its %s\n\n", display.Plain(health.DescribeStop(v.Stop)))
		}
		if len(v.Skips) > 0 {
			fmt.Fprintf(w, "It skips %s.\n\n", display.Plural(int64(len(v.Skips)), "record"))
		}
		if err := a.pipelineTables(w, v.Stages, v.Error, v.Stats, v.Failures); err != nil {
			return err
		}
		return accountTable(w, v.Account)
	})
}
