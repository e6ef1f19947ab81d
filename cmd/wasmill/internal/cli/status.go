package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// health is the answer of status; its JSON is a stable shape.
type health struct {
	Server      string    `json:"server"`
	Version     string    `json:"version"`
	StartedAt   time.Time `json:"started_at"`
	Topics      int       `json:"topics"`
	Partitions  int64     `json:"partitions"`
	Records     int64     `json:"records"`
	SizeBytes   int64     `json:"size_bytes"`
	Derivations int       `json:"derivations"`
	Lag         int64     `json:"lag"` // records that derivations have yet to read
	Problems    []problem `json:"problems"`

	Brokers               []brokerHealth `json:"brokers,omitempty"` // those that report their disk and metadata
	UnderReplicatedTopics []string       `json:"under_replicated_topics,omitempty"`
}

type brokerHealth struct {
	ID            string `json:"id"`
	DiskFreeBytes *int64 `json:"disk_free_bytes,omitempty"`
	MetadataLagMS int64  `json:"metadata_lag_ms"`
}

// problem is something that does not work as it should.
type problem struct {
	What  string `json:"what"` // broker, partition, derivation ...
	Name  string `json:"name"`
	Error string `json:"error"`
}

func (a *app) statusCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "status",
		Short:   "Show the health of brokers, partitions and derivations",
		Long:    `Show the health of brokers, partitions and derivations. The exit code is 1 if there are problems.`,
		Example: "  wasmill status\n  wasmill status --json | jq '.problems[]'",
		Args:    args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(func(c *client.Client) error {
				h, err := examine(cmd.Context(), c)
				if err != nil {
					return err
				}
				if err := a.output(h, func(w io.Writer) error { return a.showHealth(w, h) }); err != nil || len(h.Problems) == 0 {
					return err
				}
				return errors.New("there " + map[bool]string{true: "is ", false: "are "}[len(h.Problems) == 1] + plural(int64(len(h.Problems)), "problem"))
			})
		},
	}
}

