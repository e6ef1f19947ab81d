package derive

import (
	"errors"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
)

// TestDeletedTopicIsLeftOut: a plan's topic that is deleted keeps the derivation from nothing, also when another of
// that name is made.
func TestDeletedTopicIsLeftOut(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1})
	m, _ := manage(t, c)
	source := c.at("source", 0)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	source.produce(t, recordtest.Values("x0")...)
	wantValues(t, routed, c.at(routed, 0).await(t, 1), "x0")
	m.Reconcile(t.Context(), nil)
	c.remove(routed)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	source.produce(t, recordtest.Values("k1")...)
	wantValues(t, "derived", c.at("derived", 0).await(t, 1), "k1")
	c.grow(routed, 1)
	source.produce(t, recordtest.Values("x2")...)
	wantValues(t, "made again", c.at(routed, 0).await(t, 1), "x2")
}

// TestTopicRemadeInTheMiddle: a topic that is routed to is deleted, and made again, while a stretch is written in part.
// The record for it goes to the dead-letter topic, although that got nothing before.
func TestTopicRemadeInTheMiddle(t *testing.T) {
	for _, again := range []bool{false, true} {
		c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1, "dead": 1})
		m, _ := manage(t, c)
		broken := c.at(routed, 0)
		broken.set(func() { broken.fail = errors.New("broken") })
		c.at("source", 0).produce(t, recordtest.Values("k0", "x1")...)
		stage := commands
		stage.OnError, stage.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
		spec := c.spec(1, metadata.StartEarliest, stage)
		m.Reconcile(t.Context(), []Spec{spec})
		c.at("derived", 0).await(t, 1)
		failed(t, m)
		c.remove(routed)
		if again {
			c.grow(routed, 1)
		}
		awaitRest(t, m)
		wantValues(t, "dead", c.at("dead", 0).values(t), "x1")
		wantValues(t, "derived", c.at("derived", 0).values(t), "k0")
		m.Close()
	}
}

// TestTopicDeletedBeforeItsAppend: a route's topic is deleted after the stage has run. Its records become dead letters
// and nothing else, although the stretch has another dead letter.
func TestTopicDeletedBeforeItsAppend(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 3, "dead": 1})
	m, _ := manage(t, c)
	for _, p := range c.topics[routed] {
		c.lose(p.name, errcode.New(errcode.UnknownTopicOrPartition, "the topic was deleted"))
	}
	c.at("source", 0).produce(t, recordtest.Values("k0", "r1", "x2", "c3")...)
	stage := commands
	stage.OnError, stage.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, stage)})
	failed(t, m)
	c.remove(routed)
	awaitRest(t, m)
	wantValues(t, "dead", c.at("dead", 0).values(t), "r1", "x2", "c3")
	wantValues(t, "derived", c.at("derived", 0).values(t), "k0")
}
