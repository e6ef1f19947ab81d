package catalog

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/immutable"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Table is what the broker serves: replaced as a whole when the metadata changes, so that requests
// read it without a lock and see one state of it. A table that was published never changes.
type Table struct {
	Topics immutable.Map[string, *Topic]
	Views  immutable.Map[string, *View]
}

// Topic is a topic that the broker serves. The pointer stays the same as long as the topic lives.
type Topic struct {
	ID    metadata.TopicID
	Name  string
	State atomic.Pointer[TopicState]
	Write transform.Slot // the write pipeline
	// Permits say until when requests may write through Write, or without a pipeline.
	Permits lease.Slot
	turn    atomic.Uint32 // next partition for records without a key

	Guests atomic.Pointer[Guests] // of the write pipeline; see GuestShares
}

// TopicState is one state of a topic. A request looks at it once, so that it sees one number of partitions.
// It never changes.
type TopicState struct {
	*Topic
	Meta   *metadata.Topic
	Config metadata.TopicConfig
	Places []Place // by number; as many as meta has partitions
}

// NewTopic has no state yet: it must be given one before anybody else sees it.
func NewTopic(m *metadata.Topic) *Topic { return &Topic{ID: m.ID, Name: m.Name} }

// Now is the topic's state.
func (t *Topic) Now() *TopicState { return t.State.Load() }

// DirTopic identifies the topic in the data directory.
func (t *Topic) DirTopic() datadir.Topic { return datadir.Topic{Name: t.Name, ID: uint64(t.ID)} }

// Routing is what must be known to sort records into the topic's partitions.
func (s *TopicState) Routing() transform.Topic {
	return transform.Topic{
		ID: s.ID, Name: s.Name, Partitions: s.Meta.Partitions, MaxMessageBytes: s.Config.MaxMessageBytes, Turn: &s.turn,
	}
}

// Timestamps are those that produced records may have now.
func (s *TopicState) Timestamps() record.TimeRange {
	return record.Around(time.Now(), s.Config.TimestampBeforeMs, s.Config.TimestampAfterMs)
}

// Place finds where a partition is served.
func (s *TopicState) Place(number int32) (*Place, error) {
	if err := s.Routing().Check(number); err != nil {
		return nil, err
	}
	return &s.Places[number], nil
}

// Replicas are the partitions of the topic that this broker serves.
func (s *TopicState) Replicas(yield func(number int32, p *partition.Partition) bool) {
	for i := range s.Places {
		if p := s.Places[i].Replica; p != nil && !yield(int32(i), p) {
			return
		}
	}
}

// Failure is why partitions of the topic could not be opened; nil when all could.
func (s *TopicState) Failure() error {
	var errs []error
	for i := range s.Places {
		errs = append(errs, s.Places[i].Failure)
	}
	return errors.Join(errs...)
}

// View is a read-only name for a topic seen through a pipeline. It never changes.
type View struct {
	Meta   *metadata.View
	Source *Topic
	Read   *transform.Pipeline
	Permit *lease.Permit // says until when Read may be used
	Guests atomic.Pointer[Guests]
}

// Catalog finds topics, views and partitions in the newest table. Safe for concurrent use.
type Catalog struct{ Newest atomic.Pointer[Table] }

func New() *Catalog {
	c := &Catalog{}
	c.Newest.Store(&Table{})
	return c
}

func (c *Catalog) Table() *Table { return c.Newest.Load() }

// Writable finds a topic that may be written to.
func (c *Catalog) Writable(name string) (*TopicState, error) {
	t, err := c.UserTopic(name)
	if err != nil {
		return nil, err
	}
	if err := metadata.RefuseLinked(t.Meta); err != nil {
		return nil, err
	}
	return t, nil
}

// UserTopic finds a topic that is neither a view nor internal. It may be linked.
func (c *Catalog) UserTopic(name string) (*TopicState, error) {
	if err := RefuseInternal(name); err != nil {
		return nil, err
	}
	tab := c.Table()
	if t := tab.Topics.Get(name); t != nil {
		return t.Now(), nil
	}
	if v := tab.Views.Get(name); v != nil {
		return nil, errcode.New(errcode.ViewReadOnly, "%q is a view of topic %q and cannot be used here; specify the topic", name, v.Meta.Topic)
	}
	return nil, unknownTopic(name)
}

// Source finds the topic that a name reads from, and the view if the name is one.
func (c *Catalog) Source(name string) (*TopicState, *View, error) {
	tab := c.Table()
	if t := tab.Topics.Get(name); t != nil {
		return t.Now(), nil, nil
	}
	if v := tab.Views.Get(name); v != nil {
		return v.Source.Now(), v, nil
	}
	return nil, nil, unknownTopic(name)
}

func unknownTopic(name string) error {
	return remedy.CreateTopic.New(errcode.UnknownTopicOrPartition, "there is no topic or view %q", name)
}

// States are all topics as they are now, in no order.
func (c *Catalog) States(yield func(*TopicState) bool) {
	for _, t := range c.Table().Topics.All() {
		if !yield(t.Now()) {
			return
		}
	}
}

// HandOverTimeout is how long a broker that stops waits for others to lead what it leads.
const HandOverTimeout = 5 * time.Second

// HandOver has other brokers lead the partitions that this one leads, so that nobody waits for an election.
func (c *Catalog) HandOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, HandOverTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(handOverParallelism)
	for s := range c.States {
		for i := range s.Places {
			if at := &s.Places[i]; at.Others != nil && at.Replica != nil && at.Replica.Leads() {
				g.Go(func() error { return at.Replica.TransferLeadership(ctx, "") })
			}
		}
	}
	_ = g.Wait() // the others elect a leader of what is left
}

// handOverParallelism bounds the partitions that are handed over at the same time. Each waits for the network alone.
const handOverParallelism = 64

// Close closes every partition, and then every pipeline. The table stays as it is.
func (c *Catalog) Close() error {
	var g errgroup.Group
	g.SetLimit(StartParallelism)
	var mu sync.Mutex
	var errs []error // all of them, where errgroup keeps the first
	for s := range c.States {
		for _, p := range s.Replicas {
			g.Go(func() error {
				err := p.Close()
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, err)
				return nil
			})
		}
	}
	_ = g.Wait()
	for s := range c.States {
		s.Write.Clear()
	}
	for _, v := range c.Table().Views.All() {
		v.Read.Release()
	}
	return errors.Join(errs...)
}

// StartParallelism bounds the partitions that start, or end, at the same time.
const StartParallelism = 16

// ReplicaID names a partition, and none of a later topic with the same name.
type ReplicaID struct {
	Topic     string           `json:"topic"`
	TopicID   metadata.TopicID `json:"topic_id"`
	Partition int32            `json:"partition"`
}

func (s *TopicState) ReplicaID(number int) ReplicaID { return ReplicaID{s.Name, s.ID, int32(number)} }

// ReplicaToRead finds the replica of a partition that this broker leads, or any that it has.
func ReplicaToRead(t *TopicState, number int32, followers bool) (*partition.Partition, error) {
	at, err := t.Place(number)
	if err != nil {
		return nil, err
	}
	if !at.Here() && (!followers || at.Replica == nil) {
		return nil, at.Elsewhere()
	}
	return at.ToRead()
}
