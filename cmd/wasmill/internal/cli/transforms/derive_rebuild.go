package transforms

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/rebuilds"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) deriveRebuild() *cobra.Command {
	var spec client.RebuildSpec
	var stages stageFlags
	var cancel, noWait bool
	cmd := &cobra.Command{
		Use:   "rebuild DERIVATION",
		Short: "Recompute the results of a derivation beside the running version",
		Long: `Recompute the results of a derivation from the start of its source, while the old version keeps running.
A table then gets only the rows that differ, and events continue where the old version has stopped. Readers
keep their offsets. A derivation that reads a table as events by default is converted to rows. Derivations
downstream that have totals or tables of the old events are rebuilt too.

The rebuild continues in the cluster if this command or a broker is killed; repeat the command to wait for it.`,
		Example:           "  wasmill derive rebuild revenue\n  wasmill derive rebuild revenue --cancel",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Derivations),
		RunE: func(cmd *cobra.Command, given []string) error {
			if cancel {
				return a.Each(cmd.Context(), "canceled the rebuild of", given, func(ctx context.Context, c *client.Client, name string) error {
					return client.Rebuilds{Client: c}.Cancel(ctx, name)
				})
			}
			if stages.given() {
				changed, err := stages.read(cmd, a.In)
				if err != nil {
					return err
				}
				spec.Stages = changed.Stages
			}
			return a.WithClient(func(c *client.Client) error {
				d, err := client.Rebuilds{Client: c}.Start(cmd.Context(), given[0], spec)
				if err == nil && !noWait {
					d, err = rebuilds.FinishStarted(cmd.Context(), c, a.Err, d)
				}
				if err != nil {
					return err
				}
				return a.showDerivation(d, true)
			})
		},
	}
	stages.register(cmd, a.Env)
	f := cmd.Flags()
	f.BoolVar(&cancel, "cancel", false, "cancel the rebuild in progress, and keep the old version")
	f.BoolVar(&noWait, "no-wait", false, "return when the rebuild has started")
	f.StringVar(&spec.Reads, "reads", "", "rows or events (default: as the derivation has chosen, or else as for a new one)")
	f.BoolVar(&spec.AllowDataLoss, "allow-data-loss", false, "also rebuild if the source has lost records")
	f.BoolVar(&spec.AllowDuplicates, "allow-duplicates", false, "also write rows that a stateful derivation on events would count again")
	f.BoolVar(&spec.AllowMixed, "allow-mixed", false,
		"also rebuild from records that could be exposed, or into a topic with other writers; rebuild no readers of its events")
	for _, other := range []string{"stage", "file", "no-wait", "reads", "allow-data-loss", "allow-duplicates", "allow-mixed"} {
		cmd.MarkFlagsMutuallyExclusive("cancel", other)
	}
	completion.Values(cmd, "reads", "rows", "events")
	return cmd
}
