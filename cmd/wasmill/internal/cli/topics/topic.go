package topics

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) topicCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "topic",
		Short: "Create, list, describe, alter, purge and delete topics",
		Example: `  wasmill topic create orders --partitions 4 --config retention.ms=604800000
  wasmill topic list
  wasmill topic describe orders --json`,
	})
	cmd.AddCommand(a.topicCreate(), a.topicList(), a.topicDescribe(), a.topicAlter(), a.topicCopies(), a.topicPurge(), a.topicDelete())
	return cmd
}

func (a commands) topicCreate() *cobra.Command {
	var spec client.TopicSpec
	var config []string
	var cleanup string
	var ifAbsent bool
	cmd := &cobra.Command{
		Use:   "create TOPIC",
		Short: "Create a topic",
		Example: `  wasmill topic create orders
  wasmill topic create orders --partitions 8 --config flush=relaxed --config retention.bytes=1073741824
  wasmill topic create prices --cleanup compact`,
		Args: cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			spec.Name = given[0]
			if cleanup != "" {
				config = append(config, "cleanup.policy="+cleanup)
			}
			if spec.Config, err = cmdline.Pairs(cmd, "--config", config); err != nil {
				return err
			}
			return a.WithClient(func(c *client.Client) error {
				t, err := c.CreateTopic(cmd.Context(), spec)
				if ifAbsent && client.IsCode(err, errcode.TopicAlreadyExists) {
					if t, err = c.Topic(cmd.Context(), spec.Name); err == nil {
						a.reportExisting(t, spec)
					}
				}
				if err != nil {
					return err
				}
				return a.Output(t, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "topic %s has %s\n", t.Name, display.Plural(int64(t.Partitions), "partition"))
					return err
				})
			})
		},
	}
	f := cmd.Flags()
	f.Int32VarP(&spec.Partitions, "partitions", "p", 0, "number of partitions (default: the broker's, 1)")
	f.Int16Var(&spec.Replication, "replication", 0, "replicas per partition, each on a different broker (default: 3, or 1 with fewer than three brokers)")
	f.StringVar(&cleanup, "cleanup", "", "cleanup policy: delete (remove old records), compact (keep the latest record per key) or compact,delete (default: delete)")
	completion.Flag(cmd, "cleanup", cobra.FixedCompletions([]string{"delete", "compact", "compact,delete"}, cobra.ShellCompDirectiveNoFileComp))
	f.StringArrayVarP(&config, "config", "c", nil, "KEY=VALUE, repeatable")
	completion.Flag(cmd, "config", a.Names(completion.TopicConfigPairs))
	f.BoolVar(&ifAbsent, "if-absent", false, "succeed if the topic already exists, and warn about the given settings that differ")
	return cmd
}

func (a commands) topicList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the topics",
		Example: "  wasmill topic list\n  wasmill topic list --json",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				topics, err := c.Topics(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("topics", topics), func(w io.Writer) error { return a.topicTable(w, topics) })
			})
		},
	}
}

func (a commands) topicTable(w io.Writer, topics []client.Topic) error {
	if len(topics) == 0 {
		a.Say("No topics yet. Create one with 'wasmill topic create NAME'.")
		return nil
	}
	sizes, numeric := table.Row{"size"}, []int{2, 3, 4, 5}
	if slices.ContainsFunc(topics, isTiered) {
		sizes, numeric = table.Row{"local size", "remote size"}, append(numeric, 6)
	}
	t := display.NewTable(slices.Concat(table.Row{"topic", "partitions", "replication", "records"}, sizes,
		table.Row{"pipeline", "created", "state"}), numeric...)
	for _, tp := range topics {
		pipeline := "-"
		if tp.PipelineVersion > 0 {
			pipeline = fmt.Sprintf("v%d", tp.PipelineVersion)
		}
		state := ""
		switch {
		case tp.Failing > 0:
			state = fmt.Sprintf("%d of %d partitions fail: wasmill topic describe %s", tp.Failing, tp.Partitions, tp.Name)
		case tp.TierFailing > 0:
			state = "the tier store fails: wasmill topic describe " + tp.Name
		case tp.Restoring != "":
			state = "its restore is unfinished: wasmill topic describe " + tp.Name
		}
		row := table.Row{tp.Name, tp.Partitions, tp.Replication, display.Count(tp.Records), display.Size(tp.SizeBytes)}
		if isTiered(tp) {
			row = append(row, display.Size(tp.RemoteBytes))
		} else if len(sizes) > 1 {
			row = append(row, "-")
		}
		t.AppendRow(append(row, pipeline, display.When(tp.CreatedAt), display.OrOK(state)))
	}
	return display.Render(w, t)
}

