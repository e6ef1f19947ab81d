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

func (a commands) deriveSkip() *cobra.Command {
	var skip client.RecordSkip
	cmd := &cobra.Command{
		Use:   "skip DERIVATION",
		Short: "Skip or dead-letter the record at which a derivation has paused itself",
		Long: `Resume a derivation that on_error=pause has stopped at a record. That one record is discarded, as with
on_error=drop, or written to --dead-letter-topic. The next record that fails pauses the derivation again.

'wasmill status' names the partition and offset; any other record is refused. The record stays in its topic.`,
		Example: `  wasmill derive skip totals --partition 0 --offset 41
  wasmill derive skip totals --partition 0 --offset 41 --dead-letter-topic orders-dead`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Derivations),
		RunE: func(cmd *cobra.Command, given []string) error {
			switch f := cmd.Flags(); {
			case !f.Changed("partition") || !f.Changed("offset"):
				return exit.Usagef(cmd, "specify the record with --partition and --offset")
			case f.Changed("dead-letter-topic") && skip.DeadLetterTopic == "":
				return exit.Usagef(cmd, "--dead-letter-topic is empty; name a topic, or omit the flag to discard the record")
			}
			return a.WithClient(func(c *client.Client) error {
				d, err := c.AlterDerivation(cmd.Context(), given[0], client.DerivationChange{Skip: &skip})
				if err != nil {
					return err
				}
				if r := d.PausedRecord; r != nil && d.Rebuild == nil && (r.Topic == "" || r.Topic == skip.Topic) && r.Partition == skip.Partition && r.Offset == skip.Offset {
					return fmt.Errorf("derivation %s has paused at the record again: %s", d.Name, pauseState(d))
				}
				return a.Output(d, func(w io.Writer) error {
					fate := "discards it"
					if skip.DeadLetterTopic != "" {
						fate = "writes it to " + skip.DeadLetterTopic
					}
					_, err := fmt.Fprintf(w, "Resumed %s at offset %d of %s. If that record fails again, the derivation %s.\n",
						d.Name, skip.Offset, api.PartitionName(skip.Topic, skip.Partition), fate)
					return err
				})
			})
		},
	}
	f := cmd.Flags()
	f.StringVarP(&skip.Topic, "topic", "t", "", "topic of the record, if the derivation has several inputs")
	f.Int32VarP(&skip.Partition, "partition", "p", 0, "partition of the record in the source topic")
	f.Int64Var(&skip.Offset, "offset", 0, "offset of the record")
	f.StringVar(&skip.DeadLetterTopic, "dead-letter-topic", "", "write the record to this topic instead of discarding it")
	completion.Flag(cmd, "dead-letter-topic", a.Names(completion.Topics))
	return cmd
}
