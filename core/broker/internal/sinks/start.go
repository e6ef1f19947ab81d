package sinks

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// copyWait is how long a new sink waits for the link that fills its topic.
const copyWait = 10 * time.Second

// setup is the content of metadata.Connector.Setup.
type setup struct {
	Topic metadata.TopicID `json:"topic"` // whose partitions hold the positions
	// Offsets are the start positions, by partition. Partitions that were added later start at 0.
	Offsets []int64 `json:"offsets"`
	sink.TopicDefaults
	// ChecksSchemas is described at sink.Env.
	ChecksSchemas bool `json:"checks_schemas,omitempty"`
	// DigestKey is the secret of scanner.identityOf. A sink from before format version 21 has none.
	DigestKey string `json:"digest_key,omitempty"`
}

func setupOf(c *metadata.Connector) (s setup, _ error) {
	if err := json.Unmarshal(c.Setup, &s); err != nil {
		return s, fmt.Errorf("read the start positions of %s: %w", c, err)
	}
	return s, nil
}

// Setup implements connectors.Initializer. It fixes the start positions, so that a sink that starts late misses nothing.
func (s *Service) Setup(ctx context.Context, in *connectors.Instance, spec api.SinkSpec) ([]byte, error) {
	topic, err := s.proposedTopic(ctx, in, spec)
	if err != nil {
		return nil, err
	}
	start, err := metadata.ParseStart(spec.StartFrom)
	if err != nil {
		return nil, err
	}
	if start.Time.After(time.Now().Add(time.Minute)) {
		return nil, invalid("start_from is in the future; create the sink paused, or use latest")
	}
	if err := s.awaitCopy(ctx, topic.Meta, start); err != nil {
		return nil, err
	}
	result := setup{Topic: topic.ID, Offsets: make([]int64, len(topic.Places)), ChecksSchemas: true}
	if d, _ := driverOf(spec); d.writesTable() {
		result.TopicDefaults = s.defaultsOf(topic)
	}
	if s.Image().Upgraded() {
		result.DigestKey = rand.Text()
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(16)
	for number := range topic.Meta.Partitions {
		g.Go(func() (err error) {
			result.Offsets[number], err = s.resolveStart(ctx, topic.Name, number, start)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	if end := slices.Max(result.Offsets); end < start.Offset {
		return nil, invalid("start_from is offset %d, but no partition of %q has passed offset %d", start.Offset, spec.Topic, end)
	}
	return json.Marshal(result)
}

func (s *Service) defaultsOf(topic *catalog.TopicState) sink.TopicDefaults {
	return sink.TopicDefaults{
		Subject: topic.Config.ValueSubject, Compacted: topic.Config.Cleanup != metadata.CleanupDelete && s.Image().Upgraded(),
	}
}

func (s *Service) resolveStart(ctx context.Context, topic string, number int32, start metadata.Start) (int64, error) {
	if !start.Time.IsZero() {
		return s.Reader.ResolveOffset(ctx, topic, number, fetch.OffsetSpec{At: fetch.OffsetAtTime, Time: start.Time})
	}
	first, err := s.Reader.ResolveOffset(ctx, topic, number, fetch.OffsetSpec{At: fetch.OffsetEarliest})
	if err != nil || !start.Latest && start.Offset <= first {
		return first, err
	}
	end, err := s.Reader.ResolveOffset(ctx, topic, number, fetch.OffsetSpec{At: fetch.OffsetConfirmedEnd})
	if start.Latest {
		return end, err
	}
	return min(start.Offset, end), err
}

// awaitCopy waits until a linked topic has the records that its original had. An earlier start position would take the
// original's history for new records. The earliest position needs only the log start, and does without it in the end.
func (s *Service) awaitCopy(ctx context.Context, topic *metadata.Topic, start metadata.Start) error {
	if topic.Link == nil || topic.Link.Stopped != "" {
		return nil
	}
	earliest, ends := start == metadata.Start{}, map[int32]int64{}
	behind := func(p api.LinkedPartition) bool {
		if _, seen := ends[p.Partition]; !seen && p.SourceEnd >= 0 {
			ends[p.Partition] = p.SourceEnd
		}
		end, seen := ends[p.Partition]
		return (!seen || p.NextOffset < end) && (!earliest || p.NextOffset <= 0)
	}
	for late := time.After(copyWait); ; {
		partitions, err := s.linkedPartitions(ctx, topic)
		if err != nil || len(slices.DeleteFunc(partitions, func(p api.LinkedPartition) bool { return !behind(p) })) == 0 {
			return err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		case <-late:
			if earliest {
				return nil
			}
			return errcode.New(errcode.LinkLagging,
				"the link has not caught up with topic %q, so the sink's start position is unknown; create the sink when it has", topic.Name)
		}
	}
}

// linkedPartitions returns the progress of a linked topic. It is empty if the link is paused or the caller cannot see it.
func (s *Service) linkedPartitions(ctx context.Context, topic *metadata.Topic) ([]api.LinkedPartition, error) {
	link, err := s.Connectors.Describe(ctx, api.KindLink, topic.Link.Name)
	if err != nil || link.Status == nil || link.State == api.ConnectorPaused || link.State == api.ConnectorHalted {
		return nil, err
	}
	var status api.LinkStatus
	if err := json.Unmarshal(*link.Status, &status); err != nil {
		return nil, fmt.Errorf("read the status of link %s: %w", link.Name, err)
	}
	if i := slices.IndexFunc(status.Topics, func(t api.LinkedTopic) bool { return t.Name == topic.Name }); i >= 0 {
		return status.Topics[i].Partitions, nil
	}
	return nil, nil
}
