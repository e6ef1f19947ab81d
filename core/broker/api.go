package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/preflight"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Caller identifies the client that sent a request.
type Caller = request.Caller

// CalledBy says in a context who calls.
func CalledBy(ctx context.Context, c Caller) context.Context {
	return request.CalledBy(ctx, c)
}

// CallerOf returns the caller that CalledBy attached to ctx.
func CallerOf(ctx context.Context) (Caller, bool) {
	return request.CallerOf(ctx)
}

// Strict returns a context in which SetPipeline, PromotePipeline, PutView and PutDerivation change nothing if their
// check has findings. The error is INVALID_PIPELINE, with the findings in its field "warnings".
func Strict(ctx context.Context) context.Context { return preflight.Strict(ctx) }

// AnyPartition leaves the choice of the partition to the broker.
const AnyPartition = request.AnyPartition

// Peers carries calls to the other brokers and their calls to this one. *peer.Node implements it.
type Peers = remote.Peers

// InputRecord is a record that arrives on its own rather than inside a record batch.
type InputRecord = produce.InputRecord

// ProduceResult is what became of every record of a produce request. Index counts the request's
// records from 0 in the order in which they were sent.
type ProduceResult = produce.ProduceResult

// ProducedPartition is the outcome in one partition. Offsets of kept records are BaseOffset plus
// their place among the records that were sent to this partition, dropped ones included; with Consecutive, among those
// that were written.
type ProducedPartition = produce.ProducedPartition

// SentRecords are the request's records that were sent to a partition, in the order of their offsets: number Index[i],
// or First+i when Index is nil.
type SentRecords = produce.SentRecords

// RejectedRecord is a record that a transform refused.
type RejectedRecord = produce.RejectedRecord

// RoutedRecord is a record that was written to another topic.
type RoutedRecord = produce.RoutedRecord

// FetchPartition asks for records of one partition of a topic or a view.
type FetchPartition = fetch.FetchPartition

// FetchRequest asks for records of any number of partitions.
type FetchRequest = fetch.FetchRequest

// FetchedPartition is one partition's part of an answer. Batches belong to the response until
// FetchResponse.Release.
type FetchedPartition = fetch.FetchedPartition

// FetchResponse answers a FetchRequest in the request's order.
type FetchResponse = fetch.FetchResponse

// NewFetchResponse makes an answer whose release is called once, when the buffers that Batches point
// to are not needed any more; it may be nil. It is for brokers other than this package's.
func NewFetchResponse(partitions []FetchedPartition, release func()) *FetchResponse {
	return fetch.NewFetchResponse(partitions, release)
}

// WithSpans returns req with the permission to leave batches unverified in their files. A partition of the response then
// has either Batches or SpansOf.
func WithSpans(req FetchRequest) FetchRequest { return fetch.WithSpans(req, true) }

// GroupWithSpans is WithSpans for the fetch of a group member.
func GroupWithSpans(f GroupFetch) GroupFetch { return coordination.WithSpans(f) }

// Search selects the records of a fetch by a condition.
type Search = fetch.Search

// WithSearch makes a fetch return only the records that match, after its view or stages have run.
func WithSearch(req FetchRequest, s Search) FetchRequest { return fetch.WithSearch(req, s) }

// SearchOf returns what a fetch with a search has examined in a partition. It is nil for other fetches and after an error.
func SearchOf(p *FetchedPartition) *api.SearchProgress { return fetch.SearchOf(p) }

// SpansOf returns the batches that were left in their file, or nil. They are valid until FetchResponse.Release.
func SpansOf(p *FetchedPartition) *log.Spans { return fetch.SpansOf(p) }

// OffsetSpec names a place in a partition: exactly one of the constants, or a time.
type OffsetSpec = fetch.OffsetSpec

// OffsetAt says how an OffsetSpec is meant.
type OffsetAt = fetch.OffsetAt

// The places that can be named without knowing an offset.
const (
	OffsetEarliest = fetch.OffsetEarliest // log start offset
	OffsetLatest   = fetch.OffsetLatest   // high watermark
	OffsetAtTime   = fetch.OffsetAtTime
)

// DryRunRequest runs a module on given records and changes nothing.
type DryRunRequest = admin.DryRunRequest

// DryRunResult is what would have happened.
type DryRunResult = admin.DryRunResult

// DryRunVerdict is what became of one record. Outputs are the records that it would become.
type DryRunVerdict = admin.DryRunVerdict

// DryRunOutput is a record that would be written.
type DryRunOutput = admin.DryRunOutput

// GroupPlace is a place that a group is set to: an offset, or what OffsetSpec says if that is negative.
type GroupPlace = coordination.GroupPlace

// GroupFetch asks for records of the partitions that a member of a group reads.
type GroupFetch = coordination.GroupFetch

// GroupFetched is the answer. Asked has the offsets that its partitions were asked for.
type GroupFetched = coordination.GroupFetched

// TransactionFigures are those of the transactions that a broker coordinates.
type TransactionFigures = coordination.TransactionFigures

// ClusterFigures are what one broker knows of the cluster's health.
type ClusterFigures = cluster.ClusterFigures

// PeerOptions are for a broker that may have others beside it.
type PeerOptions = cluster.PeerOptions

// ErrRemoved means that the cluster has removed this broker. What it has is of no use to anybody any more.
var ErrRemoved = cluster.ErrRemoved

// ErrStale means that the data directory is an outdated copy, whose votes could lose acknowledged records.
var ErrStale = cluster.ErrStale
