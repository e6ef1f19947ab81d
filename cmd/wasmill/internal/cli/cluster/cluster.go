package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) clusterCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "cluster",
		Short: "Show the brokers, and add, drain and remove them",
		Long: `Show the brokers of the cluster, and drain and remove them. A broker joins when it is started with
--join and the address of any other.`,
		Example: `  wasmill serve --data ./second --http 127.0.0.1:8650 --join 127.0.0.1:8640
  wasmill cluster status
  wasmill cluster drain 2
  wasmill cluster remove 2`,
	})
	cmd.AddCommand(a.clusterStatus(), a.clusterMaintenance(), a.clusterDrain(), a.clusterRemove(), a.clusterRebalance(),
		a.clusterRepair(), a.clusterFinalize(), a.clusterTakeOver())
	return cmd
}

func (a commands) clusterStatus() *cobra.Command {
	return &cobra.Command{
		Use:     "status",
		Short:   "Show brokers, racks, leaders, missing replicas and moves",
		Example: "  wasmill cluster status\n  wasmill cluster status --json | jq '.brokers[] | select(.state != \"serving\")'",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				cluster, err := c.Cluster(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(cluster, func(w io.Writer) error { return a.showCluster(w, cluster) })
			})
		},
	}
}

// showCluster is what an operator looks at first: who is there, who leads, and what lacks a replica.
func (a commands) showCluster(w io.Writer, c *client.Cluster) error {
	behind, unreachable := 0, 0
	for _, b := range c.Brokers {
		behind += b.Behind
		if b.State != api.BrokerServing {
			unreachable++
		}
	}
	fmt.Fprintf(w, "Cluster           %s\n", c.ClusterID)
	if format := describeFormat(c); format != "" {
		fmt.Fprintf(w, "Format            %s\n", format)
	}
	fmt.Fprintf(w, "Brokers           %d, %d unreachable\n", len(c.Brokers), unreachable)
	fmt.Fprintf(w, "Topics            %d, %s\n", c.Topics, display.Plural(int64(c.Partitions), "partition"))
	fmt.Fprintf(w, "Without a leader  %s\n", display.Plural(int64(c.Leaderless), "partition"))
	fmt.Fprintf(w, "Under-replicated  %s\n", display.Plural(int64(behind), "partition"))
	fmt.Fprintf(w, "Moves             %s\n\n", display.Plural(int64(len(c.Moves)), "partition"))
	t := display.NewTable(table.Row{"broker", "state", "rack", "metadata", "leads", "replicas", "failing", "behind", "http", "version", "since", "size"}, 5, 6, 7, 8, 12)
	for _, b := range c.Brokers {
		state := b.State
		if b.Draining {
			state += ", draining"
		}
		if b.Maintenance {
			state += ", maintenance"
		}
		size := "" // an unreachable broker or an older release reports none
		if b.SizeBytes > 0 {
			size = display.Size(b.SizeBytes)
		}
		t.AppendRow(table.Row{
			b.ID, state, b.Rack, b.Metadata, b.Leads, b.Partitions, b.Failing, b.Behind, b.HTTP, b.Version, display.When(b.StartedAt), size,
		})
	}
	if err := display.Render(w, t); err != nil {
		return err
	}
	if err := a.showLagging(w, c); err != nil || len(c.Moves) == 0 {
		return err
	}
	fmt.Fprintln(w)
	if err := a.movesTable(w, c.Moves); err != nil {
		return err
	}
	for _, text := range obstacles(c) {
		fmt.Fprintf(w, "\n%s\n", text)
	}
	return nil
}

