package fetch

import (
	"context"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Source is the stored records of one partition at one isolation level. A fetch reads records only through it.
type Source interface {
	// Name identifies the partition in errors.
	Name() string
	// Bounds returns the log start offset and the last stable offset.
	Bounds() partition.Bounds
	// End returns the offset after the last one that is visible at the isolation level.
	End() int64
	// Read appends whole batches to dst, from the one that contains offset, up to maxBytes but at least one. The caller
	// owns the result. An offset outside the log is OFFSET_OUT_OF_RANGE. It does not wait for the tier store: see
	// partition.Fetched.Pending.
	Read(ctx context.Context, dst []byte, offset int64, maxBytes int) (partition.Fetched, error)
	// Spans returns committed batches as file ranges, which the caller closes, or nil if the caller must use Read.
	// Without verified, the client must verify their checksums.
	Spans(offset int64, maxBytes int, verified bool) (*log.Spans, partition.Bounds)
	// EpochAt returns the leader epoch at an offset.
	EpochAt(offset int64) (int32, error)
	// Advanced returns a channel that is closed when a Read at offset may return records, or the source is closing.
	Advanced(offset int64) <-chan struct{}
}

// replicaSource is the local and remote records of a local replica.
type replicaSource struct{ partition.Reader }

func (s *replicaSource) Read(_ context.Context, dst []byte, offset int64, maxBytes int) (partition.Fetched, error) {
	return s.Fetch(dst, offset, maxBytes)
}

func (s *replicaSource) Spans(offset int64, maxBytes int, verified bool) (*log.Spans, partition.Bounds) {
	if verified {
		return partition.FetchVerifiedSpans(s.Partition, offset, maxBytes)
	}
	return partition.FetchSpans(s.Partition, offset, maxBytes)
}
