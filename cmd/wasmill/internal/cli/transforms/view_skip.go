package transforms

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) viewSkip() *cobra.Command {
	var skip api.ViewSkip
	cmd := &cobra.Command{
		Use:   "skip VIEW",
		Short: "Let all readers of a view pass a record that it cannot process",
		Long: `Let all readers of a view pass a record that it cannot process. The view omits that record whenever a stage
fails on it or rejects it. 'wasmill status' names the partition and offset. The record stays in its topic.`,
		Example:           "  wasmill view skip orders-public --partition 0 --offset 41",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Views),
		RunE: func(cmd *cobra.Command, given []string) error {
			if f := cmd.Flags(); !f.Changed("partition") || !f.Changed("offset") {
				return exit.Usagef(cmd, "specify the record with --partition and --offset")
			}
			return a.WithClient(func(c *client.Client) error {
				if err := (client.Discards{Client: c}).SkipInView(cmd.Context(), given[0], skip); err != nil {
					return err
				}
				return a.Output(skip, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "View %s no longer stops at offset %d of partition %d.\n", given[0], skip.Offset, skip.Partition)
					return err
				})
			})
		},
	}
	cmd.Flags().Int32VarP(&skip.Partition, "partition", "p", 0, "partition of the record")
	cmd.Flags().Int64Var(&skip.Offset, "offset", 0, "offset of the record")
	return cmd
}
