package controller

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/rawjson"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// Forwarder reaches the Controllers of other brokers.
type Forwarder interface {
	// Forward has Serve of another broker carry out an entry, and returns its answer. The error wraps
	// peer.ErrUnreachable if the entry was not carried out, and will not be; after others nobody knows.
	Forward(ctx context.Context, to raft.ServerID, entry []byte) (answer []byte, err error)
}

// served is the answer to a forwarded entry, as JSON.
type served struct {
	// Image is the version of the leader's image afterwards: a refusal may be due to what the other broker does not have
	// yet.
	Image  uint64          `json:"image"`
	Result metadata.Result `json:"result"`
	Error  *errcode.Error  `json:"error,omitempty"`
}

// Serve carries out what the Controller of another broker has forwarded to this one, which it takes for the leader. It is
// never forwarded again. The time of the command is this broker's.
func (c *Controller) Serve(ctx context.Context, entry []byte) ([]byte, error) {
	result, err := c.serve(ctx, entry)
	answer := served{Image: c.Image().Version(), Result: result, Error: errcode.From(err)}
	var out bytes.Buffer
	if err := rawjson.Write(&out, answer); err != nil {
		return nil, errcode.New(errcode.Unknown, "handle a forwarded metadata command: %w", err)
	}
	return out.Bytes(), nil
}

func (c *Controller) serve(ctx context.Context, entry []byte) (metadata.Result, error) {
	if len(entry) == 0 {
		return metadata.Result{}, c.replica.ReadBarrier(ctx, opRefresh)
	}
	e, err := metadata.DecodeEntry(entry)
	if err != nil {
		return metadata.Result{}, err
	}
	return c.carryOut(ctx, e.Command)
}

// ask has the leader carry out an entry, and with await waits until this broker's image is as new as the leader's was then. The error
// is NOT_LEADER_OR_FOLLOWER if the entry had no effect and can be tried again.
func (c *Controller) ask(ctx context.Context, op string, leader raft.ServerID, entry []byte, await bool) (metadata.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)() // a broker that closes hears of nothing any more
	data, err := c.options.Forwarder.Forward(ctx, leader, entry)
	lostRefresh := err != nil && len(entry) == 0 && ctx.Err() == nil // it changes nothing, so it can be repeated
	if errors.Is(err, peer.ErrUnreachable) || lostRefresh {
		return metadata.Result{}, errcode.New(errcode.NotLeaderOrFollower, "%s: broker %s is the metadata leader: %w", op, leader, err)
	}
	var answer served
	if err == nil {
		err = json.Unmarshal(data, &answer)
	}
	if err != nil {
		return metadata.Result{}, errcode.New(errcode.RequestTimedOut, "%s: the response from broker %s was lost; the command may have taken effect: %w", op, leader, err)
	}
	refusal := answer.Error
	if refusal != nil && (refusal.Code == errcode.NotLeaderOrFollower || refusal.Code == errcode.ShuttingDown) {
		return metadata.Result{}, errcode.New(errcode.NotLeaderOrFollower, "%s: broker %s refused the command: %w", op, leader, refusal)
	}
	if answer.Image > 0 && await {
		_, err = c.WaitVersion(ctx, answer.Image-1)
	}
	switch {
	case refusal != nil:
		return metadata.Result{}, refusal
	case err != nil:
		return metadata.Result{}, errcode.New(errcode.RequestTimedOut, "%s: the command is committed, but this broker has not applied it yet: %w", op, err)
	}
	return answer.Result, nil
}

const opRefresh = "refresh the metadata"

// Refresh waits until this broker's image has every command that any broker acknowledged or applied before the call. The
// error is an *errcode.Error.
func (c *Controller) Refresh(ctx context.Context) error {
	return c.atLeader(ctx, opRefresh, func(leader raft.ServerID) error {
		if leader == c.options.ID {
			return c.replica.ReadBarrier(ctx, opRefresh)
		}
		_, err := c.ask(ctx, opRefresh, leader, nil, true)
		return err
	})
}
