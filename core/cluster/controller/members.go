package controller

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// Members are the ids of the group's brokers, as far as this one knows.
func (c *Controller) Members() []string {
	return c.members(func(replica.Member) bool { return true })
}

// Voters are the members that vote.
func (c *Controller) Voters() []string {
	return c.members(func(m replica.Member) bool { return m.Voter })
}

func (c *Controller) members(match func(replica.Member) bool) (ids []string) {
	for _, m := range c.replica.Members() {
		if match(m) {
			ids = append(ids, string(m.ID))
		}
	}
	return ids
}

// Campaign makes this broker stand for election at once: see replica.Replica.Campaign.
func (c *Controller) Campaign() error { return c.replica.Campaign() }

// TransferLeadership has another voter lead the group: see replica.Replica.TransferLeadership.
func (c *Controller) TransferLeadership(ctx context.Context, to raft.ServerID) error {
	return c.replica.TransferLeadership(ctx, to)
}

// SetConditions says which brokers have problems. While this broker leads, it moves the votes of lost brokers.
func (c *Controller) SetConditions(now placement.Conditions) {
	d := c.departures
	d.mu.Lock()
	same := d.conditions.Equal(now)
	d.mu.Unlock()
	if !same {
		d.change(func() { d.conditions = now })
	}
}

// onChange is called with the replica's new states.
func (c *Controller) onChange(s replica.State) {
	if s != replica.Ready {
		return
	}
	select {
	case c.ready <- struct{}{}:
	default: // it is told already
	}
}

// runMembers keeps the group to the brokers that are registered, whenever this one leads it: all of them have its log, and
// those vote that package placement chooses.
func (c *Controller) runMembers() {
	for c.replica.WaitReady(c.life) == nil {
		c.keepMembers()
	}
}

// membersPause is how long the leader waits after a change of the group's members has failed.
const membersPause = time.Second

// keepMembers changes the group to what the image says, and returns when there is something to do again: other brokers,
// which end a change that waits for one, another leadership, or a failure that may have passed.
func (c *Controller) keepMembers() {
	absent, changed := c.departures.heed() // before the image: who is removed meanwhile is in one of them
	image := c.Image()
	current, end := context.WithCancel(c.life)
	var watch sync.WaitGroup
	watch.Go(func() {
		defer end()
		c.waitBrokers(current, image)
	})
	watch.Go(func() {
		defer end()
		select {
		case <-changed:
		case <-current.Done():
		}
	})
	defer watch.Wait()
	defer end()
	var again <-chan time.Time
	if err := c.setMembers(current, image, absent); err != nil && current.Err() == nil {
		again = time.After(membersPause)
		if !errcode.Is(err, errcode.NotLeaderOrFollower) {
			c.options.Logger.Warn("cannot update the members of the metadata group; retrying", "error", err)
		}
	}
	select {
	case <-current.Done():
	case <-c.ready:
	case <-again:
	}
}

// waitBrokers waits until the brokers are not those of an image any more, or ctx ends.
func (c *Controller) waitBrokers(ctx context.Context, image *metadata.Image) {
	for {
		next, changes, err := c.WaitChange(ctx, image)
		if err != nil || len(changes.Brokers) > 0 {
			return
		}
		image = next
	}
}

// setMembers changes the group to the brokers of an image. Those that are leaving do not vote.
func (c *Controller) setMembers(ctx context.Context, image *metadata.Image, absent absences) error {
	staying := c.without(image, absent.leaving)
	vote := absent.conditions.Voters(staying, c.Voters())
	if len(vote) == 1 { // the leader is preferred: it would else hand back to a leaving voter, of whose removal it does not know yet
		vote = placement.Voters(staying, []string{string(c.options.ID)})
	}
	if len(absent.replaced) > 0 { // only take votes: a promotion might wait for another broker that is down
		vote = slices.DeleteFunc(c.Voters(), func(id string) bool {
			return slices.Contains(absent.replaced, id) || staying.Broker(id) == nil
		})
	}
	if len(vote) == 0 {
		return nil // this broker has always been alone
	}
	var voters, learners []raft.ServerID
	for _, b := range image.Brokers() {
		if slices.Contains(vote, b.ID) {
			voters = append(voters, raft.ServerID(b.ID))
		} else {
			learners = append(learners, raft.ServerID(b.ID))
		}
	}
	return c.replica.SetMembers(ctx, voters, learners...)
}

// handOverPatience is how long a leader that closes waits for another one.
const handOverPatience = 3 * time.Second

// handOver spares the others an election, which they would begin only when they have missed this broker for a while.
func (c *Controller) handOver() {
	ctx, cancel := context.WithTimeout(context.Background(), handOverPatience)
	defer cancel()
	err := c.replica.TransferLeadership(ctx, "")
	if err != nil && !errors.Is(err, replica.ErrAlone) && !errcode.Is(err, errcode.NotLeaderOrFollower) {
		c.options.Logger.Warn("metadata leadership was not transferred; the other brokers will elect a leader", "error", err)
	}
}
