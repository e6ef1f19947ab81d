package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a *app) topicCommand() *cobra.Command {
	cmd := asGroup(&cobra.Command{
		Use:   "topic",
		Short: "Create, list, describe, alter, purge and delete topics",
		Example: `  wasmill topic create orders --partitions 4 --config retention.ms=604800000
  wasmill topic list
  wasmill topic describe orders --json`,
	})
	cmd.AddCommand(a.topicCreate(), a.topicList(), a.topicDescribe(), a.topicAlter(), a.topicPurge(), a.topicDelete())
	return cmd
}

func (a *app) topicCreate() *cobra.Command {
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
		Args: args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			spec.Name = given[0]
			if cleanup != "" {
				config = append(config, "cleanup.policy="+cleanup)
			}
			if spec.Config, err = pairs(cmd, "--config", config); err != nil {
				return err
			}
			return a.withClient(func(c *client.Client) error {
				t, err := c.CreateTopic(cmd.Context(), spec)
				if ifAbsent && client.IsCode(err, errcode.TopicAlreadyExists) {
					t, err = c.Topic(cmd.Context(), spec.Name)
				}
				if err != nil {
					return err
				}
				return a.output(t, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "topic %s has %s\n", t.Name, plural(int64(t.Partitions), "partition"))
					return err
				})
			})
		},
	}
	f := cmd.Flags()
	f.Int32VarP(&spec.Partitions, "partitions", "p", 0, "number of partitions (default: the broker's, 1)")
	f.Int16Var(&spec.Replication, "replication", 0, "replicas per partition, each on a different broker (default: 3, or 1 with fewer than three brokers)")
	f.StringVar(&cleanup, "cleanup", "", "cleanup policy: delete (remove old records), compact (keep the latest record per key) or compact,delete (default: delete)")
	completeFlag(cmd, "cleanup", cobra.FixedCompletions([]string{"delete", "compact", "compact,delete"}, cobra.ShellCompDirectiveNoFileComp))
	f.StringArrayVarP(&config, "config", "c", nil, "KEY=VALUE, repeatable")
	completeFlag(cmd, "config", a.names(topicConfigPairs))
	f.BoolVar(&ifAbsent, "if-absent", false, "succeed if the topic already exists")
	return cmd
}

func (a *app) topicList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the topics",
		Example: "  wasmill topic list\n  wasmill topic list --json",
		Args:    args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(func(c *client.Client) error {
				topics, err := c.Topics(cmd.Context())
				if err != nil {
					return err
				}
				return a.output(listOf("topics", topics), func(w io.Writer) error { return a.topicTable(w, topics) })
			})
		},
	}
}

func (a *app) topicTable(w io.Writer, topics []client.Topic) error {
	if len(topics) == 0 {
		a.say("No topics yet. Create one with 'wasmill topic create NAME'.")
		return nil
	}
	t := a.newTable(table.Row{"topic", "partitions", "replication", "records", "size", "pipeline", "created", "state"}, 2, 3, 4, 5)
	for _, tp := range topics {
		pipeline := "-"
		if tp.PipelineVersion > 0 {
			pipeline = fmt.Sprintf("v%d", tp.PipelineVersion)
		}
		state := ""
		if tp.Failing > 0 {
			state = fmt.Sprintf("%d of %d partitions fail: wasmill topic describe %s", tp.Failing, tp.Partitions, tp.Name)
		}
		t.AppendRow(table.Row{tp.Name, tp.Partitions, tp.Replication, count(tp.Records), size(tp.SizeBytes), pipeline, when(tp.CreatedAt), orOK(state)})
	}
	return render(w, t)
}

func (a *app) topicDescribe() *cobra.Command {
	return &cobra.Command{
		Use:               "describe TOPIC",
		Short:             "Show a topic's configuration and the state of its partitions",
		Example:           "  wasmill topic describe orders\n  wasmill topic describe orders --json | jq '.partition_state[].high_watermark'",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.withClient(func(c *client.Client) error {
				t, err := c.Topic(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.output(t, func(w io.Writer) error { return a.describeTopic(w, t) })
			})
		},
	}
}

