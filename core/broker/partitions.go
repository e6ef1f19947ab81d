package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/quota"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// The requests and results of Partitions.
type (
	// DirectAppend is one batch for one partition.
	DirectAppend = produce.Direct
	// DirectAppended says where the batch went.
	DirectAppended = produce.DirectResult
	// Target names a partition of a topic or view.
	Target = fetch.Target
	// DirectFetch reads partitions.
	DirectFetch = fetch.DirectFetch
	// DirectPartition is one partition of a DirectFetch.
	DirectPartition = fetch.DirectPartition
	// DirectFetched answers a DirectFetch in its order.
	DirectFetched = fetch.DirectFetched
	// Slice is what was read of a partition.
	Slice = fetch.Slice
	// Route says which broker serves a partition of a DirectFetch with a rack.
	Route = fetch.Route
	// OffsetQuery looks up an offset.
	OffsetQuery = fetch.OffsetQuery
	// Landmark is a kind of offset that can be looked up.
	Landmark = fetch.Landmark
	// Located answers an OffsetQuery.
	Located = fetch.Located
)

// The landmarks.
const (
	LandmarkStart    = fetch.LandmarkStart
	LandmarkEnd      = fetch.LandmarkEnd
	LandmarkTime     = fetch.LandmarkTime
	LandmarkNewest   = fetch.LandmarkNewest
	LandmarkEpochEnd = fetch.LandmarkEpochEnd

	LandmarkLocalStart = fetch.LandmarkLocalStart
	LandmarkLastTiered = fetch.LandmarkLastTiered
)

// The kinds of a Route.
const (
	RouteFollowing  = fetch.RouteFollowing
	RouteToFollower = fetch.RouteToFollower
	RouteToLeader   = fetch.RouteToLeader
	RouteToReplica  = fetch.RouteToReplica
)

// Partitions is the part of the facade that writes and reads the partitions that this broker leads. It forwards
// nothing: the error for any other partition is NOT_LEADER_OR_FOLLOWER, except in a fetch with a rack. It is safe for
// concurrent use.
type Partitions struct {
	b       *Broker
	aliases *transform.TopicAliases
}

// NewPartitions returns the partitions of a broker.
func NewPartitions(b *Broker) *Partitions { return &Partitions{b, new(transform.TopicAliases)} }

// Append writes a batch through the topic's pipeline, or refuses it whole. A failure does not abort the batch's
// transaction: that is left to its producer.
func (p *Partitions) Append(ctx context.Context, a DirectAppend) (DirectAppended, error) {
	w := access.Write{Topic: a.Topic, Batches: a.Batch}
	if err := p.b.producers.Write(ctx, w); err != nil {
		return DirectAppended{BaseOffset: -1, LogStart: -1}, err
	}
	ctx, tab := p.b.quotas.Open(ctx)
	tab.ChargeWrite(w)
	defer tab.ChargeFuel()
	write := p.b.delays.Begin(a.Topic)
	defer write.End()
	done, err := p.b.writer.ProduceDirect(ctx, a)
	write.Note(a.Partition, err)
	return done, err
}

// AppendTime returns the timestamp of the batch that Append has written at an offset, or -1 unless the topic has
// message.timestamp.type=LogAppendTime.
func (p *Partitions) AppendTime(topic string, number int32, offset int64) int64 {
	return fetch.AppendTime(p.b.reader, topic, number, offset)
}

// Fetch reads partitions. It answers when it has MinBytes, a partition fails or has more than one read takes, or the
// wait is over. The call's own error means that there is no memory for the response.
func (p *Partitions) Fetch(ctx context.Context, req DirectFetch) (DirectFetched, error) {
	ctx, tab := p.b.quotas.Open(ctx)
	defer tab.ChargeFuel()
	req.MaxBytes = tab.FetchLimit(req.MaxBytes, 1)
	fetched, err := p.b.readers.FetchDirect(ctx, p.b.reader, p.b.writer.Unpack, req)
	bytes := 0
	for i := range fetched.Partitions {
		bytes += fetched.Partitions[i].Size()
	}
	tab.Charge(quota.FetchedBytes, bytes)
	return fetched, err
}

// Producers returns the idempotent and transactional producers that a partition remembers.
func (p *Partitions) Producers(ctx context.Context, t Target) ([]partition.ProducerState, error) {
	if err := p.b.guard.AllowSource(ctx, auth.Read, t.Topic); err != nil {
		return nil, err
	}
	all, err := fetch.Producers(ctx, p.b.reader, t)
	if err := p.b.guard.AllowSource(ctx, auth.Read, t.Topic); err != nil { // the name may be new here
		return nil, err
	}
	return all, err
}

// Locate looks up an offset. Except for the log start, a majority confirms the leadership first.
func (p *Partitions) Locate(ctx context.Context, q OffsetQuery) (Located, error) {
	if err := p.b.guard.AllowSource(ctx, auth.Describe, q.Topic); err != nil {
		return fetch.NotLocated(), err
	}
	ctx, tab := p.b.quotas.Open(ctx) // a lookup by time runs a view's pipeline
	defer tab.ChargeFuel()
	at, err := fetch.Locate(ctx, p.b.reader, p.b.writer.Unpack, q)
	if err := p.b.guard.AllowSource(ctx, auth.Describe, q.Topic); err != nil { // the name may be new here
		return fetch.NotLocated(), err
	}
	return at, err
}

// StopFollowerFetching makes the followers on this broker refer their consumers to the leaders. It returns when no leader
// sends further consumers, or ctx ends.
func (p *Partitions) StopFollowerFetching(ctx context.Context) { p.b.reader.Racks.Withdraw(ctx) }
