package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func groups(ctx context.Context, c *client.Client, _ string) ([]string, error) {
	all, err := c.Groups(ctx)
	return namesOf(all, func(g client.Group) string { return plain(g.Name) }), err
}

func (a *app) groupCommand() *cobra.Command {
	cmd := asGroup(&cobra.Command{
		Use:   "group",
		Short: "List, show, reset and delete consumer groups",
		Long: `List, show, reset and delete consumer groups. The members of a group share the partitions of topics, and
the group stores their committed offsets. A group is created when its first member joins.`,
		Example: `  wasmill consume orders --group billing
  wasmill group get billing
  wasmill group reset billing --topic orders --to -1h`,
	})
	cmd.AddCommand(a.groupList(), a.groupGet(), a.groupReset(),
		a.deleteCommand("group", "Delete empty consumer groups and their committed offsets", "  wasmill group delete billing", a.arguments(groups),
			func(ctx context.Context, c *client.Client, name string) error { return c.DeleteGroup(ctx, name) }))
	return cmd
}

func (a *app) groupList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the consumer groups",
		Example: "  wasmill group list",
		Args:    args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(func(c *client.Client) error {
				all, err := c.Groups(cmd.Context())
				if err != nil {
					return err
				}
				return a.output(listOf("groups", all), func(w io.Writer) error {
					if len(all) == 0 {
						a.say("No consumer groups yet. Create one with 'wasmill consume TOPIC --group GROUP'; 'wasmill group get GROUP' shows it.")
						return nil
					}
					t := a.newTable(table.Row{"group", "state", "members", "lag"}, 3, 4)
					for _, g := range all {
						t.AppendRow(table.Row{plain(g.Name), g.State, g.MemberCount, count(g.Lag)})
					}
					return render(w, t)
				})
			})
		},
	}
}

func (a *app) groupGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get GROUP",
		Aliases:           []string{"describe"},
		Short:             "Show a consumer group's assignments, offsets and lag",
		Example:           "  wasmill group get billing",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(groups),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.withClient(func(c *client.Client) error {
				g, err := c.Group(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.output(g, func(w io.Writer) error {
					fmt.Fprintf(w, "Group    %s\nState    %s\nMembers  %d\nLag      %s\n\n", plain(g.Name), g.State, g.MemberCount, plural(g.Lag, "record"))
					t := a.newTable(table.Row{"topic", "partition", "committed", "end", "lag", "member"}, 2, 3, 4, 5)
					for _, p := range g.Partitions {
						committed := any(p.Offset)
						if p.Offset < 0 {
							committed = "-"
						}
						t.AppendRow(table.Row{p.Topic, p.Partition, committed, p.HighWatermark, count(p.Lag), plain(p.Member)})
					}
					return render(w, t)
				})
			})
		},
	}
}

func (a *app) groupReset() *cobra.Command {
	var topic, to string
	var partitions []int32
	cmd := &cobra.Command{
		Use:   "reset GROUP",
		Short: "Reset a consumer group's offsets for a topic",
		Long: `Reset a consumer group's offsets for a topic. Active members continue from the new offsets immediately.
Kafka consumers must be stopped first. If the group does not exist, it is created with these offsets.

--to is earliest, latest, an offset, a time (2026-01-31T08:00:00Z), or a relative time (-1h).`,
		Example:           "  wasmill group reset billing --topic orders --to earliest\n  wasmill group reset billing --topic orders --partition 2 --to 1200",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(groups),
		RunE: func(cmd *cobra.Command, given []string) error {
			if topic == "" || to == "" {
				return usage(cmd, "specify the topic with --topic and the position with --to")
			}
			place, err := parsePlace(to, time.Now())
			if err != nil {
				return usage(cmd, "--to: %w", err)
			}
			return a.withClient(func(c *client.Client) error {
				set, err := c.ResetGroup(cmd.Context(), given[0], client.GroupReset{Topic: topic, Partitions: partitions, To: place})
				if err != nil {
					return err
				}
				return a.output(map[string]any{"group": given[0], "offsets": set}, func(w io.Writer) error {
					t := a.newTable(table.Row{"topic", "partition", "committed"}, 2, 3)
					for _, o := range set {
						t.AppendRow(table.Row{o.Topic, o.Partition, o.Offset})
					}
					return render(w, t)
				})
			})
		},
	}
	cmd.Flags().StringVarP(&topic, "topic", "t", "", "topic or view")
	cmd.Flags().StringVar(&to, "to", "", "position to resume from")
	cmd.Flags().Int32SliceVarP(&partitions, "partition", "p", nil, "partitions to set, comma-separated (default all)")
	completeFlag(cmd, "topic", a.names(topics, views))
	complete(cmd, "to", client.Earliest, client.Latest, "-1h")
	return cmd
}
