package coordination

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// GroupFetch asks for records of the partitions that a member of a group reads.
type GroupFetch struct {
	Group    string
	At       api.GroupPosition
	MaxBytes int // of each partition
	MaxTotal int // of all; a partition gives one batch at least
	MinBytes int
	Wait     time.Duration

	spans bool
}

// WithSpans implements broker.GroupWithSpans.
func WithSpans(f GroupFetch) GroupFetch {
	f.spans = true
	return f
}

// request returns req with the options of the member's fetch.
func (f *GroupFetch) request(req fetch.FetchRequest) fetch.FetchRequest {
	return fetch.WithSpans(fetch.WithEpochs(req), f.spans)
}

// GroupFetched is the answer. Asked has the offsets that its partitions were asked for.
type GroupFetched struct {
	*fetch.FetchResponse
	Asked      []fetch.FetchPartition
	Generation int32
	// Ending is how far the member has come in partitions that it gives up with its next question. It is to commit that before.
	Ending []api.GroupOffset

	reads    []*groups.Read    // the group's state of the partitions in Asked
	deleted  []api.GroupOffset // how far the member has come in topics that are not there any more
	begins   bool              // a partition is read from what is committed
	unstable bool              // one is left out, as a transaction is about to decide what is committed
}

// unstableWait is how long a fetch waits for records until it asks again whether a transaction has ended.
const unstableWait = 50 * time.Millisecond

// FetchGroup implements broker.Broker.FetchGroup.
func (svc *Groups) FetchGroup(ctx context.Context, f GroupFetch) (*GroupFetched, error) {
	heartbeat := memberRequest(groups.Heartbeat, f.Group, &f.At)
	for until := time.Now().Add(f.Wait); ; {
		is, err := svc.coordinate(ctx, heartbeat)
		if err != nil {
			return nil, unknownMember(heartbeat, err)
		}
		out := f.assigned(is)
		if out.begins && !heartbeat.Newest { // a replaced coordinator would have records handed out again that are committed
			heartbeat.Newest = true
			continue
		}
		left := time.Until(until)
		again := out.unstable && left > unstableWait && len(out.Ending) == 0
		if again {
			left = unstableWait
		}
		final, err := svc.fetchAssigned(ctx, &f, out, left)
		if err != nil {
			return nil, err
		}
		if final && (!again || fetch.BatchBytes(out.FetchResponse) > 0 || fetch.HasError(out.FetchResponse) || ctx.Err() != nil || svc.Lifetime.Err() != nil) {
			out.Ending = append(out.Ending, out.deleted...)
			return out, nil
		}
		out.Release()
	}
}

// assigned is what to fetch: each partition from where the member has come to since it has it, or else from what is committed.
// Every time another one is the first, as the last may get less.
func (f *GroupFetch) assigned(is *groups.Answer) *GroupFetched {
	out := &GroupFetched{Generation: is.Generation}
	reached := make(map[groupstate.Partition]int64, len(f.At.Offsets))
	for _, o := range f.At.Offsets {
		reached[groupstate.Partition{Topic: o.Topic, Number: o.Partition}] = o.Offset
	}
	left, first := f.MaxTotal, rand.IntN(max(1, len(is.Reads)))
	for i := range is.Reads {
		r := &is.Reads[(first+i)%len(is.Reads)]
		offset, known := reached[r.Partition]
		if !known || f.At.Generation < r.Since || offset < r.Offset {
			if r.Unstable {
				out.unstable = true
				continue
			}
			offset, out.begins = max(r.Offset, 0), true
		}
		if r.Ends {
			out.Ending = append(out.Ending, api.GroupOffset{Topic: r.Topic, Partition: r.Number, Offset: offset})
			continue
		}
		share := max(1, min(f.MaxBytes, left))
		left -= share
		out.Asked = append(out.Asked, fetch.FetchPartition{Topic: r.Topic, Partition: r.Number, Offset: offset, MaxBytes: share})
		out.reads = append(out.reads, r)
	}
	return out
}

// fetchAssigned reads what there is, or waits for it. If final is false, the member may be to read something else by now.
func (svc *Groups) fetchAssigned(ctx context.Context, f *GroupFetch, out *GroupFetched, left time.Duration) (final bool, err error) {
	if out.FetchResponse, err = svc.fetchBehindRemoved(ctx, out.Asked, f.request(fetch.FetchRequest{})); err != nil {
		return false, err
	}
	out.passOverDeleted()
	if repeat, err := svc.checkFetch(ctx, f, out); repeat {
		out.Release()
		return false, err
	}
	if lost, err := svc.setBack(ctx, f.Group, out); lost || err != nil {
		out.Release()
		return false, err
	}
	if len(out.Ending) > 0 || left <= 0 || fetch.HasEnough(out.FetchResponse, f.MinBytes) || fetch.HasError(out.FetchResponse) || ctx.Err() != nil {
		return true, nil
	}
	out.giveBack()
	return svc.fetchWhileSame(ctx, f, out, left)
}

