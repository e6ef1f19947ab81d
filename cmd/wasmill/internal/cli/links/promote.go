package links

import (
	"fmt"
	"io"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) promoteCommand() *cobra.Command {
	var request api.LinkPromotion
	cmd := &cobra.Command{
		Use:   "promote LINK",
		Short: "Make linked topics writable",
		Long: `Make linked topics writable, and stop copying them. This cannot be undone. Stop the producers at the
source first: the promotion is refused unless every record has been copied. Without --topics, the link is
then paused.

If the source is lost, --force promotes the topics as they are, and reports what may be missing.`,
		Example:           "  wasmill link promote legacy --topics orders\n  wasmill link promote legacy --force",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(kind.Names),
		RunE: func(cmd *cobra.Command, given []string) error {
			if cmd.Flags().Changed("topics") && len(request.Topics) == 0 { // such as an unset variable
				return exit.Usagef(cmd, "--topics is empty; omit it to promote all topics")
			}
			return a.WithClient(func(c *client.Client) error {
				promoted, err := c.Links().Promote(cmd.Context(), given[0], request)
				if client.IsCode(err, errcode.LinkLagging) {
					return exit.Hinted(err, "To promote without the missing records, add --force.")
				}
				if err != nil {
					return err
				}
				return a.Output(promoted, func(w io.Writer) error { return showPromoted(w, promoted) })
			})
		},
	}
	cmd.Flags().StringSliceVar(&request.Topics, "topics", nil, "topics to promote (default: all)")
	cmd.Flags().BoolVar(&request.Force, "force", false, "promote although the source is unreachable or records are missing")
	return cmd
}

func showPromoted(w io.Writer, p *api.LinkPromoted) error {
	count := display.Plural(int64(len(p.Topics)), "topic")
	if p.Complete {
		fmt.Fprintf(w, "Promoted %s. The source has no further records.\n", count)
	} else {
		fmt.Fprintf(w, "Promoted %s. The source's records from these offsets on may be missing:\n\n", count)
		out := display.NewTable(table.Row{"partition", "from offset", "known to be missing", "source seen"}, 2, 3)
		for _, t := range p.Topics {
			for _, part := range t.Partitions {
				row := table.Row{fmt.Sprintf("%s/%d", t.Name, part.Partition), part.NextOffset, "unknown", "-"}
				if part.NextOffset < 0 {
					row[1] = "unknown"
				}
				if part.Lag >= 0 {
					row[2], row[3] = display.Count(part.Lag), display.When(part.SeenAt)
				}
				out.AppendRow(row)
			}
		}
		if err := display.Render(w, out); err != nil {
			return err
		}
	}
	for _, warning := range p.Warnings {
		fmt.Fprintf(w, "Warning: %s\n", display.Plain(warning))
	}
	return nil
}
