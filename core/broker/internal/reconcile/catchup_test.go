package reconcile_test

import (
	"context"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// lateMetadata is metadata that has news which the broker gets only when it asks for them.
type lateMetadata struct {
	*controller.Controller
	news func()
}

func (l *lateMetadata) Refresh(context.Context) error {
	if l.news != nil {
		news := l.news
		l.news = nil
		news()
	}
	return nil
}

// TestNewsAreLookedFor: what another broker has made a moment ago is not refused as unknown.
func TestNewsAreLookedFor(t *testing.T) {
	b := brokertest.Start(t, broker.Options{Peers: brokertest.End{Wire: brokertest.NewWire(), ID: "1"}})
	meta := &lateMetadata{Controller: b.Parts.Meta}
	b.Parts.Fresh.Meta = meta
	arrive := func(topic string) func() {
		return func() { // without the pass that follows it by itself, sooner or later
			if _, err := b.Parts.Meta.Propose(t.Context(), metadata.CreateTopic{Name: topic, Partitions: 1}); err != nil {
				t.Error(err)
			}
		}
	}
	meta.news = arrive("produced")
	brokertest.Put(t, b, "produced", 0, "a")
	meta.news = arrive("fetched")
	if _, err := brokertest.FetchOne(t, b, "fetched", 0); err != nil {
		t.Error(err)
	}
	meta.news = arrive("resolved")
	if _, err := b.ResolveOffset(t.Context(), "resolved", 0, broker.OffsetSpec{At: broker.OffsetLatest}); err != nil {
		t.Error(err)
	}
	meta.news = arrive("described")
	if _, err := b.Topic(t.Context(), "described"); err != nil {
		t.Error(err)
	}
	batch := func() []byte { return recordtest.Build(t, recordtest.Sequence(7, 0, 0), recordtest.Values("b")...) }
	_, err := b.ProduceBatches(t.Context(), "produced", 0, batch())
	brokertest.WantCode(t, "a producer that nobody knows", err, errcode.UnknownProducerID)
	meta.news = func() { brokertest.GiveOutIDs(t, b) }
	if _, err := b.ProduceBatches(t.Context(), "produced", 0, batch()); err != nil {
		t.Error(err)
	}
	_, err = b.ProduceBatches(t.Context(), "nowhere", 0, batch())
	brokertest.WantCode(t, "a topic that nobody knows", err, errcode.UnknownTopicOrPartition)
}

func TestBrokerThatMissedAPromotionAcceptsWrites(t *testing.T) {
	b := brokertest.Start(t, broker.Options{Peers: brokertest.End{Wire: brokertest.NewWire(), ID: "1"}})
	meta := &lateMetadata{Controller: b.Parts.Meta}
	b.Parts.Fresh.Meta = meta
	propose := func(c metadata.Command) {
		if _, err := b.Parts.Meta.Propose(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	propose(metadata.PutConnector{Kind: "link", Name: "old", Spec: []byte("{}")}) // without a source to reach
	link := &metadata.TopicLink{ID: metadata.Connectors{Image: meta.Image()}.List()[0].ID, Name: "old"}
	propose(metadata.CreateTopic{Name: "orders", Partitions: 1, Link: link})
	batch := func() []byte { return recordtest.Build(t, record.BuilderOptions{}, recordtest.Values("a")...) }
	_, err := b.ProduceBatches(t.Context(), "orders", 0, batch())
	brokertest.WantCode(t, "a linked topic", err, errcode.TopicReadOnly)

	meta.news = func() {
		propose(metadata.PromoteTopics{Link: link.ID, Topics: []metadata.TopicID{meta.Image().Topic("orders").ID}})
	}
	if _, _ = b.Pipeline(t.Context(), "orders"); meta.news == nil {
		t.Fatal("reading the pipeline of a linked topic has refreshed the metadata, which needs a quorum")
	}
	if _, err := b.ProduceBatches(t.Context(), "orders", 0, batch()); err != nil {
		t.Error(err)
	}
}

// TestChangesHoldEverywhere: a change is answered when the other brokers serve it, and not held up by one that is gone.
func TestChangesHoldEverywhere(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	changed := c.Brokers[0]
	changed.Parts.Fresh.Others = func() []raft.ServerID { return []raft.ServerID{"2", "3", "gone"} }
	asked := map[raft.ServerID]int{}
	c.Lose = func(to raft.ServerID, done bool) error {
		c.Mu.Lock()
		defer c.Mu.Unlock()
		if done {
			asked[to]++
		}
		return nil
	}
	// The others have as many changes, and so the same version.
	c.Each(t, func(b *brokertest.Broker) error {
		if b == changed {
			return nil
		}
		_, err := b.Parts.Meta.Propose(t.Context(), metadata.CreateTopic{Name: "orders", Partitions: 1})
		return err
	})
	if _, err := changed.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	for _, b := range c.Brokers {
		if b.Parts.Catalog.Table().Topics.Get("orders") == nil {
			t.Errorf("broker %s does not serve the topic yet", b.Parts.ID)
		}
	}
	c.Mu.Lock()
	defer c.Mu.Unlock()
	if asked["2"] == 0 || asked["3"] == 0 {
		t.Errorf("asked %v", asked)
	}
}