// passOverDeleted takes partitions out whose topic or view is not there any more, and reports whether there were any. The group
// learns of it within moments; the member reads its other topics meanwhile, and this one if it is made again.
func (out *GroupFetched) passOverDeleted() bool {
	if !slices.ContainsFunc(out.Partitions, fetch.IsDeleted) {
		return false
	}
	all, asked, reads := out.Partitions, out.Asked, out.reads
	out.Partitions, out.Asked, out.reads = nil, nil, nil
	for i, p := range all {
		if fetch.IsDeleted(p) {
			out.deleted = append(out.deleted, api.GroupOffset{Topic: p.Topic, Partition: p.Partition, Offset: asked[i].Offset})
			continue
		}
		out.Partitions = append(out.Partitions, p)
		out.Asked, out.reads = append(out.Asked, asked[i]), append(out.reads, reads[i])
	}
	return true
}

// giveBack releases the records, to be asked for again, and goes on behind what a view has left out.
func (out *GroupFetched) giveBack() {
	for i := range out.Partitions {
		p := &out.Partitions[i]
		if fetch.Size(p) == 0 {
			out.Asked[i].Offset = p.NextOffset
		}
		fetch.Discard(p, out.Asked[i].Offset)
	}
	out.Release()
}

// fetchWhileSame waits for records until the member is to read something else.
func (svc *Groups) fetchWhileSame(ctx context.Context, f *GroupFetch, out *GroupFetched, left time.Duration) (final bool, err error) {
	wait, cancel := context.WithTimeout(ctx, left)
	defer cancel()
	defer context.AfterFunc(svc.Lifetime, cancel)()
	ends := func() bool { return ctx.Err() != nil || svc.Lifetime.Err() != nil }
	await := memberRequest(groups.Await, f.Group, &api.GroupPosition{Member: f.At.Member, Generation: out.Generation})
	await.Wait = left
	var over sync.WaitGroup
	over.Go(func() {
		defer cancel()
		// Whatever ends it, the next question of the member finds out.
		_, _ = svc.coordinate(wait, await)
	})
	if len(out.Asked) == 0 {
		over.Wait()
		return ends(), nil
	}
	req := f.request(fetch.FetchRequest{MinBytes: f.MinBytes, Wait: left})
	resp, err := svc.fetchBehindRemoved(wait, out.Asked, req)
	ended := wait.Err() != nil
	cancel()
	over.Wait()
	if err != nil {
		if ended {
			err = nil // it was broken off
		}
		return ends(), err
	}
	out.FetchResponse = resp
	deleted := out.passOverDeleted()
	if repeat, err := svc.checkFetch(ctx, f, out); repeat {
		out.Release()
		return false, err
	}
	if deleted && fetch.BatchBytes(out.FetchResponse) == 0 {
		return ends(), nil
	}
	return fetch.BatchBytes(out.FetchResponse) > 0 || !ended || ends(), nil
}

// fetchBehindRemoved fetches. Where retention has removed the records that come next, it goes on with the oldest that are left.
func (svc *Groups) fetchBehindRemoved(ctx context.Context, asked []fetch.FetchPartition, req fetch.FetchRequest) (*fetch.FetchResponse, error) {
	if len(asked) == 0 {
		return fetch.NewFetchResponse(nil, nil), nil
	}
	for {
		req.Partitions = asked
		resp, err := svc.Reader.Fetch(ctx, req)
		if err != nil {
			return nil, err
		}
		removed := false
		for i := range resp.Partitions {
			p, from := &resp.Partitions[i], &asked[i].Offset
			if !fetch.IsOutOfRange(p) || *from > p.HighWatermark {
				continue
			}
			if removed = true; *from > 0 && *from < p.LogStartOffset {
				svc.Logger.Warn("retention deleted records before a consumer group read them", "topic", p.Topic, "partition", p.Partition,
					"offset", *from, "log_start_offset", p.LogStartOffset)
			}
			*from = max(*from, p.LogStartOffset)
		}
		if !removed {
			return resp, nil
		}
		resp.Release()
	}
}

// setBack sets a group back where a log ends before what the group has read, and reports whether there is such a one: a power
// loss has cost the newest records of a relaxed topic, or a backup was restored. The group would pass over what is written there
// from now on. A leader that has been replaced, and does not know it yet, may just seem to have lost records.
func (svc *Groups) setBack(ctx context.Context, group string, out *GroupFetched) (lost bool, err error) {
	var to []groups.Offset
	for i := range out.Partitions {
		p := &out.Partitions[i]
		if !fetch.IsOutOfRange(p) {
			continue
		}
		at := position.Position{Topic: p.Topic, Partition: p.Partition, Offset: out.Asked[i].Offset}
		valid, err := svc.Positions.Validate(ctx, at)
		end := valid.Offset
		if err != nil || end >= at.Offset {
			p.Err = errcode.New(errcode.NotLeaderOrFollower, "the next records of %s/%d are on another broker; retry", p.Topic, p.Partition)
			continue
		}
		svc.Logger.Warn("consumer group rewound: records that it had read were lost", "group", group, "topic", p.Topic, "partition", p.Partition,
			"offset", out.Asked[i].Offset, "high_watermark", end)
		to = append(to, groups.Offset{
			Partition: groupstate.Partition{Topic: p.Topic, Number: p.Partition}, Offset: min(end, max(out.reads[i].Offset, p.LogStartOffset)),
		})
	}
	if len(to) == 0 {
		return false, nil
	}
	_, err = svc.coordinate(ctx, &groups.Request{Do: groups.Reset, Group: group, Offsets: to})
	return true, err
}
