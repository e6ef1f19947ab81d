package coordination

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
)

// CommitGroupProgress implements broker.Broker.CommitGroupProgress.
func (svc *Groups) CommitGroupProgress(ctx context.Context, group string, at api.GroupPosition) (bool, error) {
	r := offsetsRequest(groups.Commit, group, &at)
	r.Logs = svc.endsBefore(ctx, r.Offsets)
	answer, err := svc.coordinate(ctx, r)
	if err != nil {
		return false, unknownMember(r, err)
	}
	return answer.Rebalance, nil
}

// endsBefore returns the logs that end before an offset of a commit. A partition without a reachable leader does not
// block the commit: its next leader has a later epoch, so the next fetch validates the offset.
func (svc *Groups) endsBefore(ctx context.Context, offsets []groups.Offset) []groups.LogState {
	var unknown []groups.Offset
	for _, o := range offsets {
		at, err := svc.Reader.PlaceOf(&fetch.FetchPartition{Topic: o.Topic, Partition: o.Number})
		if err == nil && o.Offset > at.KnownEnd() {
			unknown = append(unknown, o)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	logs := make([]groups.LogState, len(unknown))
	var all errgroup.Group
	all.SetLimit(request.AppendParallelism)
	for i, o := range unknown {
		all.Go(func() error {
			end, err := svc.Reader.ResolveOffset(ctx, o.Topic, o.Number, fetch.OffsetSpec{At: fetch.OffsetLatest})
			if err == nil && end < o.Offset { // only a refusal needs a confirmed leader
				end, err = svc.Reader.ResolveOffset(ctx, o.Topic, o.Number, fetch.OffsetSpec{At: fetch.OffsetConfirmedEnd})
			}
			if err == nil && end < o.Offset {
				logs[i] = groups.LogState{Partition: o.Partition, End: &end}
			}
			return err
		})
	}
	if err := all.Wait(); err != nil {
		svc.Logger.Debug("cannot compare a committed offset with the end of its log", "error", err)
	}
	return slices.DeleteFunc(logs, func(l groups.LogState) bool { return l.End == nil })
}
