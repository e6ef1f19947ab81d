package fetch

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// followerRecheck is how often a waiting fetch checks that its follower is still in sync.
	followerRecheck = time.Second
	// commitPatience is how long a follower waits to reach the offset of a consumer that has just left the leader.
	commitPatience = time.Second
)

// Racks decides which replica serves a consumer that names its rack (KIP-392). It is safe for concurrent use. The methods
// with a context may wait briefly for another broker, and return only brokers with the caller's Kafka listener.
type Racks interface {
	// Own returns the rack of this broker, and whether any broker has one.
	Own() (rack string, used bool)
	// Nearby returns a follower in a rack for a partition that this broker leads, or "" if none can serve it.
	Nearby(ctx context.Context, at *catalog.Place, rack string) raft.ServerID
	// Follows returns the leader of a local follower, or "" if the follower must not serve consumers.
	Follows(at *catalog.Place, id catalog.ReplicaID) raft.ServerID
	// Elsewhere returns the leader of a partition if it is known, else a broker that may know it, else "".
	Elsewhere(ctx context.Context, at *catalog.Place) (broker raft.ServerID, leads bool)
	// Withdraw makes Follows return "" from now on, and waits until no leader's Nearby returns this broker.
	Withdraw(ctx context.Context)
}

// RackObserver is an Observer that also counts the record bytes of fetches that name a rack.
type RackObserver interface {
	FetchedForRack(sameRack bool, bytes int)
}

// Route says which broker serves a partition of a DirectFetch with a rack.
type Route struct {
	Kind   RouteKind
	Broker raft.ServerID
}

// RouteKind is the meaning of a Route.
type RouteKind uint8

// The kinds.
const (
	RouteNone       RouteKind = iota // the slice is what it would be without a rack
	RouteFollowing                   // this broker has read as a follower of Broker
	RouteToFollower                  // nothing was read, because Broker is in the consumer's rack
	RouteToLeader                    // nothing was read, because this broker cannot serve the consumer; Broker leads
	RouteToReplica                   // as RouteToLeader, but the leader is unknown, and the slice has an error
)

// errRouted marks a cursor that is not read because the consumer is sent to another broker.
var errRouted = errors.New("the consumer is sent to another replica")

// rackRouter routes the partitions of one DirectFetch with a rack.
type rackRouter struct {
	*directRead
	racks Racks
	local bool // this broker is in the consumer's rack
	// followed has, by partition, the place of one that this broker does not lead. Any error then sends the consumer away.
	followed []*catalog.Place
}

// newRackRouter returns nil unless both the consumer and the cluster have racks.
func newRackRouter(d *directRead) *rackRouter {
	if d.req.Rack == "" {
		return nil
	}
	own, used := d.reader.Racks.Own()
	if !used {
		return nil
	}
	return &rackRouter{d, d.reader.Racks, own == d.req.Rack, make([]*catalog.Place, len(d.req.Partitions))}
}

// route decides whether the open and authorized cursor i is read here. fenced is the result of its epoch check.
func (r *rackRouter) route(ctx context.Context, i int, fenced error) {
	c, out, p := &r.cursors[i], &r.slices[i], r.req.Partitions[i]
	if c.topic == nil || fenced != nil && p.LeaderEpoch < out.LeaderEpoch { // the consumer must refresh its metadata
		return
	}
	at, err := c.topic.Place(p.Partition)
	if err != nil {
		return
	}
	if at.Here() {
		if c.err == nil && !r.local && !p.Stay && holds(c.replica(), p.Offset) {
			if to := r.racks.Nearby(ctx, at, r.req.Rack); to != "" {
				c.err, out.Route = errRouted, Route{RouteToFollower, to}
			}
		}
		return
	}
	r.followed[i], r.recheck = at, followerRecheck
	var leader raft.ServerID
	if c.err == nil && r.local {
		leader = r.racks.Follows(at, c.topic.ReplicaID(int(p.Partition)))
	}
	if leader == "" || !r.reaches(ctx, c.replica(), p.Offset) {
		c.err = cmp.Or(c.err, errRouted)
		return
	}
	out.Route = Route{RouteFollowing, leader}
}

// holds reports whether a replica can be read at an offset. Only the leader may tell a consumer that it cannot.
func holds(p *partition.Partition, offset int64) bool {
	log := partition.Reader{Partition: p, Uncommitted: true}
	return log.CheckComplete() == nil && offset >= log.Bounds().LogStart && offset <= log.End()
}

// reaches is holds after waiting for the commit index, which a follower learns later than the leader's consumers.
func (r *rackRouter) reaches(ctx context.Context, p *partition.Partition, offset int64) bool {
	if log := (partition.Reader{Partition: p, Uncommitted: true}); log.End() < offset {
		polls := backoff.New(time.Millisecond, commitPatience/20)
		for log.End() < offset && time.Since(r.began) < commitPatience {
			if !polls.Wait(ctx.Done()) {
				break
			}
		}
	}
	return holds(p, offset)
}

// sendAway completes slice i if its consumer must read elsewhere, and reports whether that is so. A follower reports no
// error of its own: OFFSET_OUT_OF_RANGE would reset the consumer, and the leader may not have the same failure.
func (r *rackRouter) sendAway(ctx context.Context, i int, counted *FetchedPartition) bool {
	c, out, at := &r.cursors[i], &r.slices[i], r.followed[i]
	switch {
	case out.Route.Kind == RouteToFollower:
		out.setBounds(c, c.through == nil)
	case at != nil && c.err != nil:
		*out = Slice{LogStart: -1, Stable: -1, End: -1, Next: c.asked.Offset, LeaderEpoch: -1}
		to, leads := r.racks.Elsewhere(ctx, at)
		if leads {
			out.Route = Route{RouteToLeader, to}
			break
		}
		if to != "" {
			out.Route = Route{RouteToReplica, to}
		}
		out.Err = at.Elsewhere()
		counted.Err = errcode.From(out.Err)
	default:
		return false
	}
	r.pass.final = true
	return true
}

// count reports the size of the response to the observer.
func (r *rackRouter) count(resp *FetchResponse) {
	if o, ok := r.reader.Observer.(RackObserver); ok {
		o.FetchedForRack(r.local, BatchBytes(resp))
	}
}
