package consumers

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/records"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Groups handles the requests for consumer groups.
type Groups struct {
	Broker   *broker.Broker
	Renderer records.Renderer
}

func (h Groups) Join(c *wire.Call) error {
	group := c.Param(0)
	var join api.GroupJoin
	if err := c.Body.Decode(c.Ctx, &join); err != nil {
		return err
	}
	start, err := parseStart(join.Start)
	if err != nil {
		return err
	}
	at, err := h.Broker.JoinGroup(c.Ctx, group, join, start)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, at)
}

// Fetch answers as records.Reader.Many does, for the partitions that the member reads, and says where it has come to with that.
func (h Groups) Fetch(c *wire.Call) error {
	form, err := c.Negotiate(records.ManyForms)
	if err != nil {
		return err
	}
	f, text, err := groupFetch(c)
	if err != nil {
		return err
	}
	if form == wire.MediaFetch && c.TakesSpans() {
		f = broker.GroupWithSpans(f)
	}
	got, err := h.Broker.FetchGroup(c.Ctx, f)
	if err != nil {
		return err
	}
	c.Response.Keep(got.FetchResponse)
	if form == wire.MediaFetch {
		more, err := positionMember(f.At.Member, got)
		if err != nil {
			return err
		}
		records.SendFrames(&c.Response, got.Partitions, append(more, fromMember(got)...))
		return nil
	}
	out := h.Renderer.OpenJSON(c, got.Partitions, got.Asked, text)
	more, err := positionMember(f.At.Member, got) // behind the records that there was room for
	if err != nil {
		return err
	}
	out.B = append(append(out.B, more...), '}')
	if err := c.Response.Hold(len(out.B)); err != nil {
		return err
	}
	c.Response.Buffered(fasthttp.StatusOK, wire.MediaJSON)
	return nil
}

// groupFetch reads the request, and checks its bounds. text is as in records.Renderer.OpenJSON.
func groupFetch(c *wire.Call) (f broker.GroupFetch, text bool, err error) {
	f.Group = c.Param(0)
	o := c.Limits
	var in api.GroupFetch
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return f, false, err
	}
	if in.MinBytes < 0 || in.MaxBytes < 0 || in.WaitMS != nil && *in.WaitMS < 0 {
		return f, false, errcode.New(errcode.InvalidRequest, "min_bytes, max_bytes and wait_ms must not be negative")
	}
	f.At = api.GroupPosition{Member: in.Member, Generation: in.Generation, Offsets: in.Offsets}
	f.MinBytes, f.MaxBytes, f.MaxTotal, f.Wait = in.MinBytes, in.MaxBytes, o.MaxFetchBytes, pollWait(c, in.WaitMS)
	if in.MaxBytes == 0 {
		f.MaxBytes = records.DefaultFetchBytes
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
		out = strconv.AppendInt(wire.Comma(out, i), got.Asked[i].Offset, 10)
	}
	return append(out, ']')
}

func (h Groups) Commit(c *wire.Call) error {
	return position(c, func(ctx context.Context, group string, at api.GroupPosition) error {
		rebalance, err := h.Broker.CommitGroupProgress(ctx, group, at)
		if rebalance {
			c.HTTP.Response.Header.Set(wire.HeaderRebalance, "true")
		}
		return err
	})
}

func (h Groups) Leave(c *wire.Call) error { return position(c, h.Broker.LeaveGroup) }

// position hands the position in the body to what takes one.
func position(c *wire.Call, take func(ctx context.Context, group string, at api.GroupPosition) error) error {
	group := c.Param(0)
	var at api.GroupPosition
	if err := c.Body.Decode(c.Ctx, &at); err != nil {
		return err
	}
	if err := take(c.Ctx, group, at); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Groups) Reset(c *wire.Call) error {
	group := c.Param(0)
	var in api.GroupReset
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	to, perPartition, err := records.ParseOffset(in.To)
	if err != nil {
		return err
	}
	if perPartition {
		return errcode.New(errcode.InvalidRequest, "to is %q; list the partitions separately", wire.Clip([]byte(in.To)))
	}
	offsets, err := h.Broker.ResetGroup(c.Ctx, group, in.Topic, in.Partitions, to)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.GroupOffsets{Offsets: wire.OrEmpty(offsets)})
}

func (h Groups) List(c *wire.Call) error {
	groups, err := h.Broker.Groups(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.GroupList{Groups: wire.OrEmpty(groups)})
}

func (h Groups) Get(c *wire.Call) error {
	g, err := h.Broker.Group(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, g)
}

func (h Groups) Delete(c *wire.Call) error {
	if err := h.Broker.DeleteGroup(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}
