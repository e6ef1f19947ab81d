package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// purged is what became of one partition.
type purged struct {
	Partition      int32 `json:"partition"`
	Deleted        int64 `json:"deleted"` // offsets
	LogStartOffset int64 `json:"log_start_offset"`
}

func (a *app) topicPurge() *cobra.Command {
	var before string
	var partitions []int32
	cmd := &cobra.Command{
		Use:   "purge TOPIC",
		Short: "Delete a topic's oldest records, or all its records",
		Long: `Delete a topic's oldest records, or all its records. Offsets are not reset. This cannot be undone. Disk
space is reclaimed during log maintenance.

--before is latest for all records, an offset, a time (2026-01-31T08:00:00Z), or a relative time (-7d).`,
		Example:           "  wasmill topic purge orders --before -7d\n  wasmill topic purge orders --partition 0 --before 1200\n  wasmill topic purge orders --before latest",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			if before == "" {
				return usage(cmd, "specify which records to delete: --before latest for all, an offset or a time")
			}
			at, err := parsePlace(before, time.Now())
			if err != nil {
				return usage(cmd, "--before: %w", err)
			}
			return a.withClient(func(c *client.Client) error {
				t, err := c.Topic(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				for _, p := range partitions {
					if p < 0 || p >= t.Partitions {
						return usage(cmd, "--partition %d: %s has partitions 0 to %d", p, t.Name, t.Partitions-1)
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
				return errors.Join(a.showPurged(t.Name, done), inPart(errors.Join(errs...)))
			})
		},
	}
	cmd.Flags().StringVar(&before, "before", "", "delete records before this position")
	cmd.Flags().Int32SliceVarP(&partitions, "partition", "p", nil, "partitions to purge, comma-separated (default all)")
	complete(cmd, "before", client.Latest, "-7d")
	return cmd
}

func (a *app) showPurged(topic string, done []purged) error {
	return a.output(map[string]any{"topic": topic, "partitions": done}, func(w io.Writer) error {
		t := a.newTable(table.Row{"partition", "deleted", "start"}, 1, 2, 3)
		total := int64(0)
		for _, p := range done {
			t.AppendRow(table.Row{p.Partition, count(p.Deleted), p.LogStartOffset})
			total += p.Deleted
		}
		if err := render(w, t); err != nil {
			return err
		}
		_, err := fmt.Fprintf(w, "\n%s of %s deleted\n", plural(total, "record"), topic)
		return err
	})
}
