package coordination

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/errcode"
)

// checkFetch keeps a group from skipping records. A member gets records only from the topic that its offsets refer to,
// and records of a later leader epoch only after its position is validated and the group has stored that epoch. If
// repeat is true, the fetched records must be discarded.
func (svc *Groups) checkFetch(ctx context.Context, f *GroupFetch, out *GroupFetched) (repeat bool, err error) {
	var suspect []int
	for i := range out.Partitions {
		switch p, known := &out.Partitions[i], out.reads[i]; {
		case fetch.EpochOf(p).TopicID == 0 || known.TopicID == 0:
		case fetch.EpochOf(p).TopicID != known.TopicID:
			out.withhold(i, fetch.ErrReplaced(p))
		case p.Err != nil && !fetch.IsOutOfRange(p):
		case fetch.EpochOf(p).LeaderEpoch > known.LeaderEpoch || fetch.IsOutOfRange(p):
			suspect = append(suspect, i)
		}
	}
	if len(suspect) == 0 {
		return false, nil
	}
	r := memberRequest(groups.Advance, f.Group, &api.GroupPosition{Member: f.At.Member, Generation: out.Generation})
	if r.Logs = svc.validateAll(ctx, out, suspect); len(r.Logs) == 0 {
		return false, nil
	}
	if _, err := svc.coordinate(ctx, r); err != nil {
		if errcode.Is(err, errcode.IllegalGeneration) {
			return true, nil
		}
		return true, err
	}
	for _, l := range r.Logs {
		if l.End != nil {
			repeat = true
			svc.Logger.Warn("consumer group rewound: its position is not in the log",
				"group", f.Group, "topic", l.Topic, "partition", l.Number, "diverges_at", *l.End)
		}
	}
	return repeat, nil
}

// validateAll validates the member's positions in some partitions of a fetch, and returns the results to be stored.
func (svc *Groups) validateAll(ctx context.Context, out *GroupFetched, indexes []int) []groups.LogState {
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	logs := make([]groups.LogState, len(indexes))
	var all errgroup.Group
	all.SetLimit(request.AppendParallelism)
	for n, i := range indexes {
		all.Go(func() error {
			logs[n] = svc.validatePosition(ctx, out, i)
			return nil
		})
	}
	_ = all.Wait() // errors are reported per partition
	return slices.DeleteFunc(logs, func(l groups.LogState) bool { return l.Topic == "" })
}

// validatePosition returns the zero value if there is nothing to store.
func (svc *Groups) validatePosition(ctx context.Context, out *GroupFetched, i int) groups.LogState {
	p, known, offset := &out.Partitions[i], out.reads[i], out.Asked[i].Offset
	state := groups.LogState{Partition: known.Partition, LeaderEpoch: fetch.EpochOf(p).LeaderEpoch}
	switch {
	case known.LeaderEpoch == 0 && offset > p.HighWatermark:
		return groups.LogState{} // left to setBack
	case known.LeaderEpoch != 0:
		valid, err := svc.Positions.Validate(ctx, position.Position{
			Topic: p.Topic, Partition: p.Partition, Offset: offset, LeaderEpoch: known.LeaderEpoch,
		})
		if err == nil && valid.TopicID != known.TopicID {
			err = fetch.ErrReplaced(p)
		}
		if err != nil {
			out.withhold(i, errcode.New(errcode.NotLeaderOrFollower,
				"cannot validate the position in %s/%d; retry: %w", p.Topic, p.Partition, err))
			return groups.LogState{}
		}
		if valid.Offset < offset {
			state.LeaderEpoch, state.End = valid.LeaderEpoch, &valid.Offset
		}
	}
	known.LeaderEpoch = max(known.LeaderEpoch, state.LeaderEpoch)
	return state
}

// withhold replaces the records of a partition by an error.
func (out *GroupFetched) withhold(i int, err *errcode.Error) {
	p := &out.Partitions[i]
	fetch.Discard(p, out.Asked[i].Offset)
	p.Err = err
}