func (a *app) describeTopic(w io.Writer, t *client.Topic) error {
	pipeline := "none"
	if t.PipelineVersion > 0 {
		pipeline = fmt.Sprintf("version %d", t.PipelineVersion)
	}
	fmt.Fprintf(w, "Topic        %s (id %d)\nPartitions   %d\nReplication  %d\nPipeline     %s\nCreated      %s\n\n",
		t.Name, t.ID, t.Partitions, t.Replication, pipeline, when(t.CreatedAt))
	config := a.newTable(table.Row{"config", "value", "source"})
	for _, key := range slices.Sorted(maps.Keys(t.Effective)) {
		source := "default"
		if _, set := t.Config[key]; set {
			source = "set"
		}
		config.AppendRow(table.Row{key, t.Effective[key], source})
	}
	if err := render(w, config); err != nil {
		return err
	}
	fmt.Fprintln(w)
	parts := a.newTable(
		table.Row{"partition", "leader", "replicas", "in sync", "start", "end", "records", "size", "state"}, 1, 5, 6, 7, 8)
	brokers := func(ids []string) string { return cmp.Or(strings.Join(ids, ","), "-") }
	for i, p := range t.State {
		var at client.PartitionReplicas
		if i < len(t.Replicas) { // older brokers do not report them
			at = t.Replicas[i]
		}
		parts.AppendRow(table.Row{p.Partition, p.Leader, brokers(at.Replicas), brokers(at.InSync), p.LogStartOffset, p.HighWatermark,
			count(p.HighWatermark - p.LogStartOffset), size(p.SizeBytes), partitionState(p)})
	}
	return render(w, parts)
}

// partitionState is a partition's state, with what is wrong with it.
func partitionState(p client.PartitionState) string {
	if p.Error == "" {
		return p.State
	}
	return p.State + ": " + p.Error
}

func (a *app) topicAlter() *cobra.Command {
	var change client.TopicChange
	var config, reset []string
	cmd := &cobra.Command{
		Use:   "alter TOPIC",
		Short: "Change a topic's configuration, partition count or replication factor",
		Long: `Change a topic's configuration, partition count or replication factor.

Adding partitions changes the key-to-partition mapping for new records.`,
		Example: `  wasmill topic alter orders --config retention.ms=86400000
  wasmill topic alter orders --reset retention.ms
  wasmill topic alter orders --partitions 16
  wasmill topic alter orders --replication 3`,
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			set, err := pairs(cmd, "--config", config)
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
				return usage(cmd, "nothing to change: give --partitions, --replication, --config or --reset")
			}
			return a.withClient(func(c *client.Client) error {
				t, err := c.AlterTopic(cmd.Context(), given[0], change)
				if err != nil {
					return err
				}
				return a.output(t, func(w io.Writer) error { return a.describeTopic(w, t) })
			})
		},
	}
	f := cmd.Flags()
	f.Int32VarP(&change.Partitions, "partitions", "p", 0, "new number of partitions; can only increase")
	f.Int16Var(&change.Replication, "replication", 0, "new replication factor; replicas are added or removed in the background")
	f.StringArrayVarP(&config, "config", "c", nil, "KEY=VALUE to set, repeatable")
	f.StringArrayVar(&reset, "reset", nil, "KEY to reset to its default, repeatable")
	completeFlag(cmd, "config", a.names(topicConfigPairs))
	completeFlag(cmd, "reset", a.names(topicConfig))
	return cmd
}

func (a *app) topicDelete() *cobra.Command {
	return a.deleteCommand("topic", "Delete topics and their records",
		"  wasmill topic delete orders", a.arguments(topics),
		func(ctx context.Context, c *client.Client, name string) error { return c.DeleteTopic(ctx, name) })
}

// deleteCommand deletes things by name, one after the other, and as many as can be.
func (a *app) deleteCommand(kind, short, example string, complete cobra.CompletionFunc,
	del func(context.Context, *client.Client, string) error) *cobra.Command {
	return &cobra.Command{
		Use:               fmt.Sprintf("delete %s...", strings.ToUpper(kind)),
		Aliases:           []string{"rm"},
		Short:             short,
		Example:           example,
		Args:              args(1, -1),
		ValidArgsFunction: complete,
		RunE:              func(cmd *cobra.Command, names []string) error { return a.each(cmd.Context(), "deleted", names, del) },
	}
}

// each does something with everything that is named, and says with what it is done; a failure keeps it from nothing else.
func (a *app) each(ctx context.Context, what string, names []string, do func(context.Context, *client.Client, string) error) error {
	return a.withClient(func(c *client.Client) error {
		var done []string
		var errs []error
		for _, name := range names {
			if err := do(ctx, c, name); err != nil {
				errs = append(errs, err)
			} else {
				done = append(done, name)
			}
		}
		if len(done) == 0 {
			return errors.Join(errs...)
		}
		err := a.output(map[string]any{what: done}, func(w io.Writer) error {
			_, err := fmt.Fprintf(w, "%s %s\n", what, strings.Join(done, ", "))
			return err
		})
		return errors.Join(err, inPart(errors.Join(errs...)))
	})
}
