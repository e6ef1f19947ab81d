package sinks

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// source implements sink.Source.
type source struct {
	reader   *fetch.Reader
	image    func() *metadata.Image
	instance *connectors.Instance
	name     string // of the topic or view
	setup    setup
}

// topicIn returns the topic that the sink reads. Its positions are meaningless in any other.
func (s *source) topicIn(image *metadata.Image) (*metadata.Topic, error) {
	name := s.name
	if v := image.View(name); v != nil {
		name = v.Topic
	}
	topic := image.Topic(name)
	if topic == nil || topic.ID != s.setup.Topic {
		return nil, sink.Haltf("%q now reads another topic than when the sink was created; "+
			"delete the sink and create it again", s.name)
	}
	return topic, nil
}

// served returns the catalog's state of a topic, or nil if the catalog does not have it yet.
func served(c *catalog.Catalog, topic *metadata.Topic) *catalog.TopicState {
	if t := c.Table().Topics.Get(topic.Name); t != nil && t.ID == topic.ID {
		return t.Now()
	}
	return nil
}

// Led implements sink.Source.
func (s *source) Led() (led []int32, total int32, _ error) {
	topic, err := s.topicIn(s.image())
	if err != nil {
		return nil, 0, err
	}
	if state := served(s.reader.Catalog, topic); state != nil {
		for number, p := range state.Replicas {
			if p.Leads() {
				led = append(led, number)
			}
		}
	}
	return led, topic.Partitions, nil
}

// Open implements sink.Source.
func (s *source) Open(ctx context.Context, number int32) (sink.Partition, error) {
	topic, view, err := s.reader.Source(s.name)
	if err != nil {
		return nil, err
	}
	if topic.ID != s.setup.Topic {
		return nil, s.changed()
	}
	p := &openPartition{source: s, number: number, view: view}
	if p.Partition, err = catalog.ReplicaToRead(topic, number, false); err != nil {
		return nil, err
	}
	if p.leadership, err = p.Lead(); err != nil || view == nil {
		return p, err
	}
	if err := view.Permit.Wait(ctx); err != nil {
		return nil, err
	}
	if err := view.Read.Err(); err != nil {
		return nil, err
	}
	if !view.Read.Acquire() {
		return nil, s.changed()
	}
	return p, nil
}

func (s *source) changed() error {
	return errcode.New(errcode.NotLeaderOrFollower, "the leader or the definition of %q has changed; retry", s.name)
}

// openPartition implements sink.Partition.
type openPartition struct {
	*partition.Partition
	source     *source
	number     int32
	leadership replica.Leadership
	view       *catalog.View // nil for a topic; its pipeline is acquired
}

// Close releases the view, and leaves the replica open.
func (p *openPartition) Close() {
	if p.view != nil {
		p.view.Read.Release()
	}
}

func (p *openPartition) Check(ctx context.Context) error {
	if err := p.source.instance.Check(ctx); err != nil {
		return err
	}
	if now, err := p.Lead(); err != nil || now != p.leadership {
		return p.source.changed()
	}
	if p.view == nil {
		return nil
	}
	if now := p.source.image().View(p.source.name); now == nil || now.Version != p.view.Meta.Version {
		return p.source.changed()
	}
	return p.view.Permit.Check()
}

func (p *openPartition) Load(ctx context.Context) (partition.Position, error) {
	return positionIn(ctx, p.Partition, sink.Origin(p.source.instance.Connector.ID), p.source.setup.startOf(p.number))
}

func (s setup) startOf(number int32) int64 {
	if int(number) < len(s.Offsets) {
		return s.Offsets[number]
	}
	return 0
}

// positionIn returns the saved position of a sink, or else its start position.
func positionIn(ctx context.Context, p *partition.Partition, origin string, start int64) (partition.Position, error) {
	saved, found, err := p.Position(ctx, origin)
	if err != nil || found {
		return saved, err
	}
	if b := p.Bounds(); start > b.HighWatermark { // the log has lost records, and new ones may have taken their offsets
		start = b.LogStart
	}
	return partition.OffsetPosition(origin, start), nil
}

func (p *openPartition) Save(ctx context.Context, position partition.Position) error {
	_, err := p.Append(ctx, partition.Append{Positions: []partition.Position{position}, Leadership: p.leadership})
	return err
}

func (p *openPartition) LeaderEpoch() int32 { return partition.LeaderEpoch(p.Partition) }

// Validate confirms the leadership before it rewinds, because a deposed leader lacks records that exist.
func (p *openPartition) Validate(epoch int32, offset int64) (int64, error) {
	valid, err := partition.ValidateOffset(p.Partition, epoch, offset)
	if err == nil && valid < offset {
		if err = p.Confirm(); err == nil {
			valid, err = partition.ValidateOffset(p.Partition, epoch, offset)
		}
	}
	return valid, err
}

// Await syncs a relaxed topic. After a power loss, another record could otherwise take the id of a delivered one.
func (p *openPartition) Await(ctx context.Context, offset int64) error {
	select {
	case <-p.Advanced(offset):
	case <-ctx.Done():
		return ctx.Err()
	}
	if p.DurableEnd() > offset {
		return nil
	}
	arrived := p.Bounds().HighWatermark > offset
	if err := p.Sync(ctx); err != nil {
		return fmt.Errorf("make the source durable: %w", err)
	}
	if arrived && p.DurableEnd() <= offset {
		return errcode.New(errcode.RequestTimedOut, "the source is still not durable after a sync; retry")
	}
	return nil
}
