package cluster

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

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Health is the answer of status; its JSON is a stable shape.
type Health struct {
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
	Links                 []linkHealth   `json:"links,omitempty"`
	RemoteBytes           int64          `json:"remote_bytes,omitempty"` // in the tier store

	Auth    string                `json:"auth,omitempty"` // off, log or on
	Secrets *api.SecretEncryption `json:"secrets,omitempty"`

	ExpiringCertificates []expiringCertificate `json:"expiring_certificates,omitempty"`
	FormatVersion        int                   `json:"format_version,omitempty"`

	cluster *client.Cluster
}

type brokerHealth struct {
	ID            string `json:"id"`
	Version       string `json:"version"`
	DiskFreeBytes *int64 `json:"disk_free_bytes,omitempty"`
	MetadataLagMS int64  `json:"metadata_lag_ms"`
	Maintenance   bool   `json:"maintenance,omitempty"`
}

// problem is something that does not work as it should.
type problem struct {
	What  string `json:"what"` // broker, partition, derivation ...
	Name  string `json:"name"`
	Error string `json:"error"`
	// Remedy is separate from Error where Error ends with text that a module wrote.
	Remedy string `json:"remedy,omitempty"`
	// Since is when the problem began, if that is known.
	Since time.Time `json:"since,omitzero"`
}

func (a commands) statusCommand() *cobra.Command {
	var skipTransforms bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the health of brokers, partitions and transforms",
		Long: `Show the health of brokers, partitions and transforms. The exit code is 1 if there are problems.

A pipeline, view, derivation or queue that discards records is a problem for 24 hours, or until the loss is
acknowledged.
A derivation that has paused itself is a problem until it is resumed or changed.
A link, sink or source is a problem while it is failing or halted, or has a warning.
A queue is a problem while its view or its dead letters stop it, or its delayed jobs are at risk.
A derivation, sink or queue is a problem while it holds back compaction for longer than delete.retention.ms.
A topic is a problem while its max.compaction.lag.ms is missed.
A certificate is a problem from 14 days before its expiry, or in the last quarter of a shorter lifetime.`,
		Example: "  wasmill status\n  wasmill status --skip-transforms\n  wasmill status --json | jq '.problems[]'",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				h, err := examine(cmd.Context(), c, skipTransforms)
				if err != nil {
					return err
				}
				if err := a.Output(h, func(w io.Writer) error { return a.showHealth(w, h) }); err != nil || len(h.Problems) == 0 {
					return err
				}
				return errors.New("there " + map[bool]string{true: "is ", false: "are "}[len(h.Problems) == 1] + display.Plural(int64(len(h.Problems)), "problem"))
			})
		},
	}
	cmd.Flags().BoolVar(&skipTransforms, "skip-transforms", false, "ignore problems of pipelines, views, derivations, queues, links, sinks and sources, for example in a rolling restart")
	return cmd
}

// examine asks for everything that can be unwell.
func examine(ctx context.Context, c *client.Client, skipTransforms bool) (*Health, error) {
	cluster, err := c.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	h := &Health{Server: c.Server(), Version: cluster.Version, Problems: []problem{}, FormatVersion: cluster.FormatVersion, cluster: cluster}
	h.examineBrokers(cluster)
	h.examineErasures(cluster.Brokers)
	h.examineSplitTopics(cluster.Brokers)
	if err := c.Ready(ctx); err != nil {
		h.add("broker", h.Server, err.Error())
	}
	if err := h.examineAccess(ctx, c); err != nil {
		return nil, err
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
		}
	}
	if err != nil || skipTransforms {
		return h, err
	}
	if err := h.examineTransforms(ctx, c, derivations); err != nil {
		return h, err
	}
	h.examineQueues(ctx, c)
	h.examineReaders(cluster.Brokers)
	return h, h.examineConnectors(ctx, c)
}

// examineBrokers looks for brokers that are gone, and for what the cluster lacks without them.
func (h *Health) examineBrokers(c *client.Cluster) {
	behind := 0
	for _, b := range c.Brokers {
		behind += b.Behind
		if b.State == api.BrokerUnreachable && b.HTTP == "" {
			h.add("broker", b.ID, "it has not connected to the cluster yet")
		} else if b.State == api.BrokerUnreachable {
			h.add("broker", b.ID, whyUnreachable(b))
		}
		if len(c.Brokers) > 1 { // topics show the state of leaders alone
			h.examineReplicas(b)
		}
		h.examineCondition(b)
		h.ExpiringCertificates = append(h.ExpiringCertificates, h.examineCertificates(b)...)
		if b.HTTP == h.Server || len(c.Brokers) == 1 {
			h.StartedAt = b.StartedAt
		}
	}
	alone := len(c.Brokers) == 1 // then each partition reports its own problem
	if c.Leader == "" && !alone {
		h.add("cluster", c.ClusterID, "a majority of the voting brokers must be available to change topics, modules and pipelines")
	}
	if c.Leaderless > 0 && !alone {
		h.add("cluster", c.ClusterID, display.Plural(int64(c.Leaderless), "partition")+" without a leader: no writes until a majority of the replicas are available")
	}
	for _, text := range obstacles(c) {
		h.add("cluster", c.ClusterID, text)
	}
	if behind > 0 {
		h.add("cluster", c.ClusterID, display.Plural(int64(behind), "partition")+" with fewer replicas than configured")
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
		h.add("cluster", c.ClusterID, display.Plural(int64(more), "more topic")+" with too few copies: wasmill status --json")
	}
}

