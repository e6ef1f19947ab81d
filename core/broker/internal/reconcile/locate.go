package reconcile

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// departure is a partition whose replica here is to be deleted, as others have it now.
type departure struct {
	topic   *catalog.Topic
	number  int32
	replica *partition.Partition // nil when it was not open
}

// isOver reports whether a broker is to have the replica by an image, or its topic is deleted, which removes all its files.
func (d departure) isOver(image *metadata.Image, broker raft.ServerID) bool {
	t := image.TopicByID(d.topic.ID)
	return t == nil || image.Assignment(t, d.number).Has(string(broker))
}

// locate gives the partitions of a topic the places that the metadata names. What is open here stays, unless it is to
// be elsewhere: then it is deleted at the end of the pass. old is the topic's state before, nil for none.
func (r *Reconciler) locate(s, old *catalog.TopicState, image *metadata.Image) {
	for i := range s.Places {
		at := &s.Places[i]
		if old != nil && i < len(old.Places) {
			*at = old.Places[i]
		}
		at.Name = s.Name + "/" + strconv.Itoa(i)
		at.Assignment = image.Assignment(s.Meta, int32(i))
		at.Local = at.Assignment.Has(string(r.Opener.ID))
		at.Others = r.othersOf(at, image)
		if at.Local {
			if s.ReplicaID(i) == r.rebuilding && at.Corruption() != nil {
				r.discard(s, int32(i))
			}
			continue
		}
		if at.Replica != nil || r.Opener.isLeftover(s.Topic, int32(i)) {
			r.departing = append(r.departing, departure{s.Topic, int32(i), at.Replica})
		}
		at.Replica, at.Damage, at.Files, at.Failure = nil, nil, catalog.WatchedFiles{}, nil
	}
}

// discard deletes a damaged replica. The pass opens an empty one, which gets everything from the leader.
func (r *Reconciler) discard(s *catalog.TopicState, number int32) {
	at := &s.Places[number]
	r.Logger.Warn("a replica is damaged; rebuilding it from its peers", "partition", at.Name, "error", at.Corruption())
	if at.Replica != nil {
		_ = at.Replica.Withdraw() // the repairer has closed it, unless it was opened since
	}
	if err := r.Opener.depart(departure{topic: s.Topic, number: number}); err != nil {
		r.Logger.Error("cannot delete a damaged replica", "partition", at.Name, "error", err)
	}
	at.Replica, at.Damage = nil, nil
}

// othersOf are the other brokers that have a replica of a partition, nil for none. What was learned of them stays, while
// they are the same.
func (r *Reconciler) othersOf(at *catalog.Place, image *metadata.Image) *catalog.Others {
	var brokers []catalog.Remote
	for _, id := range slices.Concat(at.Assignment.Replicas, at.Assignment.Target) {
		b := image.Broker(id)
		if b == nil || b.ID == string(r.Opener.ID) || slices.ContainsFunc(brokers, func(other catalog.Remote) bool { return other.ID == raft.ServerID(id) }) {
			continue
		}
		brokers = append(brokers, catalog.Remote{ID: raft.ServerID(id), HTTP: b.HTTP})
	}
	switch {
	case len(brokers) == 0:
		return nil
	case at.Others != nil && slices.Equal(at.Others.Brokers, brokers):
		return at.Others
	}
	return catalog.NewOthers(brokers...)
}

// withdraw closes the replicas that are to be deleted, so that they take part in nothing that is decided from here on.
func (r *Reconciler) withdraw() {
	for _, d := range r.departing {
		if d.replica != nil {
			_ = d.replica.Withdraw() // depart gets the same error
		}
	}
}

// departWait bounds the wait for the newest metadata before replicas are deleted; that is tried again.
const departWait = time.Second

// depart deletes the replicas that others have now, and tries again where that failed before. The metadata of a broker that
// was away may be old, and a replica that it does not know of be one that the others count on: so the newest is asked for
// after the replicas were closed, and those are kept that are to be here. The next pass opens them.
func (r *Reconciler) depart(ctx context.Context) {
	if len(r.departing) == 0 {
		return
	}
	wait, cancel := context.WithTimeout(ctx, departWait)
	defer cancel()
	if err := r.Meta.Refresh(wait); err != nil {
		r.Logger.Debug("keeping moved replicas until the metadata is up to date", "error", err)
		return
	}
	newest := r.Meta.Image()
	r.departing = slices.DeleteFunc(r.departing, func(d departure) bool {
		if d.isOver(r.applied, r.Opener.ID) || d.isOver(newest, r.Opener.ID) {
			return true
		}
		err := r.Opener.depart(d)
		if err != nil && ctx.Err() == nil {
			r.Logger.Error("cannot delete a moved replica; retrying", "topic", d.topic.Name, "partition", d.number, "error", err)
		}
		return err == nil
	})
}

// isLeftover reports whether there are files of a partition that is not open here, as after a crash in the middle of a
// departure.
func (o *Opener) isLeftover(t *catalog.Topic, number int32) bool {
	_, err := o.FS.Stat(o.Dir.Partition(t.DirTopic(), number))
	return err == nil
}

// depart deletes a replica. Its term and vote stay, so that the broker can have one again and keeps what it has promised.
func (o *Opener) depart(d departure) error {
	if d.replica != nil && d.replica.Leave() == nil {
		return nil
	}
	return partition.Forget(o.FS, o.Dir.Partition(d.topic.DirTopic(), d.number), o.Stable.Group(datadir.GroupName(uint64(d.topic.ID), d.number)))
}

// origin says how the group of a partition begins: founded by the brokers that got the partition first, or joined.
func origin(a metadata.Assignment, self raft.ServerID) (founders []raft.ServerID, join bool) {
	if len(a.Replicas) == 0 {
		return nil, false // this broker is alone
	}
	for _, id := range a.Founders(string(self)) {
		founders = append(founders, raft.ServerID(id))
	}
	return founders, founders == nil
}