func (a commands) topicDescribe() *cobra.Command {
	return &cobra.Command{
		Use:               "describe TOPIC",
		Short:             "Show a topic's configuration and the state of its partitions",
		Example:           "  wasmill topic describe orders\n  wasmill topic describe orders --json | jq '.partition_state[].high_watermark'",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				t, err := c.Topic(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.Output(t, func(w io.Writer) error { return a.describeTopic(w, t) })
			})
		},
	}
}

func (a commands) describeTopic(w io.Writer, t *client.Topic) error {
	pipeline := "none"
	if t.PipelineVersion > 0 {
		pipeline = fmt.Sprintf("version %d", t.PipelineVersion)
	}
	fmt.Fprintf(w, "Topic        %s (id %d)\nPartitions   %d\nReplication  %d\nPipeline     %s\nCreated      %s\n\n",
		t.Name, t.ID, t.Partitions, t.Replication, pipeline, display.When(t.CreatedAt))
	if t.RetentionSuspended {
		fmt.Fprint(w, "Retention is suspended until all readers have passed the expired records that a link copied.\n\n")
	}
	if t.Restoring != "" {
		fmt.Fprintf(w, "The restore of %s is unfinished, so the topic can be neither read nor written.\n"+
			"A failback finishes it by itself. If 'wasmill restore' or 'wasmill link save' was interrupted, repeat it or delete the topic.\n\n", t.Restoring)
	}
	config := display.NewTable(table.Row{"config", "value", "source"})
	for _, key := range slices.Sorted(maps.Keys(t.Effective)) {
		source := "default"
		if _, set := t.Config[key]; set {
			source = "set"
		}
		config.AppendRow(table.Row{key, t.Effective[key], source})
	}
	if err := display.Render(w, config); err != nil {
		return err
	}
	fmt.Fprintln(w)
	parts := display.NewTable(
		table.Row{"partition", "leader", "replicas", "in sync", "start", "end", "records", "size", "state"}, 1, 5, 6, 7, 8)
	brokers := func(ids []string) string { return cmp.Or(strings.Join(ids, ","), "-") }
	for i, p := range t.State {
		var at client.PartitionReplicas
		if i < len(t.Replicas) { // older brokers do not report them
			at = t.Replicas[i]
		}
		parts.AppendRow(table.Row{p.Partition, cmp.Or(p.Leader, "-"), brokers(at.Replicas), brokers(at.InSync), p.LogStartOffset, p.HighWatermark,
			display.Count(p.HighWatermark - p.LogStartOffset), display.Size(p.SizeBytes), display.PartitionState(p)})
	}
	if err := display.Render(w, parts); err != nil {
		return err
	}
	return describeTier(w, t)
}

func (a commands) topicAlter() *cobra.Command {
	var change client.TopicChange
	var config, reset []string
	cmd := &cobra.Command{
		Use:   "alter TOPIC",
		Short: "Change a topic's configuration, partition count or replication factor",
		Long: `Change a topic's configuration, partition count or replication factor.

Adding partitions changes the key-to-partition mapping for new records. It is refused if keys would move
away from the state of a derivation, or from their rows in a compacted topic.`,
		Example: `  wasmill topic alter orders --config retention.ms=86400000
  wasmill topic alter orders --reset retention.ms
  wasmill topic alter orders --partitions 16
  wasmill topic alter orders --replication 3`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			set, err := cmdline.Pairs(cmd, "--config", config)
			if err != nil {
				return err
			}
			change.Config = make(map[string]*string, len(set)+len(reset))
			for k, v := range set {
				change.Config[k] = &v
			}
			for _, k := range reset {
				change.Config[k] = nil
			}
			if change.Partitions == 0 && change.Replication == 0 && len(change.Config) == 0 {
				return exit.Usagef(cmd, "nothing to change: give --partitions, --replication, --config or --reset")
			}
			return a.WithClient(func(c *client.Client) error {
				t, err := c.AlterTopic(cmd.Context(), given[0], change)
				if err != nil {
					return err
				}
				return a.Output(t, func(w io.Writer) error { return a.describeTopic(w, t) })
			})
		},
	}
	f := cmd.Flags()
	f.Int32VarP(&change.Partitions, "partitions", "p", 0, "new number of partitions; can only increase")
	f.Int16Var(&change.Replication, "replication", 0, "new replication factor; replicas are added or removed in the background")
	f.StringArrayVarP(&config, "config", "c", nil, "KEY=VALUE to set, repeatable")
	f.StringArrayVar(&reset, "reset", nil, "KEY to reset to its default, repeatable")
	completion.Flag(cmd, "config", a.Names(completion.TopicConfigPairs))
	completion.Flag(cmd, "reset", a.Names(completion.TopicConfig))
	return cmd
}

func (a commands) topicDelete() *cobra.Command {
	return a.DeleteCommand("topic", "Delete topics and their records",
		"  wasmill topic delete orders", a.Arguments(completion.Topics),
		func(ctx context.Context, c *client.Client, name string) error { return c.DeleteTopic(ctx, name) })
}
