package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/rebuilds"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/api/health"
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

	Brokers               []brokerHealth          `json:"brokers,omitempty"` // those that report their disk and metadata
	UnderReplicatedTopics []string                `json:"under_replicated_topics,omitempty"`
	Links                 []linkHealth            `json:"links,omitempty"`
	Rebuilds              map[string]*api.Rebuild `json:"rebuilds,omitempty"`     // by derivation
	RemoteBytes           int64                   `json:"remote_bytes,omitempty"` // in the tier store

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

// examine asks for the summary of the cluster and for its problems.
func examine(ctx context.Context, c *client.Client, skipTransforms bool) (*Health, error) {
	cluster, err := c.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	h := &Health{
		Server: c.Server(), Version: cluster.Version, FormatVersion: cluster.FormatVersion,
		UnderReplicatedTopics: cluster.UnderReplicatedTopics, cluster: cluster,
	}
	for _, b := range cluster.Brokers {
		h.addBroker(b)
	}
	if err := h.addAccess(ctx, c); err != nil {
		return nil, err
	}
	if err := h.addTotals(ctx, c); err != nil {
		return nil, err
	}
	if skipTransforms {
		return h, h.addProblems(ctx, c, health.ClusterKinds...)
	}
	if err := h.addLinks(ctx, c); err != nil {
		return nil, err
	}
	return h, h.addProblems(ctx, c)
}

func (h *Health) addBroker(b client.Broker) {
	if b.MetadataVersion > 0 {
		h.Brokers = append(h.Brokers, brokerHealth{b.ID, b.Version, b.DiskFreeBytes, b.MetadataLagMS, b.Maintenance})
	}
	h.ExpiringCertificates = append(h.ExpiringCertificates, expiringCertificates(b)...)
	if b.HTTP == h.Server || len(h.cluster.Brokers) == 1 {
		h.StartedAt = b.StartedAt
	}
}

// addTotals sums the topics and the derivations.
func (h *Health) addTotals(ctx context.Context, c *client.Client) error {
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
	}
	derivations, err := c.Derivations(ctx)
	h.Rebuilds = map[string]*api.Rebuild{}
	for _, d := range derivations {
		h.Derivations++
		if d.Rebuild != nil {
			h.Rebuilds[d.Name] = d.Rebuild
		}
		for _, p := range d.Progress {
			h.Lag += p.Lag
		}
	}
	return err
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
	for _, name := range slices.Sorted(maps.Keys(h.Rebuilds)) {
		fmt.Fprintf(w, "Rebuild      %s: %s\n", name, rebuilds.Describe(h.Rebuilds[name]))
	}
	h.showLinks(w)
	h.showAccess(w)
	h.showBrokers(w)
	showExpiring(w, h.ExpiringCertificates)
	return showProblems(w, h.Problems)
}
