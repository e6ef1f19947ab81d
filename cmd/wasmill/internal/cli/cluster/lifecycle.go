package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) clusterFinalize() *cobra.Command {
	return &cobra.Command{
		Use:   "finalize",
		Short: "End an upgrade by raising the format version",
		Long: `Raise the format version to that of the brokers' release, which ends the effect of --hold-format-version.
No broker can be downgraded afterward. All brokers must be reachable and run the same release.`,
		Example: "  wasmill cluster finalize",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				r, err := client.Operations{Client: c}.Finalize(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(r, func(w io.Writer) (err error) {
					if r.Previous == r.FormatVersion {
						_, err = fmt.Fprintf(w, "The format version is already %d.\n", r.FormatVersion)
					} else {
						_, err = fmt.Fprintf(w, "Raised the format version from %d to %d.\n", r.Previous, r.FormatVersion)
					}
					return err
				})
			})
		},
	}
}

func (a commands) clusterTakeOver() *cobra.Command {
	return a.confirmed(&cobra.Command{
		Use:   "take-over",
		Short: "Let copied data directories replace their originals",
		Long: `Declare that the brokers' data directories replace all other copies of them, for example after a move to new
disks. The brokers resume tiering and sinks. The command refuses while another copy renews its claim
in the tier store. Without a tier store, it cannot detect a running original.`,
	}, func(ctx context.Context, o client.Operations, options client.ReplaceOptions) error {
		r, err := o.TakeOver(ctx, options)
		if err != nil {
			return err
		}
		return a.Output(r, eachOrNone(r.Brokers, "Broker %s has taken the place of its original.", "No broker runs on a copy."))
	})
}

func (a commands) clusterAdopt() *cobra.Command {
	return a.confirmed(&cobra.Command{
		Use:   "adopt",
		Short: "Adopt the tiered records of the cluster from which this one was restored",
		Long: `Take over the original's objects in the tier store, so that retention, purges and deletions reach them. The
cluster deletes those that it does not need: the original and its other file copies then lose their remote
records. The command refuses while the original's brokers renew their claims in the tier store.`,
	}, func(ctx context.Context, o client.Operations, options client.ReplaceOptions) error {
		r, err := o.Adopt(ctx, options)
		if err != nil {
			return err
		}
		return a.Output(r, eachOrNone(r.Origins, "The objects in %s now belong to this cluster.", "There is nothing to adopt."))
	})
}

// confirmed completes a command that runs only with --yes.
func (a commands) confirmed(cmd *cobra.Command, run func(context.Context, client.Operations, client.ReplaceOptions) error) *cobra.Command {
	yes := cmd.Flags().Bool("yes", false, "confirm that the original will never run again")
	var options client.ReplaceOptions
	cmd.Flags().BoolVar(&options.Force, "force", false, "continue if the original has no claim that shows it has stopped")
	cmd.Example, cmd.Args = "  wasmill cluster "+cmd.Use+" --yes", cmdline.Args(0, 0)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !*yes {
			return exit.Hinted(errors.New("this cannot be undone, and the original may lose its remote records"),
				"Make sure that the original will never run again, then add --yes.")
		}
		return a.WithClient(func(c *client.Client) error { return run(cmd.Context(), client.Operations{Client: c}, options) })
	}
	return cmd
}

// eachOrNone prints a line for each name, or else the line none.
func eachOrNone(names []string, format, none string) func(io.Writer) error {
	lines := []string{none}
	if len(names) > 0 {
		lines = nil
	}
	for _, name := range names {
		lines = append(lines, fmt.Sprintf(format, name))
	}
	return func(w io.Writer) error {
		_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
		return err
	}
}
