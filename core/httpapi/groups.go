package httpapi

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

// defaultPollWait is how long a consumer of a group or a queue waits for records that does not say how long: whoever asks in a
// loop, as with curl, is not to ask all the time.
const defaultPollWait = 10 * time.Second

// pollWait is the wait that a request's wait_ms asks for, within the server's limit. A negative one stays negative.
func (c *call) pollWait(ms *int64) time.Duration {
	wait := defaultPollWait
	if ms != nil {
		wait = time.Duration(max(-1, min(*ms, 1<<31))) * time.Millisecond
	}
	return min(wait, c.s.opts.MaxWait)
}

// parseStart reads where a group or a queue begins.
func parseStart(start string) (broker.OffsetSpec, error) {
	q := fetchQuery{offset: -1}
	if start == "" {
		return q.spec, nil
	}
	err := q.parseOffset([]byte(start))
	if err == nil && (q.offset >= 0 || q.from != nil) {
		err = errcode.New(errcode.InvalidRequest, "start is %q; it must be earliest, latest or a time", clip([]byte(start)))
	}
	return q.spec, err
}

func (c *call) joinGroup() error {
	group := c.param(0)
	var join api.GroupJoin
	if err := c.decode(&join); err != nil {
		return err
	}
	start, err := parseStart(join.Start)
	if err != nil {
		return err
	}
	at, err := c.s.broker.JoinGroup(c.ctx, group, join, start)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, at)
}

// fetchGroup answers as fetchMany does, for the partitions that the member reads, and says where it has come to with that.
func (c *call) fetchGroup() error {
	form, err := c.negotiate(manyForms)
	if err != nil {
		return err
	}
	f, text, err := c.groupFetch()
	if err != nil {
		return err
	}
	if form == mediaFetch && takesSpans(c.http) {
		f = broker.GroupWithSpans(f)
	}
	got, err := c.s.broker.FetchGroup(c.ctx, f)
	if err != nil {
		return err
	}
	c.fetched, c.fetch = 0, got.FetchResponse
	for i := range got.Partitions {
		c.fetched += len(got.Partitions[i].Batches)
	}
	if form == mediaFetch {
		more, err := positionMember(f.At.Member, got)
		if err != nil {
			return err
		}
		return c.answerFrames(append(more, fromMember(got)...))
	}
	out := c.appendManyJSON(got.Asked, text)
	more, err := positionMember(f.At.Member, got) // behind the records that there was room for
	if err != nil {
		return err
	}
	out.b = append(append(out.b, more...), '}')
	if err := c.hold(len(out.b)); err != nil {
		return err
	}
	c.answerOut(fasthttp.StatusOK, mediaJSON)
	return nil
}

// groupFetch reads the request, and checks its bounds. text is as in appendManyJSON.
func (c *call) groupFetch() (f broker.GroupFetch, text bool, err error) {
	f.Group = c.param(0)
	o := &c.s.opts
	var in api.GroupFetch
	if err := c.decode(&in); err != nil {
		return f, false, err
	}
	if in.MinBytes < 0 || in.MaxBytes < 0 || in.WaitMS != nil && *in.WaitMS < 0 {
		return f, false, errcode.New(errcode.InvalidRequest, "min_bytes, max_bytes and wait_ms must not be negative")
	}
	f.At = api.GroupPosition{Member: in.Member, Generation: in.Generation, Offsets: in.Offsets}
	f.MinBytes, f.MaxBytes, f.MaxTotal, f.Wait = in.MinBytes, in.MaxBytes, o.MaxFetchBytes, c.pollWait(in.WaitMS)
	if in.MaxBytes == 0 {
		f.MaxBytes = defaultFetchBytes
	}
	return f, in.Text, nil
}

// positionMember is the member of an answer that says where a group's member has come to.
func positionMember(id string, got *broker.GroupFetched) ([]byte, error) {
	at := api.GroupPosition{Member: id, Generation: got.Generation, Offsets: make([]api.GroupOffset, 0, len(got.Partitions))}
	for i := range got.Partitions {
		fp := &got.Partitions[i]
		next := fp.NextOffset
		if fp.Err != nil {
			next = got.Asked[i].Offset
		}
		at.Offsets = append(at.Offsets, api.GroupOffset{Topic: fp.Topic, Partition: fp.Partition, Offset: next})
	}
	at.Offsets = append(at.Offsets, got.Ending...)
	text, err := json.Marshal(at)
	if err != nil {
		return nil, errcode.New(errcode.Unknown, "encode response: %w", err)
	}
	return append([]byte(`,"position":`), text...), nil
}

// fromMember is the member of a binary answer that says where the records begin that are asked for, by partition: batches may
// begin before.
func fromMember(got *broker.GroupFetched) []byte {
	out := []byte(`,"from":[`)
	for i := range got.Asked {
		out = strconv.AppendInt(comma(out, i), got.Asked[i].Offset, 10)
	}
	return append(out, ']')
}

// headerRebalance in the response to a commit tells a member that is still processing records to fetch again.
const headerRebalance = "Wasmill-Rebalance"

// progressCommitter is implemented by a broker that reports rebalances after a commit.
type progressCommitter interface {
	CommitGroupProgress(ctx context.Context, group string, at api.GroupPosition) (rebalance bool, err error)
}

func (c *call) commitGroup() error {
	committer, ok := c.s.broker.(progressCommitter)
	if !ok {
		return c.position(c.s.broker.CommitGroup)
	}
	return c.position(func(ctx context.Context, group string, at api.GroupPosition) error {
		rebalance, err := committer.CommitGroupProgress(ctx, group, at)
		if rebalance {
			c.http.Response.Header.Set(headerRebalance, "true")
		}
		return err
	})
}

func (c *call) leaveGroup() error { return c.position(c.s.broker.LeaveGroup) }

// position hands the position in the body to what takes one.
func (c *call) position(take func(ctx context.Context, group string, at api.GroupPosition) error) error {
	group := c.param(0)
	var at api.GroupPosition
	if err := c.decode(&at); err != nil {
		return err
	}
	if err := take(c.ctx, group, at); err != nil {
		return err
	}
	return c.noContent()
}

func (c *call) resetGroup() error {
	group := c.param(0)
	var in api.GroupReset
	if err := c.decode(&in); err != nil {
		return err
	}
	q := fetchQuery{offset: -1}
	if err := q.parseOffset([]byte(in.To)); err != nil {
		return err
	}
	if q.from != nil {
		return errcode.New(errcode.InvalidRequest, "to is %q; list the partitions separately", clip([]byte(in.To)))
	}
	offsets, err := c.s.broker.ResetGroup(c.ctx, group, in.Topic, in.Partitions, broker.GroupPlace{OffsetSpec: q.spec, Offset: q.offset})
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.GroupOffsets{Offsets: orEmpty(offsets)})
}

func (c *call) listGroups() error {
	groups, err := c.s.broker.Groups(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.GroupList{Groups: orEmpty(groups)})
}

func (c *call) getGroup() error {
	g, err := c.s.broker.Group(c.ctx, c.param(0))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, g)
}

func (c *call) deleteGroup() error {
	if err := c.s.broker.DeleteGroup(c.ctx, c.param(0)); err != nil {
		return err
	}
	return c.noContent()
}
