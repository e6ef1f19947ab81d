package records

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// A leader sends a consumer to a follower in its rack with the preferred read replica of the response (KIP-392). A follower
// sends the consumer back with the same field, because no error has that effect on all clients:
//
//   - After a retriable error, franz-go, librdkafka 2.0 and older Java clients keep fetching from the follower.
//   - After OFFSET_OUT_OF_RANGE, a client that takes the follower for the leader resets its position.

const (
	// A consumer that returns from a follower without progress stays at the leader for a time that doubles between these.
	minStay, maxStay = time.Second, time.Minute
	// guessDelay paces a consumer that is passed between replicas which know no leader. Clients do not back off then.
	guessDelay = 250 * time.Millisecond
	// maxReferrals is how often in a row a follower names another broker before it returns an error. aiokafka ignores a
	// broker that its metadata lacks, and only an error makes it load the metadata again.
	maxReferrals = 3
	// spareRoutes is how many partitions a connection remembers beyond a multiple of those in its request.
	spareRoutes = 1024
)

// routeKey is a partition as the request names it, so that a broker that cannot resolve names still finds its route.
type routeKey struct {
	topicID   [16]byte
	topic     string
	partition int32
}

// route is what a connection remembers about one partition.
type route struct {
	// At the leader:
	redirected bool  // the last response named a follower
	offset     int64 // of that fetch
	stay       time.Duration
	stayUntil  time.Time

	// At a follower:
	following bool // the last response came from this broker as a follower
	leader    int32
	referrals int // consecutive responses that have named another broker
}

// stays reports whether the leader must serve a fetch itself. It guarantees progress if the consumer cannot reach its
// follower, or if the follower has a failure that the leader does not know of.
func (r *route) stays(offset int64, now time.Time) bool {
	switch {
	case r.redirected && offset == r.offset:
		r.stay = min(max(2*r.stay, minStay), maxStay)
		r.stayUntil = now.Add(r.stay)
	case r.redirected:
		r.stay = 0
	}
	r.redirected = false
	return now.Before(r.stayUntil)
}

// routes is the state of a connection whose consumer names its rack. Requests use it one at a time.
type routes struct {
	partitions map[routeKey]route
	following  bool // the last response had a partition that this broker serves as a follower
}

// setFollowing keeps the count of the connections that are following.
func (r *routes) setFollowing(following bool, count *atomic.Int64) {
	if following && !r.following {
		count.Add(1)
	} else if r.following && !following {
		count.Add(-1)
	}
	r.following = following
}

// eachPartition visits the partitions of the response, with their index in f.req, or -1 if they have failed before.
func (f *fetching) eachPartition(visit func(key routeKey, out *kmsg.FetchResponseTopicPartition, i int)) {
	next := 0
	for _, t := range f.resp.Topics {
		for j := range t.Partitions {
			out, i := &t.Partitions[j], -1
			if next < len(f.outs) && f.outs[next] == out {
				i, next = next, next+1
			}
			visit(routeKey{t.TopicID, t.Topic, out.Partition}, out, i)
		}
	}
}

// planRoutes adds the consumer's rack to f.req, if it has one.
func (f *fetching) planRoutes(s *wire.Session) {
	if f.q.Rack == "" {
		return
	}
	known, now := wire.State[routes](s), time.Now()
	if known.partitions == nil {
		count := f.FollowerReaders // the closure must not retain the request
		s.OnClose(func() { known.setFollowing(false, count) })
	}
	if known.partitions == nil || len(known.partitions) > spareRoutes+4*len(f.outs) && len(f.outs) > 0 {
		known.partitions = map[routeKey]route{}
	}
	f.req.Rack, f.routes = f.q.Rack, known
	f.eachPartition(func(key routeKey, _ *kmsg.FetchResponseTopicPartition, i int) {
		switch r, known := f.routes.partitions[key]; {
		case i < 0:
		case f.LeaderOnly:
			f.req.Partitions[i].Stay = true
		case known:
			f.req.Partitions[i].Stay = r.stays(f.req.Partitions[i].Offset, now)
			f.routes.partitions[key] = r
		}
	})
}

// applyRoutes sets the preferred read replicas of the finished response. fetched is nil if the whole fetch has failed.
func (f *fetching) applyRoutes(ctx context.Context, fetched []broker.Slice) {
	if f.routes == nil {
		return
	}
	guessed, following, bytes := false, false, 0
	f.eachPartition(func(key routeKey, out *kmsg.FetchResponseTopicPartition, i int) {
		var to broker.Route
		if i >= 0 && fetched != nil {
			to, bytes = fetched[i].Route, bytes+fetched[i].Size()
		}
		r, known := f.routes.partitions[key]
		wasFollowing, referrals, refused := r.following, r.referrals, out.ErrorCode == kerr.NotLeaderForPartition.Code
		r.following, r.referrals = false, 0
		refer := func(node int32) {
			if referrals == maxReferrals {
				out.ErrorCode = kerr.NotLeaderForPartition.Code
				return
			}
			out.ErrorCode, out.PreferredReadReplica, r.referrals = 0, node, referrals+1
		}
		switch {
		case refused && wasFollowing: // also if this broker is fenced, and can neither authorize nor find the partition
			refer(r.leader)
		case refused && to.Kind == broker.RouteToReplica:
			refer(broker.NodeID(string(to.Broker)))
			guessed = true
		case out.ErrorCode != 0:
		case to.Kind == broker.RouteFollowing:
			r.following, r.leader, following = true, broker.NodeID(string(to.Broker)), true
		case to.Kind == broker.RouteToFollower:
			r.redirected, r.offset = true, f.req.Partitions[i].Offset
			out.PreferredReadReplica = broker.NodeID(string(to.Broker))
		case to.Kind == broker.RouteToLeader:
			refer(broker.NodeID(string(to.Broker)))
		}
		if known || r != (route{}) {
			f.routes.partitions[key] = r
		}
	})
	f.routes.setFollowing(following, f.FollowerReaders)
	if guessed && bytes == 0 {
		wire.Rest(ctx, guessDelay)
	}
}
