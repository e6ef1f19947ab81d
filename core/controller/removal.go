package controller

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// departures are the brokers that are being removed. They lose their votes before the image loses them: afterwards nobody
// knows their addresses, and they end, so that a majority that needs one of them would never be found. Safe for concurrent
// use.
type departures struct {
	mu      sync.Mutex // covers what follows
	ids     []string   // one for each call that removes it
	changed chan struct{}
	heeded  chan struct{} // closed when runMembers gives none of them a vote any more
}

func newDepartures() *departures {
	return &departures{changed: make(chan struct{}), heeded: make(chan struct{})}
}

// add has a broker lose its vote until back is called.
func (d *departures) add(id string) (heeded <-chan struct{}, back func()) {
	heeded = d.change(func() { d.ids = append(d.ids, id) })
	return heeded, func() {
		d.change(func() {
			at := slices.Index(d.ids, id)
			d.ids = slices.Delete(d.ids, at, at+1)
		})
	}
}

func (d *departures) change(do func()) (heeded <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	do()
	close(d.changed)
	d.changed, d.heeded = make(chan struct{}), make(chan struct{})
	return d.heeded
}

// heed returns the brokers, for who changes the group's members and has ended all earlier changes, and what is closed when
// they are others.
func (d *departures) heed() (ids []string, changed <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.heeded:
	default:
		close(d.heeded)
	}
	return slices.Clone(d.ids), d.changed
}

// retirePatience is how long a removal waits for another broker that takes over a vote.
const retirePatience = 10 * time.Second

// remove carries out a RemoveBroker at the leader. What the image refuses costs the broker no vote.
func (c *Controller) remove(ctx context.Context, command metadata.RemoveBroker) (metadata.Result, error) {
	if _, _, err := metadata.Apply(c.Image(), metadata.Entry{At: c.options.Now(), Command: command}); err != nil {
		return c.execute(ctx, command) // the image may be an old one
	}
	heeded, back := c.departures.add(command.ID)
	defer back()
	if err := c.awaitRetirement(ctx, command.ID, heeded); err != nil {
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
				return nil
			}
		default:
		}
		select {
		case <-time.After(leaderPause):
		case <-ctx.Done():
			return errcode.New(errcode.RequestTimedOut,
				"cannot remove broker %s: no other broker has replaced it as a metadata voter yet; start or remove unreachable brokers, then retry", id)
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
