package fetch

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/search"
	"github.com/wasmill/wasmill/core/errcode"
)

// Search selects the records of a fetch. The fetch's sizes and wait apply to the records before the selection.
type Search struct {
	Where  string    // a condition of the built-in filter
	Until  *int64    // the offset at which the search ends in each partition; nil for none
	Before time.Time // only records with an earlier timestamp match; zero for no limit
	Limit  int       // the matches of all partitions together; 0 for no limit
}

// WithSearch implements broker.WithSearch.
func WithSearch(req FetchRequest, s Search) FetchRequest {
	req.search = &s
	return req
}

// SearchOf implements broker.SearchOf.
func SearchOf(p *FetchedPartition) *api.SearchProgress { return p.search }

// search filters the response to an ordinary fetch. The condition therefore sees only what the caller could read, and
// the leaders need not know about it.
func (r *Reader) search(ctx context.Context, req FetchRequest) (*FetchResponse, error) {
	filter, err := r.Conditions.Compile(ctx, req.search.Where)
	if err != nil {
		return nil, err
	}
	defer filter.Close()
	written := r.logEnds(ctx, req.Partitions) // first, so that a later append does not pass for a transaction
	resp, err := r.FetchUncounted(ctx, WithSpans(req, false))
	if err != nil {
		return nil, err
	}
	filter.Unpack, filter.Limit, filter.Deadline = r.OwnPipelines.Unpack, req.search.Limit, time.Now().Add(maxScanTime)
	filter.Before = req.search.Before
	for i := range resp.Partitions {
		out, from := &resp.Partitions[i], req.Partitions[i].Offset
		if out.Err != nil {
			continue
		}
		p := search.Partition{Name: out.Topic, Number: out.Partition, Batches: out.Batches, Next: out.NextOffset}
		p.Progress = api.SearchProgress{From: from, End: max(out.HighWatermark, out.NextOffset)}
		if until := req.search.Until; until != nil && *until < p.Progress.End {
			p.Progress.End = *until
		} else {
			p.Progress.OpenTransaction = !out.Provisional && p.Progress.End < written[i]
		}
		if err := filter.Apply(ctx, &p); err != nil {
			out.Batches, out.NextOffset, out.Err = nil, from, errcode.From(err)
			continue
		}
		out.Batches, out.NextOffset, out.search = p.Batches, p.Next, new(p.Progress)
	}
	return resp, nil
}

// logEnds returns the ends of partitions, including their open transactions. A partition without a leader has 0, and its
// fetch reports that.
func (r *Reader) logEnds(ctx context.Context, parts []FetchPartition) []int64 {
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	ends := make([]int64, len(parts))
	var all errgroup.Group
	all.SetLimit(request.AppendParallelism)
	for i, p := range parts {
		all.Go(func() (err error) {
			ends[i], err = r.ResolveOffset(ctx, p.Topic, p.Partition, OffsetSpec{At: OffsetConfirmedLogEnd})
			return err
		})
	}
	_ = all.Wait()
	return ends
}
