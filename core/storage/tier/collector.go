package tier

import (
	"cmp"
	"context"
	"path"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/storage/objectstore"
)

const (
	// pageObjects is how many of the oldest objects are listed after the start of the manifest has moved.
	pageObjects = 1000
	// sweepEvery is the interval at which a leader lists all objects of its partition without a cause.
	sweepEvery = 6 * time.Hour
	// sweepGrowth is the factor by which a shorter interval approaches sweepEvery.
	sweepGrowth = 4
)

// collector deletes a partition's objects that are not in its manifest and can never enter it. The objects
// that a restored cluster has inherited stay, unless it has adopted them.
type collector struct {
	remote  *Remote
	replica Replica

	registered string        // the directory in which the topic is registered
	start      manifestStart // at the last sweep
	sweepAt    time.Time     // of the next sweep of all objects
	// interval follows that sweep. It is short after a failed upload or a change of leader, and then grows.
	interval time.Duration
	// unsettled is set if the store may have objects for sequence, which the change with that sequence makes garbage.
	unsettled bool
	sequence  uint64
	garbage   []string
	deleteAt  time.Time
}

// manifestStart changes whenever objects leave a manifest.
type manifestStart struct {
	logStart int64
	first    ObjectID
}

func startOf(s State) manifestStart {
	if len(s.Extents) == 0 {
		return manifestStart{logStart: s.LogStart}
	}
	return manifestStart{s.LogStart, s.Extents[0].Object}
}

// noteSequence schedules sweeps if the manifest has passed the unsettled sequence.
func (c *collector) noteSequence(cluster Cluster, sequence uint64) {
	if !c.unsettled || sequence <= c.sequence {
		return
	}
	c.unsettled, c.interval = false, sweepGrowth*cluster.Delay
	if soon := time.Now().Add(cluster.Delay); soon.Before(c.sweepAt) {
		c.sweepAt = soon
	}
}

// unsettle records that the store may have objects for the manifest's next change.
func (c *collector) unsettle(cluster Cluster, sequence uint64) {
	c.noteSequence(cluster, sequence)
	c.unsettled, c.sequence = true, sequence
}

// register makes the topic known to CollectTopics, before its first object is written.
func (c *collector) register(ctx context.Context, cluster Cluster) error {
	if c.registered == cluster.Name {
		return nil
	}
	err := c.remote.store.Register(ctx, cluster.Name, c.remote.id.topic)
	if err == nil {
		c.registered = cluster.Name
	}
	return err
}

// examine is the first sweep of a new leader. It fails if the store has a later history than the manifest.
func (c *collector) examine(ctx context.Context, cluster Cluster) error {
	objects, s, err := c.list(ctx, cluster, 0)
	if err != nil {
		return err
	}
	_ = c.sort(ctx, cluster, objects, s) // an unreadable index keeps its objects, and must not stop uploads
	c.unsettle(cluster, s.Sequence)      // uploads of earlier leaders may still reach the store
	c.sweepAt, c.interval = time.Now().Add(cluster.Delay), sweepGrowth*cluster.Delay
	return nil
}

// list returns objects, and a confirmed state from after the listing.
func (c *collector) list(ctx context.Context, cluster Cluster, limit int) ([]objectstore.Object, State, error) {
	var objects []objectstore.Object
	for _, directory := range cluster.directories() {
		more, err := c.remote.store.list(ctx, c.remote.dir(directory), limit)
		if err != nil {
			return nil, State{}, err
		}
		objects = append(objects, more...)
	}
	s, err := c.replica.Confirm(ctx)
	if err != nil {
		return nil, s, err
	}
	for _, o := range objects {
		if id, ok := parseName(path.Base(o.Name)); ok && directoryOf(o) == cluster.Name && id.Sequence > s.Sequence && id.Term >= cluster.FirstTerm {
			return nil, s, c.remote.store.noteOutdated(o.Name, "the partition")
		}
	}
	return objects, s, nil
}

// directoryOf returns the Cluster.Name under which an object is stored.
func directoryOf(o objectstore.Object) string {
	directory, _, _ := strings.Cut(o.Name, "/")
	return directory
}

// sort finds the garbage among objects.
func (c *collector) sort(ctx context.Context, cluster Cluster, objects []objectstore.Object, s State) (first error) {
	c.garbage, c.deleteAt = nil, time.Now().Add(cluster.Delay)
	for _, o := range objects {
		name := path.Base(o.Name)
		id, ok := parseName(name)
		if !ok {
			continue
		}
		if directoryOf(o) == cluster.Name && id.Sequence >= s.Sequence && id.From >= s.LogStart {
			c.unsettle(cluster, s.Sequence)
			continue
		}
		held, err := c.remote.holds(ctx, s.Manifest, id)
		if first = cmp.Or(first, err); !held || name != id.name() || directoryOf(o) != s.owner(id) {
			c.garbage = append(c.garbage, o.Name)
		}
	}
	c.start = startOf(s)
	return first
}

// run deletes the garbage that is due, or looks for more.
func (c *collector) run(ctx context.Context, cluster Cluster) error {
	c.noteSequence(cluster, c.replica.State().Sequence)
	for ; len(c.garbage) > 0; c.garbage = c.garbage[1:] {
		if time.Now().Before(c.deleteAt) || c.replica.State().Pinned {
			return nil
		}
		if err := c.remote.store.delete(ctx, cluster, c.garbage[0]); err != nil {
			return err
		}
	}
	limit := pageObjects
	if !time.Now().Before(c.sweepAt) {
		limit = 0
	} else if startOf(c.replica.State()) == c.start {
		return nil
	}
	objects, s, err := c.list(ctx, cluster, limit)
	if err != nil {
		return err
	}
	err = c.sort(ctx, cluster, objects, s)
	switch {
	case limit > 0 && len(objects) >= limit && len(c.garbage) > limit/2: // there may be more
		c.sweepAt = time.Time{}
	case limit == 0:
		c.interval = min(c.interval, sweepEvery)
		c.sweepAt, c.interval = time.Now().Add(c.interval), sweepGrowth*c.interval
	}
	return err
}
