package fetch

import (
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
)

// These are functions, because methods and fields of the fetch types are public API through package broker.

// BatchBytes returns the size of all batches in the response.
func BatchBytes(r *FetchResponse) (n int) {
	for i := range r.Partitions {
		n += Size(&r.Partitions[i])
	}
	return n
}

// Size returns the size of a partition's batches, in memory or in their file.
func Size(p *FetchedPartition) int {
	if p.spans != nil {
		return int(p.spans.Bytes)
	}
	return len(p.Batches)
}

// Discard removes a partition's batches from the response, so that the next fetch starts at offset.
func Discard(p *FetchedPartition, offset int64) { p.Batches, p.spans, p.NextOffset = nil, nil, offset }

// WithSpans returns req with or without the permission of broker.WithSpans.
func WithSpans(req FetchRequest, allowed bool) FetchRequest {
	req.spans = allowed
	return req
}

// SpansOf implements broker.SpansOf.
func SpansOf(p *FetchedPartition) *log.Spans { return p.spans }

// HasEnough reports whether the answer has minBytes, or all that one read of a partition gives: no wait adds to that. It may be
// little, as markers, aborted records and what a view leaves out count towards MaxBytes.
func HasEnough(r *FetchResponse, minBytes int) bool {
	return BatchBytes(r) >= max(minBytes, 1) ||
		slices.ContainsFunc(r.Partitions, func(p FetchedPartition) bool { return Size(&p) > 0 && p.NextOffset < p.HighWatermark })
}

// HasError reports whether there is no use in waiting for records.
func HasError(r *FetchResponse) bool {
	return slices.ContainsFunc(r.Partitions, func(p FetchedPartition) bool { return p.Err != nil })
}

// IsDeleted reports whether the topic or view no longer exists.
func IsDeleted(p FetchedPartition) bool {
	return p.Err != nil && p.Err.Code == errcode.UnknownTopicOrPartition
}

// IsOutOfRange reports whether the requested offset is outside the log.
func IsOutOfRange(p *FetchedPartition) bool {
	return p.Err != nil && p.Err.Code == errcode.OffsetOutOfRange
}

// WithEpochs returns req with the option to report the topic id and leader epoch of each partition.
func WithEpochs(req FetchRequest) FetchRequest {
	req.identify = true
	return req
}

// EpochOf returns the topic id and leader epoch that WithEpochs requested, or zeros if they are unknown.
func EpochOf(p *FetchedPartition) peerapi.LogEpoch {
	return peerapi.LogEpoch{TopicID: p.topicID, LeaderEpoch: p.leaderEpoch}
}
