package controller

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// Propose carries a command out, here or at the broker that leads the group, and waits until this broker's image shows
// it. The error is, or wraps, an *errcode.Error: the command's refusal, or why the group could not take it. After
// REQUEST_TIMED_OUT it is not known whether the command took effect. The result may have copies of what is in the image.
//
// A command that needs a higher format version raises it first, unless the command would be refused. The error is
// UNSUPPORTED_VERSION if a broker does not support that version or holds a lower one.
func (c *Controller) Propose(ctx context.Context, command metadata.Command) (result metadata.Result, err error) {
	op := "metadata command " + metadata.Kind(command)
	err = c.atLeader(ctx, op, func(leader raft.ServerID) (err error) {
		if leader == c.options.ID {
			result, err = c.carryOut(ctx, command)
			return err
		}
		if err := c.format.checkCurrent(ctx, command); err != nil {
			return err
		}
		entry, err := metadata.EncodeEntry(metadata.Entry{At: c.options.Now(), Command: command})
		if err != nil {
			return err
		}
		removal, _ := command.(metadata.RemoveBroker)
		stays := removal.ID != string(c.options.ID) // nobody sends a broker the image that lacks it
		result, err = c.ask(ctx, op, leader, entry, stays)
		return err
	})
	return result, err
}

const (
	// leaderPatience is how long a call waits for a leader. An election takes less, if there is a majority.
	leaderPatience = 10 * time.Second
	leaderPause    = 20 * time.Millisecond
)

// atLeader has something done by the broker that leads the group. While there is none, or it does not take it, do must
// return NOT_LEADER_OR_FOLLOWER, and is called again. A broker without a Forwarder knows no other, and does not wait.
func (c *Controller) atLeader(ctx context.Context, op string, do func(leader raft.ServerID) error) error {
	if c.options.Forwarder == nil {
		return do(c.options.ID)
	}
	patience := time.NewTimer(c.patience)
	defer patience.Stop()
	for {
		leader := c.replica.Leader()
		if c.replica.State() >= replica.Failed {
			leader = c.options.ID // the refusal says why nothing goes on here
		}
		err := error(errcode.New(errcode.NotLeaderOrFollower, "no leader is known to this broker"))
		if leader != "" {
			err = do(leader)
		}
		if !errcode.Is(err, errcode.NotLeaderOrFollower) {
			return err
		}
		select {
		case <-time.After(leaderPause):
			continue
		case <-patience.C:
		case <-ctx.Done():
		}
		return errcode.New(errcode.NotLeaderOrFollower, "%s: the metadata leader is unreachable; the command had no effect, retry: %w", op, err).
			With("retry_after_ms", 1000)
	}
}

// carryOut proposes a command at the leader.
func (c *Controller) carryOut(ctx context.Context, command metadata.Command) (metadata.Result, error) {
	if err := c.format.raiseFor(ctx, command); err != nil {
		return metadata.Result{}, err
	}
	if removal, ok := command.(metadata.RemoveBroker); ok {
		return c.remove(ctx, removal)
	}
	if r, ok := command.(metadata.RegisterBroker); ok && r.Replaces != "" {
		return c.replace(ctx, r)
	}
	return c.execute(ctx, command)
}

func (c *Controller) execute(ctx context.Context, command metadata.Command) (metadata.Result, error) {
	data, err := metadata.EncodeEntry(metadata.Entry{At: c.options.Now(), Command: command})
	if err != nil {
		return metadata.Result{}, err
	}
	if _, ok := command.(metadata.RegisterBroker); ok {
		done, err := c.format.takeTurn(ctx)
		if err != nil {
			return metadata.Result{}, err
		}
		defer done()
	}
	op := "metadata command " + metadata.Kind(command)
	reply, err := c.replica.Execute(ctx, replica.Proposal{Op: op, Data: data})
	if err != nil {
		return metadata.Result{}, err
	}
	a, ok := reply.(answer)
	if !ok {
		return metadata.Result{}, errcode.New(errcode.Unknown, "%s: the state machine returned %T", op, reply)
	}
	return a.result, a.err
}
