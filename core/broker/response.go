package broker

import (
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/peerapi"
)

// These are functions, because methods and fields of the fetch types are public API through package broker.

// batchBytes returns the size of all batches in the response.
func batchBytes(r *FetchResponse) (n int) {
	for i := range r.Partitions {
		n += len(r.Partitions[i].Batches)
	}
	return n
}

// hasEnough reports whether the answer has minBytes, or all that one read of a partition gives: no wait adds to that. It may be
// little, as markers, aborted records and what a view leaves out count towards MaxBytes.
func hasEnough(r *FetchResponse, minBytes int) bool {
	return batchBytes(r) >= max(minBytes, 1) ||
		slices.ContainsFunc(r.Partitions, func(p FetchedPartition) bool { return len(p.Batches) > 0 && p.NextOffset < p.HighWatermark })
}

// hasError reports whether there is no use in waiting for records.
func hasError(r *FetchResponse) bool {
	return slices.ContainsFunc(r.Partitions, func(p FetchedPartition) bool { return p.Err != nil })
}

// isDeleted reports whether the topic or view no longer exists.
func isDeleted(p FetchedPartition) bool {
	return p.Err != nil && p.Err.Code == errcode.UnknownTopicOrPartition
}

// isOutOfRange reports whether the requested offset is outside the log.
func isOutOfRange(p *FetchedPartition) bool {
	return p.Err != nil && p.Err.Code == errcode.OffsetOutOfRange
}

// withEpochs returns req with the option to report the topic id and leader epoch of each partition.
func withEpochs(req FetchRequest, enabled bool) FetchRequest {
	req.identify = enabled
	return req
}

// epochOf returns the topic id and leader epoch that withEpochs requested, or zeros if they are unknown.
func epochOf(p *FetchedPartition) peerapi.LogEpoch {
	return peerapi.LogEpoch{TopicID: p.topicID, LeaderEpoch: p.leaderEpoch}
}
