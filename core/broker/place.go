package broker

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
)

// place says where a partition is served. It never changes: a partition that moves gets another place. Which of its
// replicas leads changes without that, so that it is asked at every request: see here and leader.
type place struct {
	name    string               // topic/partition, for people
	others  *others              // other brokers with a replica; nil: this one alone has one, or is to have it
	replica *partition.Partition // here; nil without one
	// assignment is what the metadata says, and local whether this broker is to have a replica by that.
	assignment metadata.Assignment
	local      bool
	// Why there is no replica here, although there should be. At most one of them is set.
	damage  *errcode.Error // its files are damaged, or what opens them is
	files   watchedFiles   // of a damaged partition: when they have been restored, it is opened again
	failure error          // it could not be opened, which is tried again
}

// others are the other brokers that have a replica of a partition.
type others struct {
	brokers []remote     // at least one, the preferred leader first
	led     atomic.Int32 // which of them leads, counted from 1; 0: that is not known
	first   atomic.Int32 // which of them is asked then

	fetchedEnd atomic.Int64 // the high watermark in the leader's last fetch response
}

// remote is another broker.
type remote struct {
	id   raft.ServerID
	http string // where its HTTP API is reached; "" when it is not known
}

func newOthers(brokers ...remote) *others { return &others{brokers: brokers} }

func (o *others) index(id raft.ServerID) int {
	return slices.IndexFunc(o.brokers, func(r remote) bool { return r.id == id })
}

// learn notes which broker leads, and reports whether it is one that can be asked.
func (o *others) learn(id raft.ServerID) bool {
	at := int32(o.index(id) + 1)
	if at > 0 && at != o.led.Load() { // written only when it changes: every request reads it
		o.led.Store(at)
	}
	return at > 0
}

// doubt notes that a broker does not lead, or cannot be reached: the next one is asked after it.
func (o *others) doubt(id raft.ServerID) {
	next := (o.index(id) + 1) % len(o.brokers)
	o.led.Store(0)
	o.first.Store(int32(next))
}

// away reports whether this broker is not to have a replica.
func (at *place) away() bool {
	return at.others != nil && !at.local && at.replica == nil && at.damage == nil && at.failure == nil
}

// here reports whether this broker answers what the partition's leader is to answer.
func (at *place) here() bool { return at.others == nil || at.replica != nil && at.replica.Leads() }

// known is the other broker that leads, as far as that is known: by the last answer, or by the replica here.
func (at *place) known() *remote {
	brokers := at.others.brokers
	if n := at.others.led.Load(); n > 0 {
		return &brokers[n-1]
	}
	if at.replica != nil {
		if n := at.others.index(at.replica.Leader()); n >= 0 {
			return &brokers[n]
		}
	} else if len(brokers) == 1 {
		return &brokers[0]
	}
	return nil
}

// leader is the other broker to ask: the one that leads as far as is known, else one that has a replica.
func (at *place) leader() *remote {
	if known := at.known(); known != nil {
		return known
	}
	return &at.others.brokers[at.others.first.Load()]
}

// toRead is the replica to read from, or why the records cannot be read here.
func (at *place) toRead() (*partition.Partition, error) {
	if at.damage != nil {
		return nil, at.damage
	}
	return at.served()
}

// toWrite is the replica to write to, or why this broker does not take the records.
func (at *place) toWrite() (*partition.Partition, error) {
	if at.damage != nil {
		return nil, errcode.New(errcode.StorageFailed, "%w", at.damage)
	}
	return at.served()
}

// served is where every request learns that a partition is not, or not yet, served by this broker.
func (at *place) served() (*partition.Partition, error) {
	switch {
	case at.replica != nil:
		return at.replica, nil
	case at.away():
		return nil, at.elsewhere()
	}
	return nil, errcode.New(errcode.NotLeaderOrFollower,
		"partition %s is not served yet: it could not be opened, which is tried again (%w)", at.name, at.failure).
		With("retry_after_ms", 1000)
}

// elsewhere is the answer to a request that another broker should have got.
func (at *place) elsewhere() *errcode.Error {
	leader := at.known()
	if leader == nil {
		return errcode.New(errcode.NotLeaderOrFollower, "partition %s is not led by this broker, and it does not know by which; retry", at.name)
	}
	e := errcode.New(errcode.NotLeaderOrFollower,
		"partition %s is led by broker %s; send the request there", at.name, leader.id).With("leader_id", string(leader.id))
	if leader.http != "" {
		e = e.With("leader", leader.http)
	}
	return e
}

// problem is why this broker does not serve the partition although it should; nil when it does, or only others are to.
func (at *place) problem() error {
	switch {
	case at.replica != nil:
		return at.replica.Failure()
	case at.away():
		return nil
	}
	_, err := at.toWrite()
	return err
}

// corruption is the damage that was found in the files of the replica here, open or not; nil for none.
func (at *place) corruption() error {
	switch {
	case at.replica != nil:
		return at.replica.Damage()
	case at.damage != nil && at.files.watched():
		return at.damage
	}
	return nil
}

// state is the partition's state for the API.
func (at *place) state() string {
	switch {
	case at.replica != nil && at.replica.Failure() != nil:
		return api.PartitionFailed
	case at.replica != nil:
		return api.PartitionServing
	case at.away():
		return api.PartitionRemote
	case at.damage != nil:
		return api.PartitionDamaged
	}
	return api.PartitionUnavailable
}

// redirected learns from the error of a broker that does not lead which one does, and reports whether that is news.
func (at *place) redirected(from raft.ServerID, err error) bool {
	id, _ := errcode.From(err).Fields["leader_id"].(string)
	if leader := raft.ServerID(id); leader != from && at.others.learn(leader) {
		return true
	}
	at.others.doubt(from)
	return false
}

// ceased reports whether err says that this broker does not lead a partition any more, and another one may.
func (at *place) ceased(err error) bool {
	return err != nil && at.others != nil && errcode.Is(err, errcode.NotLeaderOrFollower)
}

// knownEnd is an offset that the partition is known to have reached, without a request to its leader.
func (at *place) knownEnd() (end int64) {
	if at.replica != nil {
		end = at.replica.Bounds().HighWatermark
	}
	if !at.here() {
		end = max(end, at.others.fetchedEnd.Load())
	}
	return end
}
