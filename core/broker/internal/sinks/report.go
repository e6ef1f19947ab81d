package sinks

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/sink/kafkasink"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const (
	// skipProblemAge is how long skipped records are reported as a problem.
	skipProblemAge = 24 * time.Hour
	// refusalsInRow is the number of consecutive dead letters that suggests a fault of the sink, not of its records.
	refusalsInRow = 10
)

// Report implements connectors.Kind. It describes the partitions that this broker leads.
func (s *Service) Report(c *metadata.Connector) []api.SinkPartition {
	return s.report(c, func(*partition.Partition, *api.SinkPartition) {})
}

// Flush makes a sink save its positions as soon as they have reached goal, which has an offset for each partition. It does
// not wait for that. It returns the durable positions, before which no record is delivered again.
func (s *Service) Flush(ctx context.Context, c *metadata.Connector, goal []int64) []api.SinkPartition {
	if running := s.localOf(c.ID).active.Load(); running != nil && goal != nil {
		running.Flush(goal)
	}
	start, _ := setupOf(c) // report returns nothing after an error
	return s.report(c, func(p *partition.Partition, part *api.SinkPartition) {
		part.NextOffset = savedProgress(p, part.Partition, c.ID, start).NextOffset
		if int(part.Partition) >= len(goal) || part.NextOffset < goal[part.Partition] {
			return
		}
		if err := p.Sync(ctx); err != nil { // of a topic with flush=relaxed
			part.NextOffset, part.Error = -1, err.Error()
		}
	})
}

func (s *Service) report(c *metadata.Connector, amend func(*partition.Partition, *api.SinkPartition)) (parts []api.SinkPartition) {
	start, err := setupOf(c)
	topic := s.Image().TopicByID(start.Topic)
	if err != nil || topic == nil {
		return nil
	}
	state := served(s.Reader.Catalog, topic)
	if state == nil {
		return nil
	}
	running := s.localOf(c.ID).active.Load()
	for number, p := range state.Replicas {
		if !p.Leads() {
			continue
		}
		var part api.SinkPartition
		var live bool
		var failure error
		if running != nil {
			part, live, failure = running.Progress(number)
		}
		if !live {
			part = savedProgress(p, number, c.ID, start)
		}
		if failure != nil {
			part.Error = running.instance.Secrets.Scrub(sink.Explain(failure))
		} else if halt := s.localOf(c.ID).history.Halt(number); halt != nil && halt.Error() == c.Halted { // so it has no secret
			part.Error = sink.Explain(halt)
		}
		amend(p, &part)
		parts = append(parts, part)
	}
	return parts
}

func savedProgress(p *partition.Partition, number int32, id uint64, start setup) (part api.SinkPartition) {
	saved, err := positionIn(context.Background(), p, sink.Origin(id), start.startOf(number))
	if err == nil {
		part, err = sink.ProgressAt(number, saved, p.Bounds())
	}
	if err != nil {
		return api.SinkPartition{Partition: number, NextOffset: -1, HighWatermark: -1, Error: err.Error()}
	}
	return part
}

// Merge implements connectors.Kind.
func (s *Service) Merge(
	ctx context.Context, c *metadata.Connector, spec api.SinkSpec, reports map[string][]api.SinkPartition, sight connectors.Sight,
) api.SinkStatus {
	start, err := setupOf(c)
	topic := s.Image().TopicByID(start.Topic)
	if err != nil || topic == nil {
		return api.SinkStatus{}
	}
	parts := make([]api.SinkPartition, topic.Partitions)
	for number := range topic.Partitions {
		parts[number] = api.SinkPartition{Partition: number, NextOffset: -1, HighWatermark: -1, Error: "no leader has reported"}
	}
	for _, report := range reports {
		for _, part := range report { // a former leader may still report
			if part.Partition < topic.Partitions && part.NextOffset >= parts[part.Partition].NextOffset {
				if part.Error != "" {
					part.Error = sight.Text(part.Error)
				}
				parts[part.Partition] = part
			}
		}
	}
	status := sum(c, parts)
	status.UncheckedSchemas = s.hasUncheckedSchemas(ctx, spec, start)
	d, _ := driverOf(spec)
	if table, ok := d.Driver.(sink.TableDriver); ok && sight.Spec {
		table.Describe(spec, start.TopicDefaults, &status)
	}
	return status
}

func sum(c *metadata.Connector, parts []api.SinkPartition) api.SinkStatus {
	status := api.SinkStatus{Partitions: parts}
	for _, p := range parts {
		status.Lag += p.Lag
		status.Delivered += p.Delivered
		status.Filtered += p.Filtered
		status.DeadLettered += p.DeadLettered
		status.Skipped += p.Skipped
		dismissed := !c.Paused && p.SkippedAt.Before(cmp.Or(c.AcknowledgedAt, c.UpdatedAt).Truncate(time.Millisecond))
		status.RecentlySkipped = status.RecentlySkipped || p.Skipped > 0 && time.Since(p.SkippedAt) < skipProblemAge && !dismissed
	}
	return status
}

// Warnings implements connectors.Warner.
func (*Service) Warnings(status api.SinkStatus) (warnings []string) {
	if status.RecentlySkipped {
		warnings = append(warnings, fmt.Sprintf("%d of its records were not delivered, because a user has skipped them or "+
			"retention or a purge has deleted them; resume the sink to accept that", status.Skipped))
	}
	if status.UncheckedSchemas {
		warnings = append(warnings, "the sink delivers schema ids unchanged, so remote consumers may read the wrong fields; "+kafkasink.SchemaRemedy)
	}
	var unknown, inRow int64
	for _, p := range status.Partitions {
		inRow = max(inRow, p.RefusedInRow)
		if p.NextOffset < 0 {
			unknown++
		}
	}
	if inRow >= refusalsInRow || status.Delivered == 0 && status.DeadLettered > 0 {
		warnings = append(warnings, fmt.Sprintf("the last %d records of a partition were all dead-lettered; see the dead-letter topic", inRow))
	}
	if unknown > 0 {
		warnings = append(warnings, fmt.Sprintf("the counts omit %d partitions whose progress is unknown", unknown))
	}
	return warnings
}

// Figures returns the metrics of each sink on this broker.
func (s *Service) Figures() (all []sink.Figures) {
	for _, c := range (metadata.Connectors{Image: s.Image()}).List() {
		if c.Kind != string(api.KindSink) {
			continue
		}
		state, status := s.localOf(c.ID), sum(c, s.Report(c))
		f := sink.Figures{Name: c.Name, Counters: &state.counters, Lag: status.Lag, RecentlySkipped: status.RecentlySkipped}
		if running := state.active.Load(); running != nil {
			f.Buffered = running.Buffered()
		}
		all = append(all, f)
	}
	return all
}
