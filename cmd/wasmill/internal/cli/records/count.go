package records

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) countCommand() *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use:   "count TOPIC|VIEW",
		Short: "Count the records of a topic or a view",
		Long: `Count the records of a topic or a view, or only the records that the flags select. The command reads the
records, so the count is exact even if a pipeline dropped some.
` + selectionHelp,
		Example:           "  wasmill count orders\n  wasmill count orders --from -1h --key customer-17",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics, completion.Views),
		RunE: func(cmd *cobra.Command, given []string) error {
			o, err := s.options(cmd, given[0])
			if err != nil {
				return err
			}
			o.OnRetry = a.Retrying
			return a.WithClient(func(c *client.Client) error {
				k, err := topicread.NewConsumer(cmd.Context(), c, o)
				if err != nil {
					return readHint(err)
				}
				transactions := checkTransactions(cmd.Context(), a.Env, c, o)
				defer transactions.stop()
				n := int64(0)
				for err == nil {
					_, err = k.Poll(cmd.Context(), func(r *client.ConsumedRecord) error {
						if s.wants(r) {
							n++
						}
						return nil
					})
				}
				if !errors.Is(err, io.EOF) {
					return readHint(err)
				}
				transactions.report(k.Positions())
				return a.Output(map[string]any{"name": given[0], "records": n}, func(w io.Writer) error {
					_, err := fmt.Fprintln(w, n)
					return err
				})
			})
		},
	}
	a.registerSelection(cmd, &s)
	return cmd
}
