package sinks

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Skip checks and stores an authorized change that has a skip.
func (s *Service) Skip(
	ctx context.Context, kind api.ConnectorKind, name string, change api.ConnectorChange, expected *uint64,
) (*api.AnyConnector, error) {
	if kind != api.KindSink || change.Paused != nil {
		return nil, invalid("skip applies only to a sink, and not together with paused")
	}
	found, err := s.Connectors.Describe(ctx, kind, name)
	if err != nil {
		return nil, err
	}
	spec, err := s.storedSpec(found.ID)
	if err != nil {
		return nil, err
	}
	var status api.SinkStatus
	if spec == nil || found.Status == nil || json.Unmarshal(*found.Status, &status) != nil {
		return nil, errUnknownProgress
	}
	d, _ := driverOf(*spec)
	if table, ok := d.Driver.(sink.TableDriver); ok && !table.CanSkip() {
		return nil, invalid("%s cannot skip a record; set a dead-letter topic, then resume the sink", d.variant.Variant)
	}
	if err := checkSkip(*change.Skip, status.Partitions); err != nil {
		return nil, err
	}
	return s.Connectors.Alter(ctx, kind, name, change, cmp.Or(expected, &found.Version))
}

var errUnknownProgress = errcode.New(errcode.NotLeaderOrFollower, "the progress of the sink is unknown; retry")

func checkSkip(skip api.SinkSkip, partitions []api.SinkPartition) error {
	if skip.Partition < 0 || int(skip.Partition) >= len(partitions) {
		return invalid("the sink's topic has no partition %d; use the one that the sink's error names", skip.Partition)
	}
	switch p := partitions[skip.Partition]; {
	case p.NextOffset < 0:
		return errUnknownProgress
	case skip.Offset < p.NextOffset || skip.Offset >= p.HighWatermark:
		return invalid("offset %d of partition %d is not waiting for delivery; the sink is at offset %d, and the partition ends before %d",
			skip.Offset, skip.Partition, p.NextOffset, p.HighWatermark)
	}
	return nil
}

func skipsOf(c *metadata.Connector) (skips []api.SinkSkip) {
	for _, skip := range c.Skips {
		skips = append(skips, api.SinkSkip(skip))
	}
	return skips
}