// showLagging lists the replicas that are not in sync, without new ones, which are among the moves.
func (a commands) showLagging(w io.Writer, c *client.Cluster) error {
	t := display.NewTable(table.Row{"partition", "leader", "replica at", "state", "lacks", "gets"}, 5, 6)
	for _, b := range c.Brokers {
		for _, r := range b.Lagging {
			if r.State == api.ReplicaLearning {
				continue
			}
			t.AppendRow(table.Row{fmt.Sprintf("%s/%d", r.Topic, r.Partition), b.ID, r.Broker, r.State, display.Size(r.BehindBytes), display.Size(r.BytesPerSecond) + "/s"})
		}
	}
	if t.Length() == 0 {
		return nil
	}
	fmt.Fprintln(w)
	return display.Render(w, t)
}

func (a commands) movesTable(w io.Writer, moves []client.Move) error {
	t := display.NewTable(table.Row{"partition", "from brokers", "to brokers", "to go", "rate"}, 4, 5)
	for _, m := range moves {
		toGo, rate := "-", "-" // unknown until the move has begun
		if m.BehindBytes > 0 || m.BytesPerSecond > 0 {
			toGo, rate = display.Size(m.BehindBytes), display.Size(m.BytesPerSecond)+"/s"
		}
		t.AppendRow(table.Row{fmt.Sprintf("%s/%d", m.Topic, m.Partition), strings.Join(m.From, ", "), strings.Join(m.To, ", "), toGo, rate})
	}
	return display.Render(w, t)
}

func (a commands) clusterDrain() *cobra.Command {
	var undo bool
	cmd := &cobra.Command{
		Use:   "drain BROKER",
		Short: "Move a broker's replicas to other brokers",
		Long: `Move a broker's replicas and leaderships to other brokers, and stop assigning new ones to it. The command
returns when the moves are complete. Until then, the broker continues to serve its partitions, and the
command names the topics that cannot move. --undo makes the broker eligible for replicas again.`,
		Example: "  wasmill cluster drain 2\n  wasmill cluster drain 2 --undo",
		Args:    cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				b, err := c.DrainBroker(cmd.Context(), given[0], !undo)
				if err != nil {
					return err
				}
				if !undo {
					if b, err = a.awaitDrained(cmd.Context(), c, given[0]); err != nil {
						return err
					}
				}
				return a.Output(b, func(w io.Writer) error {
					if undo {
						_, err := fmt.Fprintf(w, "Broker %s accepts replicas again.\n", b.ID)
						return err
					}
					_, err := fmt.Fprintf(w, "Broker %s has no replicas left.\n", b.ID)
					return err
				})
			})
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "make the broker eligible for replicas again")
	return cmd
}

// progressEvery is how often the progress of a drain or a repair is polled.
const progressEvery = time.Second

// stallAfter is how long a drain may be without progress and without a known obstacle before it lists what remains.
const stallAfter = 15 * time.Second

// awaitDrained waits until a broker has no replicas. Until then it says how many it has, and what holds them up.
func (a commands) awaitDrained(ctx context.Context, c *client.Client, id string) (*client.Broker, error) {
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	var reported []string
	for said, progressed := -1, time.Now(); ; {
		now, err := c.Cluster(ctx)
		if err != nil {
			return nil, err
		}
		brokers := now.Brokers
		at := slices.IndexFunc(brokers, func(b client.Broker) bool { return b.ID == id })
		switch {
		case at < 0:
			return nil, fmt.Errorf("broker %s was removed from the cluster", id)
		case !brokers[at].Draining && brokers[at].Partitions == 0: // it has just been started, and speaks of old metadata
		case brokers[at].Partitions == 0:
			return &brokers[at], nil
		case brokers[at].Partitions != said:
			said, progressed = brokers[at].Partitions, time.Now()
			a.Say("Broker %s has %s to move.", id, display.Plural(int64(said), "replica"))
		case slices.ContainsFunc(now.Moves, func(m client.Move) bool { return m.BytesPerSecond > 0 }):
			progressed = time.Now()
		}
		found := obstacles(now)
		if len(found) == 0 && time.Since(progressed) > stallAfter {
			found = []string{stalledDrain(now, brokers[at])}
		}
		for _, text := range found {
			if !slices.Contains(reported, text) {
				a.Say("%s", text)
			}
		}
		reported = found
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (a commands) clusterRemove() *cobra.Command {
	cmd := a.DeleteCommand("broker", "Remove drained brokers from the cluster", "  wasmill cluster remove 2", nil,
		func(ctx context.Context, c *client.Client, id string) error { return c.RemoveBroker(ctx, id) })
	cmd.Use = "remove BROKER..."
	return cmd
}

func (a commands) clusterRebalance() *cobra.Command {
	return &cobra.Command{
		Use:   "rebalance",
		Short: "Spread replicas, bytes and leaders evenly over the brokers",
		Long: `Spread replicas and leaders evenly over brokers and racks with few moves. Where the sizes of two brokers
differ by more than 10%, also exchange large replicas for small ones. The command returns when the moves have
started; 'wasmill cluster status' shows the moves in progress.`,
		Example: "  wasmill cluster rebalance",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				moves, err := c.Rebalance(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("moves", moves), func(w io.Writer) error {
					if len(moves) == 0 {
						a.Say("Replicas and leaders are already balanced.")
						return nil
					}
					return a.movesTable(w, moves)
				})
			})
		},
	}
}

