package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// takeOverWait covers the expiry of claims with the default maintenance interval, and a restart of the brokers.
const takeOverWait = 10 * time.Minute

func (a commands) clusterTakeOver() *cobra.Command {
	var yes bool
	var options client.ReplaceOptions
	cmd := &cobra.Command{
		Use:   "take-over",
		Short: "Let a moved or restored cluster replace its original",
		Long: `Declare that this cluster replaces its original and all other copies, after a move to new disks or a restore
from a snapshot, a file copy or a backup. The cluster resumes tiering, links, sinks and sources, continues
the original's series of backups, and skips the ids that the original may have issued. It adopts the
original's objects in the tier store and deletes those that it does not need.

The command waits until the original's claims in the tier store have expired, and refuses if the original
renews them. Without a tier store, it cannot detect a running original.`,
		Example: "  wasmill cluster take-over --yes",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !yes {
				return exit.Hinted(errors.New("this cannot be undone, and the original may lose its remote records"),
					"Make sure that the original will never run again, then add --yes.")
			}
			return a.WithClient(func(c *client.Client) error {
				r, err := a.takeOver(cmd.Context(), client.Operations{Client: c}, options)
				if err != nil {
					return err
				}
				return a.Output(r, func(w io.Writer) error { return showTakenOver(w, r) })
			})
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "confirm that the original will never run again")
	cmd.Flags().BoolVar(&options.Force, "force", false, "continue if the original has objects in the tier store but no claim")
	return cmd
}

// takeOver repeats the request while the cluster is not ready for it. A broker that has responded once may be restarting.
func (a commands) takeOver(ctx context.Context, o client.Operations, options client.ReplaceOptions) (*api.TakenOver, error) {
	if err := o.Client.Ready(ctx); err != nil && !errors.As(err, new(*client.Error)) {
		return nil, err
	}
	deadline, reason := time.Now().Add(takeOverWait), ""
	for {
		r, err := o.TakeOver(ctx, options)
		refusal, responded := errors.AsType[*client.Error](err)
		final := responded && (!refusal.Retriable || refusal.Code == client.CodeTierUnavailable)
		if err == nil || final || time.Now().After(deadline) {
			return r, err
		}
		if responded && refusal.Detail != reason {
			reason = refusal.Detail
			a.Warn("waiting, because %s", reason)
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil, err
		}
	}
}

func showTakenOver(w io.Writer, r *api.TakenOver) error {
	text := "The cluster has taken the place of its original.\n"
	if len(r.Origins) > 0 {
		text += fmt.Sprintf("It has adopted the objects in %s of the tier store.\n", strings.Join(r.Origins, ", "))
	}
	if r.Held {
		text += "The format version is held, so only tiering and sinks have resumed. " +
			"Repeat the command after 'wasmill cluster finalize'.\n"
	}
	_, err := io.WriteString(w, text)
	return err
}
