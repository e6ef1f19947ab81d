package transforms

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// acknowledge returns the command that acknowledges the discarded records of a write pipeline or a view.
func (a commands) acknowledge(
	what, argument, example string, names completion.Lister, call func(client.Discards, context.Context, string) error,
) *cobra.Command {
	return &cobra.Command{
		Use:   "acknowledge " + argument,
		Short: "Acknowledge the records that a " + what + " has discarded",
		Long: "Acknowledge the records that a " + what + ` has discarded, so that 'wasmill status' no longer reports them.
The counts remain, and the next discarded record is a problem again.`,
		Example:           "  wasmill " + example,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(names),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				if err := call(client.Discards{Client: c}, cmd.Context(), given[0]); err != nil {
					return err
				}
				return a.Output(map[string]string{"acknowledged": given[0]}, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "Acknowledged the discarded records of %s.\n", given[0])
					return err
				})
			})
		},
	}
}
