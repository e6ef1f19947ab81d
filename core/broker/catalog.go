package broker

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/immutable"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// table is what the broker serves: replaced as a whole when the metadata changes, so that requests
// read it without a lock and see one state of it. A table that was published never changes.
type table struct {
	topics immutable.Map[string, *topic]
	views  immutable.Map[string, *view]
}

// topic is a topic that the broker serves. The pointer stays the same as long as the topic lives.
type topic struct {
	id    metadata.TopicID
	name  string
	state atomic.Pointer[topicState]
	write transform.Slot // the write pipeline
	turn  atomic.Uint32  // next partition for records without a key

	guests atomic.Pointer[guests] // of the write pipeline; see guestShares
}

// topicState is one state of a topic. A request looks at it once, so that it sees one number of partitions.
// It never changes.
type topicState struct {
	*topic
	meta   *metadata.Topic
	config metadata.TopicConfig
	places []place // by number; as many as meta has partitions
}

// newTopic has no state yet: it must be given one before anybody else sees it.
func newTopic(m *metadata.Topic) *topic { return &topic{id: m.ID, name: m.Name} }

// now is the topic's state.
func (t *topic) now() *topicState { return t.state.Load() }

// dirTopic identifies the topic in the data directory.
func (t *topic) dirTopic() datadir.Topic { return datadir.Topic{Name: t.name, ID: uint64(t.id)} }

// routing is what must be known to sort records into the topic's partitions.
func (s *topicState) routing() transform.Topic {
	return transform.Topic{
		ID: s.id, Name: s.name, Partitions: s.meta.Partitions, MaxMessageBytes: s.config.MaxMessageBytes, Turn: &s.turn,
	}
}

// timestamps are those that produced records may have now.
func (s *topicState) timestamps() record.TimeRange {
	return record.Around(time.Now(), s.config.TimestampBeforeMs, s.config.TimestampAfterMs)
}

// place finds where a partition is served.
func (s *topicState) place(number int32) (*place, error) {
	if err := s.routing().Check(number); err != nil {
		return nil, err
	}
	return &s.places[number], nil
}

// replicas are the partitions of the topic that this broker serves.
func (s *topicState) replicas(yield func(number int32, p *partition.Partition) bool) {
	for i := range s.places {
		if p := s.places[i].replica; p != nil && !yield(int32(i), p) {
			return
		}
	}
}

// failure is why partitions of the topic could not be opened; nil when all could.
func (s *topicState) failure() error {
	var errs []error
	for i := range s.places {
		errs = append(errs, s.places[i].failure)
	}
	return errors.Join(errs...)
}

// view is a read-only name for a topic seen through a pipeline. It never changes.
type view struct {
	meta   *metadata.View
	source *topic
	read   *transform.Pipeline
	guests atomic.Pointer[guests]
}

// catalog finds topics, views and partitions in the newest table. Safe for concurrent use.
type catalog struct{ newest atomic.Pointer[table] }

func newCatalog() *catalog {
	c := &catalog{}
	c.newest.Store(&table{})
	return c
}

func (c *catalog) table() *table { return c.newest.Load() }

// topic finds a topic that may be written to.
func (c *catalog) topic(name string) (*topicState, error) {
	if err := refuseInternal(name); err != nil {
		return nil, err
	}
	tab := c.table()
	if t := tab.topics.Get(name); t != nil {
		return t.now(), nil
	}
	if v := tab.views.Get(name); v != nil {
		return nil, errcode.New(errcode.ViewReadOnly, "%q is a view of topic %q and read-only; produce to the topic", name, v.meta.Topic)
	}
	return nil, unknownTopic(name)
}

// source finds the topic that a name reads from, and the view if the name is one.
func (c *catalog) source(name string) (*topicState, *view, error) {
	tab := c.table()
	if t := tab.topics.Get(name); t != nil {
		return t.now(), nil, nil
	}
	if v := tab.views.Get(name); v != nil {
		return v.source.now(), v, nil
	}
	return nil, nil, unknownTopic(name)
}

func unknownTopic(name string) error {
	return errcode.New(errcode.UnknownTopicOrPartition,
		"there is no topic or view %q; create a topic first with POST /v1/topics", name)
}

// states are all topics as they are now, in no order.
func (c *catalog) states(yield func(*topicState) bool) {
	for _, t := range c.table().topics.All() {
		if !yield(t.now()) {
			return
		}
	}
}

// handOverTimeout is how long a broker that stops waits for others to lead what it leads.
const handOverTimeout = 5 * time.Second

// handOver has other brokers lead the partitions that this one leads, so that nobody waits for an election.
func (c *catalog) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(handOverParallelism)
	for s := range c.states {
		for i := range s.places {
			if at := &s.places[i]; at.others != nil && at.replica != nil && at.replica.Leads() {
				g.Go(func() error { return at.replica.TransferLeadership(ctx, "") })
			}
		}
	}
	_ = g.Wait() // the others elect a leader of what is left
}

// handOverParallelism bounds the partitions that are handed over at the same time. Each waits for the network alone.
const handOverParallelism = 64

// close closes every partition, and then every pipeline. The table stays as it is.
func (c *catalog) close() error {
	var g errgroup.Group
	g.SetLimit(startParallelism)
	var mu sync.Mutex
	var errs []error // all of them, where errgroup keeps the first
	for s := range c.states {
		for _, p := range s.replicas {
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
	for s := range c.states {
		s.write.Clear()
	}
	for _, v := range c.table().views.All() {
		v.read.Release()
	}
	return errors.Join(errs...)
}

// startParallelism bounds the partitions that start, or end, at the same time.
const startParallelism = 16

// replicaID names a partition, and none of a later topic with the same name.
type replicaID struct {
	Topic     string           `json:"topic"`
	TopicID   metadata.TopicID `json:"topic_id"`
	Partition int32            `json:"partition"`
}

func (s *topicState) replicaID(number int) replicaID { return replicaID{s.name, s.id, int32(number)} }

// replicaToRead finds the replica of a partition that this broker leads, or any that it has.
func replicaToRead(t *topicState, number int32, followers bool) (*partition.Partition, error) {
	at, err := t.place(number)
	if err != nil {
		return nil, err
	}
	if !at.here() && (!followers || at.replica == nil) {
		return nil, at.elsewhere()
	}
	return at.toRead()
}
