package consumers

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func queues(ctx context.Context, c *client.Client, _ string) ([]string, error) {
	all, err := c.Queues(ctx)
	return completion.NamesOf(all, func(q client.Queue) string { return q.Name }), err
}

func (a commands) queueCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "queue",
		Short: "Create, consume and inspect work queues",
		Long: `Create, consume and inspect work queues. A queue leases each record of a topic to one of its consumers,
and redelivers the record unless that consumer acknowledges it.`,
		Example: `  wasmill queue set mailer --topic mails --dead-letter-topic mails-failed
  wasmill queue work mailer -- ./send-mail
  wasmill queue get mailer`,
	})
	cmd.AddCommand(a.queueSet(), a.queueList(), a.queueGet(), a.queueWork(), a.queueReceive(),
		a.DeleteCommand("queue", "Delete work queues; their topics keep the records", "  wasmill queue delete mailer", a.Arguments(queues),
			func(ctx context.Context, c *client.Client, name string) error { return c.DeleteQueue(ctx, name) }))
	cmd.AddCommand(a.queueSettlements()...)
	return cmd
}

func (a commands) queueSet() *cobra.Command {
	var spec client.QueueSpec
	var lease time.Duration
	cmd := &cobra.Command{
		Use:               "set QUEUE",
		Aliases:           []string{"create"},
		Short:             "Create a work queue, or replace all its settings",
		Example:           "  wasmill queue set mailer --topic mails --lease 2m --max-deliveries 3 --dead-letter-topic mails-failed",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(queues),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			if spec.Topic == "" {
				return exit.Usagef(cmd, "specify the topic or view with --topic")
			}
			if spec.Start, err = cmdline.ParsePlace(spec.Start, time.Now()); err != nil {
				return exit.Usagef(cmd, "--from: %w", err)
			}
			spec.LeaseMS = lease.Milliseconds()
			return a.WithClient(func(c *client.Client) error { return a.showQueue(c.PutQueue(cmd.Context(), given[0], spec)) })
		},
	}
	fl := cmd.Flags()
	fl.StringVarP(&spec.Topic, "topic", "t", "", "topic or view")
	fl.StringVar(&spec.Start, "from", client.Earliest, "start position of a new queue: earliest, latest, a time, or a relative time (-1h)")
	fl.DurationVar(&lease, "lease", 0, "lease duration for each record (default 30s)")
	fl.Int32Var(&spec.MaxDeliveries, "max-deliveries", 0, "failed deliveries after which a record is dead (default 5 with a dead-letter topic, else no limit)")
	fl.StringVar(&spec.DeadLetterTopic, "dead-letter-topic", "", "topic for dead records; without one they are discarded")
	fl.Int64Var(&spec.MaxPending, "max-pending", 0, "maximum number of delivered but unfinished records (default 10000)")
	fl.StringVar(&spec.DueHeader, "due-header", "", "record header with the due time of a delayed job; 'produce --delay' writes deliver-at")
	completion.Flag(cmd, "topic", a.Names(completion.Topics, completion.Views))
	completion.Flag(cmd, "dead-letter-topic", a.Names(completion.Topics))
	completion.Values(cmd, "from", client.Earliest, client.Latest, "-1h")
	return cmd
}

func (a commands) queueList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the work queues with their backlog",
		Example: "  wasmill queue list",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				all, err := c.Queues(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("queues", all), func(w io.Writer) error {
					if len(all) == 0 {
						a.Say("No work queues yet. Create one with 'wasmill queue set QUEUE --topic TOPIC'.")
						return nil
					}
					t := display.NewTable(table.Row{"queue", "topic", "available", "leased", "delayed", "dead"}, 3, 4, 5, 6)
					for _, q := range all {
						t.AppendRow(backlogRow(q.Backlog, q.Name, q.Topic))
					}
					return display.Render(w, t)
				})
			})
		},
	}
}

func backlogRow(b client.QueueBacklog, first ...any) table.Row {
	return append(first, display.Count(b.Available), display.Count(b.Leased), display.Count(b.Delayed), display.Count(b.Dead))
}

func (a commands) queueGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get QUEUE",
		Aliases:           []string{"describe"},
		Short:             "Show the settings of a work queue, and its backlog by partition",
		Example:           "  wasmill queue get mailer",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(queues),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error { return a.showQueue(c.Queue(cmd.Context(), given[0])) })
		},
	}
}

// showQueue prints the result of a call that describes a queue.
func (a commands) showQueue(q *client.Queue, err error) error {
	if err != nil {
		return err
	}
	return a.Output(q, func(w io.Writer) error {
		limit := "no limit"
		if q.MaxDeliveries > 0 {
			limit = "at most " + display.Count(q.MaxDeliveries)
		}
		fmt.Fprintf(w, "Queue         %s\nTopic         %s\nLease         %s\nDeliveries    %s\nDead letters  %s\nPending       at most %s\nBacklog       %s\n",
			q.Name, q.Topic, time.Duration(q.LeaseMS)*time.Millisecond, limit, cmp.Or(q.DeadLetterTopic, "(discarded)"), display.Count(q.MaxPending),
			display.Plural(q.Backlog.Total, "record"))
		if q.ShareGroup != "" {
			fmt.Fprintf(w, "Share group   %s\n", display.EscapeControls(q.ShareGroup))
		}
		if q.DueHeader != "" {
			fmt.Fprintf(w, "Due header    %s\nDelay         at most %s\n",
				display.EscapeControls(q.DueHeader), time.Duration(q.MaxDelayMS)*time.Millisecond)
		}
		if q.DeletedJobs > 0 {
			fmt.Fprintf(w, "Deleted       %s, by retention or a purge\n", display.Plural(q.DeletedJobs, "job"))
		}
		if q.DiscardedJobs > 0 {
			fmt.Fprintf(w, "Discarded     %s, without a dead letter\n", display.Plural(q.DiscardedJobs, "job"))
		}
		fmt.Fprintln(w)
		if q.Problem != "" {
			fmt.Fprintf(w, "Problem: %s\n\n", display.EscapeControls(q.Problem))
		}
		t := display.NewTable(table.Row{"partition", "next", "end", "available", "leased", "delayed", "dead"}, 1, 2, 3, 4, 5, 6, 7)
		for _, p := range q.Partitions {
			t.AppendRow(backlogRow(p.Backlog, p.Partition, p.NextOffset, p.HighWatermark))
		}
		return display.Render(w, t)
	})
}
