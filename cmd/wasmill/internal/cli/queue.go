package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func queues(ctx context.Context, c *client.Client, _ string) ([]string, error) {
	all, err := c.Queues(ctx)
	return namesOf(all, func(q client.Queue) string { return q.Name }), err
}

func (a *app) queueCommand() *cobra.Command {
	cmd := asGroup(&cobra.Command{
		Use:   "queue",
		Short: "Create, consume and inspect work queues",
		Long: `Create, consume and inspect work queues. A queue leases each record of a topic to one of its consumers,
and redelivers the record unless that consumer acknowledges it.`,
		Example: `  wasmill queue set mailer --topic mails --dead-letter-topic mails-failed
  wasmill queue work mailer -- ./send-mail
  wasmill queue get mailer`,
	})
	cmd.AddCommand(a.queueSet(), a.queueList(), a.queueGet(), a.queueWork(), a.queueReceive(),
		a.deleteCommand("queue", "Delete work queues; their topics keep the records", "  wasmill queue delete mailer", a.arguments(queues),
			func(ctx context.Context, c *client.Client, name string) error { return c.DeleteQueue(ctx, name) }))
	cmd.AddCommand(a.queueSettlements()...)
	return cmd
}

func (a *app) queueSet() *cobra.Command {
	var spec client.QueueSpec
	var lease time.Duration
	cmd := &cobra.Command{
		Use:               "set QUEUE",
		Aliases:           []string{"create"},
		Short:             "Create a work queue, or replace all its settings",
		Example:           "  wasmill queue set mailer --topic mails --lease 2m --max-deliveries 3 --dead-letter-topic mails-failed",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(queues),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			if spec.Topic == "" {
				return usage(cmd, "specify the topic or view with --topic")
			}
			if spec.Start, err = parsePlace(spec.Start, time.Now()); err != nil {
				return usage(cmd, "--from: %w", err)
			}
			spec.LeaseMS = lease.Milliseconds()
			return a.withClient(func(c *client.Client) error { return a.showQueue(c.PutQueue(cmd.Context(), given[0], spec)) })
		},
	}
	fl := cmd.Flags()
	fl.StringVarP(&spec.Topic, "topic", "t", "", "topic or view")
	fl.StringVar(&spec.Start, "from", client.Earliest, "start position of a new queue: earliest, latest, a time, or a relative time (-1h)")
	fl.DurationVar(&lease, "lease", 0, "lease duration for each record (default 30s)")
	fl.Int32Var(&spec.MaxDeliveries, "max-deliveries", 0, "failed deliveries after which a record is dead (default 5 with a dead-letter topic, else no limit)")
	fl.StringVar(&spec.DeadLetterTopic, "dead-letter-topic", "", "topic for dead records; without one they are discarded")
	fl.Int64Var(&spec.MaxPending, "max-pending", 0, "maximum number of delivered but unfinished records (default 10000)")
	completeFlag(cmd, "topic", a.names(topics, views))
	completeFlag(cmd, "dead-letter-topic", a.names(topics))
	complete(cmd, "from", client.Earliest, client.Latest, "-1h")
	return cmd
}

func (a *app) queueList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the work queues with their backlog",
		Example: "  wasmill queue list",
		Args:    args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(func(c *client.Client) error {
				all, err := c.Queues(cmd.Context())
				if err != nil {
					return err
				}
				return a.output(listOf("queues", all), func(w io.Writer) error {
					if len(all) == 0 {
						a.say("No work queues yet. Create one with 'wasmill queue set QUEUE --topic TOPIC'.")
						return nil
					}
					t := a.newTable(table.Row{"queue", "topic", "available", "leased", "delayed", "dead"}, 3, 4, 5, 6)
					for _, q := range all {
						t.AppendRow(backlogRow(q.Backlog, q.Name, q.Topic))
					}
					return render(w, t)
				})
			})
		},
	}
}

func backlogRow(b client.QueueBacklog, first ...any) table.Row {
	return append(first, count(b.Available), count(b.Leased), count(b.Delayed), count(b.Dead))
}

func (a *app) queueGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get QUEUE",
		Aliases:           []string{"describe"},
		Short:             "Show the settings of a work queue, and its backlog by partition",
		Example:           "  wasmill queue get mailer",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(queues),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.withClient(func(c *client.Client) error { return a.showQueue(c.Queue(cmd.Context(), given[0])) })
		},
	}
}

// showQueue prints the result of a call that describes a queue.
func (a *app) showQueue(q *client.Queue, err error) error {
	if err != nil {
		return err
	}
	return a.output(q, func(w io.Writer) error {
		limit := "no limit"
		if q.MaxDeliveries > 0 {
			limit = "at most " + count(q.MaxDeliveries)
		}
		fmt.Fprintf(w, "Queue         %s\nTopic         %s\nLease         %s\nDeliveries    %s\nDead letters  %s\nPending       at most %s\nBacklog       %s\n\n",
			q.Name, q.Topic, time.Duration(q.LeaseMS)*time.Millisecond, limit, cmp.Or(q.DeadLetterTopic, "(discarded)"), count(q.MaxPending),
			plural(q.Backlog.Total, "record"))
		t := a.newTable(table.Row{"partition", "next", "end", "available", "leased", "delayed", "dead"}, 1, 2, 3, 4, 5, 6, 7)
		for _, p := range q.Partitions {
			t.AppendRow(backlogRow(p.Backlog, p.Partition, p.NextOffset, p.HighWatermark))
		}
		return render(w, t)
	})
}