// repaired is the answer of cluster repair; its JSON is a stable shape. All count replicas.
type repaired struct {
	Verified int `json:"verified"`
	Rebuilt  int `json:"rebuilt"`
	Failing  int `json:"failing"`
}

func (a commands) clusterRepair() *cobra.Command {
	return &cobra.Command{
		Use:   "repair",
		Short: "Verify all replicas, and rebuild the damaged ones",
		Long: `Verify all records on every broker, at its --move-rate, and rebuild damaged replicas from healthy ones.
Brokers continue to serve requests. The command returns when verification is complete; 'wasmill cluster
status' shows the replicas that are still catching up. The exit code is 1 if failing replicas remain.`,
		Example: "  wasmill cluster repair",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				r, err := repair(cmd.Context(), c)
				if err != nil {
					return err
				}
				err = a.Output(r, func(w io.Writer) error {
					_, err := fmt.Fprintf(w, "%s verified, %d rebuilt.\n", display.Plural(int64(r.Verified), "replica"), r.Rebuilt)
					return err
				})
				if err != nil || r.Failing == 0 {
					return err
				}
				return exit.Hinted(fmt.Errorf("%s not repaired", display.Plural(int64(r.Failing), "replica")),
					"A replica is rebuilt only if a majority of its partition's replicas are healthy. 'wasmill status' lists the affected brokers, whose logs name the files.")
			})
		},
	}
}

// repair begins a repair and waits for its end.
func repair(ctx context.Context, c *client.Client) (r repaired, err error) {
	before, err := c.Brokers(ctx)
	if err != nil {
		return r, err
	}
	if err := c.Repair(ctx); err != nil {
		return r, err
	}
	now, err := awaitVerified(ctx, c)
	for _, b := range now {
		at := slices.IndexFunc(before, func(old client.Broker) bool { return old.ID == b.ID && old.StartedAt.Equal(b.StartedAt) })
		if at < 0 {
			return r, fmt.Errorf("broker %s was unavailable during the repair; run the repair again", b.ID)
		}
		r.Verified += b.Partitions
		r.Rebuilt += b.Rebuilt - before[at].Rebuilt
		r.Failing += b.Failing
	}
	return r, err
}

// awaitVerified returns the brokers when none of them verifies replicas any more.
func awaitVerified(ctx context.Context, c *client.Client) ([]client.Broker, error) {
	for {
		brokers, err := c.Brokers(ctx)
		if err != nil || !slices.ContainsFunc(brokers, func(b client.Broker) bool { return b.Verifying }) {
			return brokers, err
		}
		select {
		case <-time.After(progressEvery):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
