package tables

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) rowCommand() *cobra.Command {
	var encoded bool
	cmd := &cobra.Command{
		Use:   "row TOPIC|VIEW KEY",
		Short: "Print the row of a key",
		Long: `Print the latest committed value of a key in a compacted topic, or in a view of one. A value with a
schema is printed as JSON. --json prints the whole record as stored. The command fails if there is no row.`,
		Example: `  wasmill table row customers 42
  wasmill table row customers 42 --json`,
		Args:              cmdline.Args(2, 2),
		ValidArgsFunction: a.Arguments(completion.Topics, completion.Views),
		RunE: func(cmd *cobra.Command, given []string) (err error) {
			key := []byte(given[1])
			if encoded {
				if key, err = base64.StdEncoding.DecodeString(given[1]); err != nil {
					return exit.Usagef(cmd, "--base64: the key is not base64: %w", err)
				}
			}
			return a.WithClient(func(c *client.Client) error {
				row, err := c.Tables().Row(cmd.Context(), given[0], key)
				if client.IsCode(err, errcode.TableUnavailable) { // table list shows only the tables of stages
					return exit.Hinted(err, "Retry shortly. 'wasmill transaction list --open' shows the transactions that a read waits for.")
				} else if err != nil {
					return err
				}
				if a.JSON {
					out := bufio.NewWriter(a.Out)
					return errors.Join(recordtext.WriteJSONLine(out, recordtext.ToJSON(row)), out.Flush())
				}
				value, _ := schemas.NewDecoder(cmd.Context(), a.Env).Decode(row.Value) // most values have no schema
				_, err = fmt.Fprintf(a.Out, "%s\n", value)
				return err
			})
		},
	}
	cmd.Flags().BoolVar(&encoded, "base64", false, "KEY is the base64 encoding of a binary key")
	return cmd
}
