package controller

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// departures are the brokers that are being removed. They lose their votes before the image loses them: afterwards nobody
// knows their addresses, and they end, so that a majority that needs one of them would never be found. Safe for concurrent
// use.
type departures struct {
	mu         sync.Mutex // covers what follows
	ids        []string   // one for each call that removes it
	replaced   []string   // the same for calls that replace it
	conditions placement.Conditions
	changed    chan struct{}
	heeded     chan struct{} // closed when runMembers gives none of them a vote any more
}

// absences are the departures at one moment.
type absences struct {
	leaving, replaced []string
	conditions        placement.Conditions
}

func newDepartures() *departures {
	return &departures{changed: make(chan struct{}), heeded: make(chan struct{})}
}

// add puts a broker on one of the lists, so that it loses its vote until back is called.
func (d *departures) add(list *[]string, id string) (heeded <-chan struct{}, back func()) {
	heeded = d.change(func() { *list = append(*list, id) })
	return heeded, func() {
		d.change(func() {
			at := slices.Index(*list, id)
			*list = slices.Delete(*list, at, at+1)
		})
	}
}

func (d *departures) change(do func()) (heeded <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	do()
	close(d.changed)
	d.changed = make(chan struct{})
	select {
	case <-d.heeded:
		d.heeded = make(chan struct{})
	default: // earlier callers still wait for it
	}
	return d.heeded
}

// heed returns the brokers, for who changes the group's members and has ended all earlier changes, and what is closed when
// they are others.
func (d *departures) heed() (now absences, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.heeded:
	default:
		close(d.heeded)
	}
	return absences{slices.Clone(d.ids), slices.Clone(d.replaced), d.conditions}, d.changed
}

// retirePatience is how long a removal waits for another broker that takes over a vote.
const retirePatience = 10 * time.Second

// remove carries out a RemoveBroker at the leader. What the image refuses costs the broker no vote.
func (c *Controller) remove(ctx context.Context, command metadata.RemoveBroker) (metadata.Result, error) {
	return c.executeRetired(ctx, command, &c.departures.ids, command.ID)
}

// replace gives a broker's id to an empty data directory, at the leader. The id loses its vote first, so that the new
// directory begins as a learner and votes only when it has caught up.
func (c *Controller) replace(ctx context.Context, command metadata.RegisterBroker) (metadata.Result, error) {
	return c.executeRetired(ctx, command, &c.departures.replaced, command.ID)
}

// executeRetired carries out a command while a broker has no vote.
func (c *Controller) executeRetired(
	ctx context.Context, command metadata.Command, list *[]string, id string,
) (metadata.Result, error) {
	if _, _, err := metadata.Apply(c.Image(), metadata.Entry{At: c.options.Now(), Command: command}); err != nil {
		// The image may be an old one. If the newest accepts the command, the vote must still go first.
		if err := c.replica.ReadBarrier(ctx, "check broker "+id); err != nil {
			return metadata.Result{}, err
		}
		if _, _, err := metadata.Apply(c.Image(), metadata.Entry{At: c.options.Now(), Command: command}); err != nil {
			return metadata.Result{}, err
		}
	}
	heeded, back := c.departures.add(list, id)
	defer back()
	if err := c.awaitRetirement(ctx, id, heeded); err != nil {
		return metadata.Result{}, err
	}
	return c.execute(context.WithoutCancel(ctx), command) // the broker gets its vote back when the outcome is known, not before
}

// awaitRetirement waits until a broker has no vote, and gets none.
func (c *Controller) awaitRetirement(ctx context.Context, id string, heeded <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, retirePatience)
	defer cancel()
	for {
		if _, err := c.replica.Lead("remove broker " + id); err != nil {
			return err
		}
		select {
		case <-heeded:
			if !slices.Contains(c.Voters(), id) {
				return nil // the command follows the demotion in the log, so it cannot be committed without it
			}
		default:
		}
		select {
		case <-time.After(leaderPause):
		case <-ctx.Done():
			return errcode.New(errcode.RequestTimedOut,
				"cannot remove or replace broker %s: no other broker has replaced it as a metadata voter yet; start or remove unreachable brokers, then retry", id)
		}
	}
}

// without is an image as it is after the removal of brokers. Those that cannot be removed stay.
func (c *Controller) without(image *metadata.Image, ids []string) *metadata.Image {
	for _, id := range ids {
		image, _, _ = metadata.Apply(image, metadata.Entry{At: c.options.Now(), Command: metadata.RemoveBroker{ID: id}})
	}
	return image
}
