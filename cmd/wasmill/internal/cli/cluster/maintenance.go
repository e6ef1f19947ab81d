package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) clusterMaintenance() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "maintenance",
		Short: "Move a broker's leaderships away without moving data",
		Long: `A broker in maintenance mode keeps its replicas, but leads only where no other broker can. Its replicas are
not re-created elsewhere while it is down. The mode survives restarts. Only one broker can be in it.`,
		Example: `  wasmill cluster maintenance enable 2 --wait
  wasmill cluster maintenance status
  wasmill cluster maintenance disable 2`,
	})
	cmd.AddCommand(a.maintenanceEnable(), a.maintenanceDisable(), a.maintenanceStatus())
	return cmd
}

func (a commands) maintenanceEnable() *cobra.Command {
	var wait bool
	var limit time.Duration
	cmd := &cobra.Command{
		Use:   "enable BROKER",
		Short: "Put a broker into maintenance mode",
		Long: `Put a broker into maintenance mode, and name the topics that are unavailable while it is stopped. With --wait,
the command returns when the broker leads only partitions without another replica. If that takes longer than
--wait-timeout, the exit code is 1 and the broker stays in maintenance mode.`,
		Example: "  wasmill cluster maintenance enable 2 --wait",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				b, err := client.Operations{Client: c}.SetMaintenance(cmd.Context(), given[0], true)
				if err == nil && (wait || cmd.Flags().Changed("wait-timeout")) {
					b, err = a.awaitMaintenance(cmd.Context(), c, b, limit)
				}
				if err != nil {
					return err
				}
				return a.Output(b, func(w io.Writer) error { return showMaintenance(w, *b) })
			})
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the leaderships are transferred")
	cmd.Flags().DurationVar(&limit, "wait-timeout", 5*time.Minute, "maximum time to wait; implies --wait; 0s for no limit")
	return cmd
}

// awaitMaintenance polls until a broker has transferred its leaderships. A limit of 0 means none.
func (a commands) awaitMaintenance(ctx context.Context, c *client.Client, b *client.Broker, limit time.Duration) (*client.Broker, error) {
	for began, said := time.Now(), ""; b.MaintenanceStatus == nil || !b.MaintenanceStatus.Done; {
		progress := maintenanceProgress(*b)
		if limit != 0 && time.Since(began) >= limit {
			return nil, exit.Hinted(fmt.Errorf("after %v, broker %s %s", limit, b.ID, progress),
				"A leadership moves only to a reachable replica that is in sync; see 'wasmill cluster status'. The broker stays in maintenance mode.")
		}
		if progress != said {
			a.Say("Broker %s %s.", b.ID, progress)
			said = progress
		}
		select {
		case <-time.After(progressEvery):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		brokers, err := c.Brokers(ctx)
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(brokers, func(other client.Broker) bool { return other.ID == b.ID })
		if at < 0 {
			return nil, fmt.Errorf("broker %s was removed from the cluster", b.ID)
		}
		// A broker that has just started responds from old metadata.
		if b = &brokers[at]; !b.Maintenance && !slices.ContainsFunc(brokers, func(other client.Broker) bool { return other.Fenced }) {
			return nil, fmt.Errorf("the maintenance mode of broker %s was disabled meanwhile", b.ID)
		}
	}
	return b, nil
}

func (a commands) maintenanceDisable() *cobra.Command {
	return &cobra.Command{
		Use:   "disable BROKER",
		Short: "End the maintenance mode of a broker",
		Long: `End the maintenance mode of a broker, which need not be running. The broker gets its leaderships back about
10 seconds after it has caught up.`,
		Example: "  wasmill cluster maintenance disable 2",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				b, err := client.Operations{Client: c}.SetMaintenance(cmd.Context(), given[0], false)
				if err != nil {
					return err
				}
				return a.Output(b, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "Broker %s is not in maintenance mode.\n", b.ID)
					return err
				})
			})
		},
	}
}

func (a commands) maintenanceStatus() *cobra.Command {
	return &cobra.Command{
		Use:     "status",
		Short:   "Show the broker in maintenance mode and what it still leads",
		Example: "  wasmill cluster maintenance status",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				brokers, err := c.Brokers(cmd.Context())
				if err != nil {
					return err
				}
				brokers = slices.DeleteFunc(brokers, func(b client.Broker) bool { return !b.Maintenance })
				return a.Output(display.ListOf("brokers", brokers), func(w io.Writer) error {
					if len(brokers) > 0 {
						return showMaintenance(w, brokers[0])
					}
					_, err := fmt.Fprintln(w, "No broker is in maintenance mode.")
					return err
				})
			})
		},
	}
}

// showMaintenance describes a broker in maintenance mode, and what depends on it.
func showMaintenance(w io.Writer, b client.Broker) error {
	text := fmt.Sprintf("Broker %s is in maintenance mode and %s.\n", b.ID, maintenanceProgress(b))
	if s := b.MaintenanceStatus; s != nil {
		if s.MetadataDepends {
			text += "Warning: the metadata has no majority without it, so stopping it now stops all writes.\n"
		}
		if len(s.DependentTopics) > 0 {
			text += fmt.Sprintf("Warning: partitions of %s have no majority without it, and are unavailable while it is stopped.\n",
				someTopics(s.DependentTopics))
		}
	}
	_, err := io.WriteString(w, text)
	return err
}

// maintenanceProgress completes a sentence about a broker in maintenance mode.
func maintenanceProgress(b client.Broker) string {
	switch s := b.MaintenanceStatus; {
	case b.State == api.BrokerUnreachable:
		return "is unreachable"
	case s == nil:
		return "is catching up with the metadata"
	case s.Done:
		return "has transferred its leaderships"
	case len(s.RemainingTopics) == 0:
		return "still leads the metadata"
	default:
		return fmt.Sprintf("has %s to transfer (%s)", display.Plural(int64(s.Remaining), "leadership"), someTopics(s.RemainingTopics))
	}
}

const maxListedTopics = 10

// someTopics joins the first of a sorted list of names.
func someTopics(names []string) string {
	if more := len(names) - maxListedTopics; more > 0 {
		return listed(names[:maxListedTopics]) + " and " + display.Plural(int64(more), "more topic")
	}
	return listed(names)
}