const maxListedTopics = 10

func (h *Health) examineReplicas(b client.Broker) {
	if b.Failing > 0 {
		h.add("broker", b.ID, display.Plural(int64(b.Failing), "replica")+" damaged or stopped: see the broker's log")
	}
}

// examineCondition looks at the disk and the metadata of a broker.
func (h *Health) examineCondition(b client.Broker) {
	if b.MetadataVersion > 0 {
		h.Brokers = append(h.Brokers, brokerHealth{b.ID, b.Version, b.DiskFreeBytes, b.MetadataLagMS, b.Maintenance})
	}
	if b.DiskProblem == api.DiskFull {
		h.add("broker", b.ID, "its disk is full: free space, delete topics or lower their retention")
	} else if b.DiskProblem != "" {
		h.add("broker", b.ID, "its disk is "+b.DiskProblem+": see the broker's log")
	}
	if b.TierError != "" {
		h.add("tier store", "broker "+b.ID, b.TierError)
	}
	if b.Fenced {
		h.add("broker", b.ID, fmt.Sprintf(
			"it is fenced and refuses writes: its metadata was last confirmed %d s ago; check its network and disk",
			b.MetadataLagMS/1000))
	} else if b.CatchingUp > 0 {
		h.add("broker", b.ID, display.Plural(int64(b.CatchingUp), "replica")+" catching up: do not stop another broker yet")
	}
}

// showBrokers prints the free space and the metadata lag of each broker.
func (h *Health) showBrokers(w io.Writer) {
	var disks, lags []string
	for _, b := range h.Brokers {
		if b.DiskFreeBytes != nil {
			disks = append(disks, display.Size(*b.DiskFreeBytes)+" free on broker "+b.ID)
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

func (h *Health) add(what, name, err string) {
	h.Problems = append(h.Problems, problem{What: what, Name: name, Error: err})
}

func (h *Health) reports(err string) bool {
	return slices.ContainsFunc(h.cluster.Brokers, func(b client.Broker) bool { return b.TierError == err })
}

func (h *Health) examineTopics(ctx context.Context, c *client.Client) error {
	topics, err := c.Topics(ctx)
	if err != nil {
		return err
	}
	for _, t := range topics {
		h.Topics++
		h.Partitions += int64(t.Partitions)
		h.Records += t.Records
		h.SizeBytes += t.SizeBytes
		h.RemoteBytes += t.RemoteBytes
		if t.RetentionSuspended {
			h.add("topic", t.Name, "its retention is suspended, because a group, queue, derivation or sink has not read expired records that a link copied; "+
				"let it catch up, delete it, or change the retention")
		}
		if t.Restoring != "" {
			h.add("topic", t.Name, "its restore is unfinished; if wasmill restore was interrupted, repeat it or delete the topic")
		}
		if t.Failing == 0 && t.TierFailing == 0 {
			continue
		}
		whole, err := c.Topic(ctx, t.Name)
		if client.IsCode(err, errcode.UnknownTopicOrPartition) {
			continue // it was deleted meanwhile
		}
		if err != nil {
			return err
		}
		for _, p := range whole.State {
			if p.Error != "" {
				h.add("partition", fmt.Sprintf("%s/%d", t.Name, p.Partition), display.PartitionState(p))
			}
		}
		// One failure of the store affects all partitions alike.
		if i := slices.IndexFunc(whole.State, func(p client.PartitionState) bool { return p.Tier.Error != "" && !h.reports(p.Tier.Error) }); i >= 0 {
			h.add("tier store", fmt.Sprintf("%s/%d", t.Name, whole.State[i].Partition), whole.State[i].Tier.Error)
		}
	}
	return nil
}

func (a commands) showHealth(w io.Writer, h *Health) error {
	fmt.Fprintf(w, "Broker       %s, version %s, since %s\n", h.Server, h.Version, display.When(h.StartedAt))
	if h.cluster != nil {
		showReleases(w, h.cluster)
		for _, b := range h.cluster.Brokers {
			if b.Maintenance {
				fmt.Fprintf(w, "Maintenance  broker %s %s\n", b.ID, maintenanceProgress(b))
			}
		}
	}
	fmt.Fprintf(w, "Topics       %s, %s, %s, %s\n", display.Count(h.Topics), display.Plural(h.Partitions, "partition"), display.Plural(h.Records, "record"), display.Size(h.SizeBytes))
	if h.RemoteBytes > 0 {
		fmt.Fprintf(w, "Tier store   %s\n", display.Size(h.RemoteBytes))
	}
	fmt.Fprintf(w, "Derivations  %s, %s behind\n", display.Count(h.Derivations), display.Plural(h.Lag, "record"))
	h.showLinks(w)
	h.showAccess(w)
	h.showBrokers(w)
	showExpiring(w, h.ExpiringCertificates)
	if len(h.Problems) == 0 {
		_, err := fmt.Fprintln(w, "Problems     none")
		return err
	}
	fmt.Fprintln(w)
	t := display.NewTable(table.Row{"problem with", "name", "error"})
	for _, p := range h.Problems {
		t.AppendRow(table.Row{p.What, p.Name, display.Plain(p.Error)})
		if !p.Since.IsZero() {
			t.AppendRow(table.Row{"", "", "Since " + display.When(p.Since) + "."})
		}
		if p.Remedy != "" {
			t.AppendRow(table.Row{"", "", p.Remedy})
		}
	}
	return display.Render(w, t)
}