// examine asks for everything that can be unwell.
func examine(ctx context.Context, c *client.Client) (*health, error) {
	cluster, err := c.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	h := &health{Server: c.Server(), Version: cluster.Version, Problems: []problem{}}
	h.examineBrokers(cluster)
	if err := c.Ready(ctx); err != nil {
		h.add("broker", h.Server, err.Error())
	}
	if err := h.examineTopics(ctx, c); err != nil {
		return nil, err
	}
	// A partition with damage in old records is still serving, so its topic does not report it.
	if len(cluster.Brokers) == 1 && !slices.ContainsFunc(h.Problems, func(p problem) bool { return p.What == "partition" }) {
		h.examineReplicas(cluster.Brokers[0])
	}
	derivations, err := c.Derivations(ctx)
	for _, d := range derivations {
		h.Derivations++
		for _, p := range d.Progress {
			h.Lag += p.Lag
			if p.Error != "" {
				h.add("derivation", fmt.Sprintf("%s, partition %d", d.Name, p.Partition), p.Error)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return h, h.examineStages(ctx, c, derivations)
}

// examineBrokers looks for brokers that are gone, and for what the cluster lacks without them.
func (h *health) examineBrokers(c *client.Cluster) {
	behind := 0
	for _, b := range c.Brokers {
		behind += b.Behind
		if b.State == api.BrokerUnreachable && b.HTTP == "" {
			h.add("broker", b.ID, "it has not connected to the cluster yet")
		} else if b.State == api.BrokerUnreachable {
			h.add("broker", b.ID, "it cannot be reached at "+b.HTTP)
		}
		if len(c.Brokers) > 1 { // topics show the state of leaders alone
			h.examineReplicas(b)
		}
		h.examineCondition(b)
		if b.HTTP == h.Server || len(c.Brokers) == 1 {
			h.StartedAt = b.StartedAt
		}
	}
	alone := len(c.Brokers) == 1 // then each partition reports its own problem
	if c.Leader == "" && !alone {
		h.add("cluster", c.ClusterID, "a majority of the voting brokers must be available to change topics, modules and pipelines")
	}
	if c.Leaderless > 0 && !alone {
		h.add("cluster", c.ClusterID, plural(int64(c.Leaderless), "partition")+" without a leader: no writes until a majority of the replicas are available")
	}
	if behind > 0 {
		h.add("cluster", c.ClusterID, plural(int64(behind), "partition")+" with fewer replicas than configured")
	}
	h.UnderReplicatedTopics = c.UnderReplicatedTopics
	for _, name := range c.UnderReplicatedTopics[:min(len(c.UnderReplicatedTopics), maxListedTopics)] {
		remedy := "wasmill topic describe " + name
		if alone {
			remedy = "add brokers, or run wasmill topic alter " + name + " --replication 1"
		}
		h.add("topic", name, "too few copies are in sync: "+remedy)
	}
	if more := len(c.UnderReplicatedTopics) - maxListedTopics; more > 0 {
		h.add("cluster", c.ClusterID, plural(int64(more), "more topic")+" with too few copies: wasmill status --json")
	}
}

const maxListedTopics = 10

func (h *health) examineReplicas(b client.Broker) {
	if b.Failing > 0 {
		h.add("broker", b.ID, plural(int64(b.Failing), "replica")+" damaged or stopped: see the broker's log")
	}
}

// examineCondition looks at the disk and the metadata of a broker.
func (h *health) examineCondition(b client.Broker) {
	if b.MetadataVersion > 0 {
		h.Brokers = append(h.Brokers, brokerHealth{b.ID, b.DiskFreeBytes, b.MetadataLagMS})
	}
	if b.DiskProblem == api.DiskFull {
		h.add("broker", b.ID, "its disk is full: free space, delete topics or lower their retention")
	} else if b.DiskProblem != "" {
		h.add("broker", b.ID, "its disk is "+b.DiskProblem+": see the broker's log")
	}
	if b.Fenced {
		h.add("broker", b.ID, fmt.Sprintf(
			"it is fenced and refuses writes: its metadata was last confirmed %d s ago; check its network and disk",
			b.MetadataLagMS/1000))
	} else if b.CatchingUp > 0 {
		h.add("broker", b.ID, plural(int64(b.CatchingUp), "replica")+" catching up: do not stop another broker yet")
	}
}

// showBrokers prints the free space and the metadata lag of each broker.
func (h *health) showBrokers(w io.Writer) {
	var disks, lags []string
	for _, b := range h.Brokers {
		if b.DiskFreeBytes != nil {
			disks = append(disks, size(*b.DiskFreeBytes)+" free on broker "+b.ID)
		}
		lags = append(lags, fmt.Sprintf("%.1f s on broker %s", float64(b.MetadataLagMS)/1000, b.ID))
	}
	if len(disks) > 0 {
		fmt.Fprintf(w, "Disk         %s\n", strings.Join(disks, ", "))
	}
	if len(lags) > 1 || len(lags) == 1 && h.Brokers[0].MetadataLagMS > 0 {
		fmt.Fprintf(w, "Metadata     lag of %s\n", strings.Join(lags, ", "))
	}
}

func (h *health) add(what, name, err string) {
	h.Problems = append(h.Problems, problem{what, name, err})
}

func (h *health) examineTopics(ctx context.Context, c *client.Client) error {
	topics, err := c.Topics(ctx)
	if err != nil {
		return err
	}
	for _, t := range topics {
		h.Topics++
		h.Partitions += int64(t.Partitions)
		h.Records += t.Records
		h.SizeBytes += t.SizeBytes
		if t.Failing == 0 {
			continue
		}
		whole, err := c.Topic(ctx, t.Name)
		if isGone(err) {
			continue // it was deleted meanwhile
		}
		if err != nil {
			return err
		}
		for _, p := range whole.State {
			if p.Error != "" {
				h.add("partition", fmt.Sprintf("%s/%d", t.Name, p.Partition), partitionState(p))
			}
		}
	}
	return nil
}

func (a *app) showHealth(w io.Writer, h *health) error {
	fmt.Fprintf(w, "Broker       %s, version %s, since %s\n", h.Server, h.Version, when(h.StartedAt))
	fmt.Fprintf(w, "Topics       %s, %s, %s, %s\n", count(h.Topics), plural(h.Partitions, "partition"), plural(h.Records, "record"), size(h.SizeBytes))
	fmt.Fprintf(w, "Derivations  %s, %s behind\n", count(h.Derivations), plural(h.Lag, "record"))
	h.showBrokers(w)
	if len(h.Problems) == 0 {
		_, err := fmt.Fprintln(w, "Problems     none")
		return err
	}
	fmt.Fprintln(w)
	t := a.newTable(table.Row{"problem with", "name", "error"})
	for _, p := range h.Problems {
		t.AppendRow(table.Row{p.What, p.Name, p.Error})
	}
	return render(w, t)
}
