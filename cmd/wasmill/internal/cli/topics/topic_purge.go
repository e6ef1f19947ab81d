package topics

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// purged is what became of one partition.
type purged struct {
	Partition      int32 `json:"partition"`
	Deleted        int64 `json:"deleted"` // offsets
	LogStartOffset int64 `json:"log_start_offset"`
}

func (a commands) topicPurge() *cobra.Command {
	var before string
	var partitions []int32
	cmd := &cobra.Command{
		Use:   "purge TOPIC",
		Short: "Delete a topic's oldest records, or all its records",
		Long: `Delete a topic's oldest records, or all its records. Offsets are not reset. This cannot be undone. The
records leave the brokers' disks within 12 maintenance intervals, which is 6 minutes by default.
On a compacted topic, they can stay until min.compaction.lag.ms has passed.

--before is latest for all records, an offset, a time (2026-01-31T08:00:00Z), or a relative time (-7d).`,
		Example:           "  wasmill topic purge orders --before -7d\n  wasmill topic purge orders --partition 0 --before 1200\n  wasmill topic purge orders --before latest",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			if before == "" {
				return exit.Usagef(cmd, "specify which records to delete: --before latest for all, an offset or a time")
			}
			at, err := cmdline.ParsePlace(before, time.Now())
			if err != nil {
				return exit.Usagef(cmd, "--before: %w", err)
			}
			return a.WithClient(func(c *client.Client) error {
				t, err := c.Topic(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				for _, p := range partitions {
					if p < 0 || p >= t.Partitions {
						return exit.Usagef(cmd, "--partition %d: %s has partitions 0 to %d", p, t.Name, t.Partitions-1)
					}
				}
				var done []purged
				var errs []error
				for _, p := range t.State {
					if partitions != nil && !slices.Contains(partitions, p.Partition) {
						continue
					}
					start, err := c.DeleteRecords(cmd.Context(), t.Name, p.Partition, at)
					if err != nil {
						errs = append(errs, err)
						continue
					}
					done = append(done, purged{p.Partition, start - p.LogStartOffset, start})
				}
				if len(done) == 0 {
					return errors.Join(errs...)
				}
				return errors.Join(a.showPurged(t.Name, done), exit.InPart(errors.Join(errs...)))
			})
		},
	}
	cmd.Flags().StringVar(&before, "before", "", "delete records before this position")
	cmd.Flags().Int32SliceVarP(&partitions, "partition", "p", nil, "partitions to purge, comma-separated (default all)")
	completion.Values(cmd, "before", client.Latest, "-7d")
	return cmd
}

func (a commands) showPurged(topic string, done []purged) error {
	return a.Output(map[string]any{"topic": topic, "partitions": done}, func(w io.Writer) error {
		t := display.NewTable(table.Row{"partition", "deleted", "start"}, 1, 2, 3)
		total := int64(0)
		for _, p := range done {
			t.AppendRow(table.Row{p.Partition, display.Count(p.Deleted), p.LogStartOffset})
			total += p.Deleted
		}
		if err := display.Render(w, t); err != nil {
			return err
		}
		_, err := fmt.Fprintf(w, "\n%s of %s deleted\n", display.Plural(total, "record"), topic)
		return err
	})
}
