package catalog

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Place says where a partition is served. It never changes: a partition that moves gets another place. Which of its
// replicas leads changes without that, so that it is asked at every request: see here and leader.
type Place struct {
	Name    string               // topic/partition, for people
	Others  *Others              // other brokers with a replica; nil: this one alone has one, or is to have it
	Replica *partition.Partition // here; nil without one
	// Assignment is what the metadata says, and local whether this broker is to have a replica by that.
	Assignment metadata.Assignment
	Local      bool
	// Why there is no replica here, although there should be. At most one of them is set.
	Damage  *errcode.Error // its files are damaged, or what opens them is
	Files   WatchedFiles   // of a damaged partition: when they have been restored, it is opened again
	Failure error          // it could not be opened, which is tried again
}

// Others are the other brokers that have a replica of a partition.
type Others struct {
	Brokers []Remote     // at least one, the preferred leader first
	led     atomic.Int32 // which of them leads, counted from 1; 0: that is not known
	first   atomic.Int32 // which of them is asked then

	FetchedEnd atomic.Int64 // the high watermark in the leader's last fetch response
}

// Remote is another broker.
type Remote struct {
	ID   raft.ServerID
	HTTP string // where its HTTP API is reached; "" when it is not known
}

func NewOthers(brokers ...Remote) *Others { return &Others{Brokers: brokers} }

func (o *Others) index(id raft.ServerID) int {
	return slices.IndexFunc(o.Brokers, func(r Remote) bool { return r.ID == id })
}

// Learn notes which broker leads, and reports whether it is one that can be asked.
func (o *Others) Learn(id raft.ServerID) bool {
	at := int32(o.index(id) + 1)
	if at > 0 && at != o.led.Load() { // written only when it changes: every request reads it
		o.led.Store(at)
	}
	return at > 0
}

// doubt notes that a broker does not lead, or cannot be reached: the next one is asked after it.
func (o *Others) doubt(id raft.ServerID) {
	next := (o.index(id) + 1) % len(o.Brokers)
	o.led.Store(0)
	o.first.Store(int32(next))
}

// Away reports whether this broker is not to have a replica.
func (at *Place) Away() bool {
	return at.Others != nil && !at.Local && at.Replica == nil && at.Damage == nil && at.Failure == nil
}

// Here reports whether this broker answers what the partition's leader is to answer.
func (at *Place) Here() bool { return at.Others == nil || at.Replica != nil && at.Replica.Leads() }

// known is the other broker that leads, as far as that is known: by the last answer, or by the replica here.
func (at *Place) known() *Remote {
	brokers := at.Others.Brokers
	if n := at.Others.led.Load(); n > 0 {
		return &brokers[n-1]
	}
	if at.Replica != nil {
		if n := at.Others.index(at.Replica.Leader()); n >= 0 {
			return &brokers[n]
		}
	} else if len(brokers) == 1 {
		return &brokers[0]
	}
	return nil
}

// Leader is the other broker to ask: the one that leads as far as is known, else one that has a replica.
func (at *Place) Leader() *Remote {
	if known := at.known(); known != nil {
		return known
	}
	return &at.Others.Brokers[at.Others.first.Load()]
}

// ToRead is the replica to read from, or why the records cannot be read here.
func (at *Place) ToRead() (*partition.Partition, error) {
	if at.Damage != nil {
		return nil, at.Damage
	}
	return at.served()
}

// ToWrite is the replica to write to, or why this broker does not take the records.
func (at *Place) ToWrite() (*partition.Partition, error) {
	if at.Damage != nil {
		return nil, errcode.New(errcode.StorageFailed, "%w", at.Damage)
	}
	return at.served()
}

// served is where every request learns that a partition is not, or not yet, served by this broker.
func (at *Place) served() (*partition.Partition, error) {
	switch {
	case at.Replica != nil:
		return at.Replica, nil
	case at.Away():
		return nil, at.Elsewhere()
	}
	return nil, errcode.New(errcode.NotLeaderOrFollower,
		"partition %s is not available yet: opening it failed and will be retried (%w)", at.Name, at.Failure).
		With("retry_after_ms", 1000)
}

// Elsewhere is the answer to a request that another broker should have got.
func (at *Place) Elsewhere() *errcode.Error {
	leader := at.known()
	if leader == nil {
		return errcode.New(errcode.NotLeaderOrFollower, "partition %s is not led by this broker, and its leader is unknown; retry", at.Name)
	}
	e := errcode.New(errcode.NotLeaderOrFollower,
		"partition %s is led by broker %s; send the request there", at.Name, leader.ID).With("leader_id", string(leader.ID))
	if leader.HTTP != "" {
		e = e.With("leader", leader.HTTP)
	}
	return e
}

// Problem is why this broker does not serve the partition although it should; nil when it does, or only others are to.
func (at *Place) Problem() error {
	switch {
	case at.Replica != nil:
		return at.Replica.Failure()
	case at.Away():
		return nil
	}
	_, err := at.ToWrite()
	return err
}

// Corruption is the damage that was found in the files of the replica here, open or not; nil for none.
func (at *Place) Corruption() error {
	switch {
	case at.Replica != nil:
		return at.Replica.Damage()
	case at.Damage != nil && at.Files.Watched():
		return at.Damage
	}
	return nil
}

// state is the partition's state for the API.
func (at *Place) state() string {
	switch {
	case at.Replica != nil && at.Replica.Failure() != nil:
		return api.PartitionFailed
	case at.Replica != nil:
		return api.PartitionServing
	case at.Away():
		return api.PartitionRemote
	case at.Damage != nil:
		return api.PartitionDamaged
	}
	return api.PartitionUnavailable
}

// Redirected learns from the error of a broker that does not lead which one does, and reports whether that is news.
func (at *Place) Redirected(from raft.ServerID, err error) bool {
	id, _ := errcode.From(err).Fields["leader_id"].(string)
	if leader := raft.ServerID(id); leader != from && at.Others.Learn(leader) {
		return true
	}
	at.Others.doubt(from)
	return false
}

// Ceased reports whether err says that this broker does not lead a partition any more, and another one may.
func (at *Place) Ceased(err error) bool {
	return err != nil && at.Others != nil && errcode.Is(err, errcode.NotLeaderOrFollower)
}

// KnownEnd is an offset that the partition is known to have reached, without a request to its leader.
func (at *Place) KnownEnd() (end int64) {
	if at.Replica != nil {
		end = at.Replica.Bounds().HighWatermark
	}
	if !at.Here() {
		end = max(end, at.Others.FetchedEnd.Load())
	}
	return end
}
