package transforms

import (
	"io"
	"strconv"
	"strings"
	"unicode"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const stateHelp = `Show one key, or a range of keys, of a derivation's state as of its last checkpoint.

Binary keys and values are quoted, with escapes such as \x00; --json has them in Base64. The keys of a join
only begin with the join key, so find them with --prefix.`

func (a commands) deriveState() *cobra.Command {
	var q client.StateQuery
	var prefix, after string
	var partition int32
	cmd := &cobra.Command{
		Use:               "state DERIVATION [KEY]",
		Short:             "Show the state of a derivation",
		Long:              stateHelp,
		Example:           "  wasmill derive state totals alice\n  wasmill derive state totals --prefix alice@ --partition 0",
		Args:              cmdline.Args(1, 2),
		ValidArgsFunction: a.Arguments(completion.Derivations),
		RunE: func(cmd *cobra.Command, given []string) error {
			if q.Prefix = []byte(prefix); len(given) == 2 {
				q.Key = []byte(given[1])
			}
			if cmd.Flags().Changed("after") {
				q.After = []byte(after)
			}
			if cmd.Flags().Changed("partition") {
				q.Partition = &partition
			}
			return a.WithClient(func(c *client.Client) error {
				state, err := client.ReadState(cmd.Context(), c, given[0], q)
				if err != nil {
					return err
				}
				return a.Output(state, func(w io.Writer) error { return a.showState(w, state) })
			})
		},
	}
	fl := cmd.Flags()
	fl.StringVar(&prefix, "prefix", "", "show only keys that start with this text")
	fl.StringVar(&after, "after", "", "show only keys greater than this one")
	fl.Int32Var(&partition, "partition", 0, "source partition (default: all)")
	fl.StringVar(&q.Stage, "stage", "", "id of the stage, if several keep state")
	fl.IntVar(&q.Limit, "limit", 100, "maximum entries per partition")
	return cmd
}

func (a commands) showState(w io.Writer, state *client.DerivationState) error {
	t := display.NewTable(table.Row{"partition", "key", "value"})
	for _, p := range state.Partitions {
		for _, e := range p.Entries {
			t.AppendRow(table.Row{p.Partition, stateText(e.Key, e.KeyBase64), stateText(e.Value, e.ValueBase64)})
		}
		if p.More {
			a.Say("Partition %d has more entries; use --partition and --after.", p.Partition)
		}
	}
	if t.Length() == 0 {
		a.Say("No entries.")
		return nil
	}
	return display.Render(w, t)
}

// stateText quotes what is not plain text, so that the printable parts of a binary key or value stay readable.
func stateText(text *string, binary []byte) string {
	switch {
	case text == nil:
		return strconv.Quote(string(binary))
	case strings.ContainsFunc(*text, unicode.IsControl):
		return strconv.Quote(*text)
	}
	return *text
}
