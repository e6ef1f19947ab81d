package derive

import (
	"errors"
	"fmt"
	"sync"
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

// TestTopicRemadeInTheMiddle: a topic that is routed to is deleted, and made again, after a stretch has failed there.
// The record for it is stored once: in the new topic if the retry finds that, and otherwise as a dead letter.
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
		failed(t, m)
		c.remove(routed)
		if again {
			c.grow(routed, 1)
		}
		awaitRest(t, m)
		got := c.at("dead", 0).values(t)
		if again {
			got = append(got, c.at(routed, 0).values(t)...)
		}
		wantValues(t, "dead or made again", got, "x1")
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

// TestRouteFailsBeforeItsTopicIsDeleted: on_error applies to the records of a route that failed before its topic was
// deleted, although the stretch has other records for the output and the dead-letter topic.
func TestRouteFailsBeforeItsTopicIsDeleted(t *testing.T) {
	faults := map[string]func(*cluster, *fakePartition){
		"append":   func(_ *cluster, p *fakePartition) { p.set(func() { p.noRoom = errors.New("full") }) },
		"position": func(c *cluster, p *fakePartition) { c.lose(p.name, errcode.New(errcode.StorageFailed, "damaged")) },
	}
	for name, fault := range faults {
		for _, test := range []struct {
			onError       abi.OnError
			letters       string
			derived, dead []string
		}{
			{abi.OnErrorDeadLetter, "dead", []string{"k0"}, []string{"r1", "x2"}},
			{abi.OnErrorSkip, "", []string{"k0", "x2"}, nil},
		} {
			t.Run(fmt.Sprint(name, " ", test.onError), func(t *testing.T) {
				c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1, "dead": 1})
				m, _ := manage(t, c)
				fault(c, c.at(routed, 0))
				c.at("source", 0).produce(t, recordtest.Values("k0", "r1", "x2")...)
				stage := commands
				stage.OnError, stage.DeadLetterTopic = test.onError, test.letters
				m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, stage)})
				failed(t, m)
				c.remove(routed)
				awaitRest(t, m)
				wantValues(t, "dead", c.at("dead", 0).values(t), test.dead...)
				wantValues(t, "derived", c.at("derived", 0).values(t), test.derived...)
			})
		}
	}
}

// TestStoredRecordsDoNotFailLater: on_error does not apply to the records that a route stored before its topic failed.
func TestStoredRecordsDoNotFailLater(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1, "dead": 1})
	m, _ := manage(t, c)
	source, output, target := c.at("source", 0), c.at("derived", 0), c.at(routed, 0)
	output.onAppend = sync.OnceFunc(func() { // the second stretch follows the first without a saved position
		target.set(func() { target.noRoom = errors.New("full") })
		source.produce(t, recordtest.Values("x2")...)
	})
	source.produce(t, recordtest.Values("k0", "x1")...)
	stage := commands
	stage.OnError, stage.DeadLetterTopic = abi.OnErrorDeadLetter, "dead"
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, stage)})
	failed(t, m)
	if saved, _ := source.savedPosition(origin); saved != 2 {
		t.Errorf("the saved position is %d, want 2", saved)
	}
	c.remove(routed)
	awaitRest(t, m)
	wantValues(t, "dead", c.at("dead", 0).values(t), "x2")
	wantValues(t, "derived", output.values(t), "k0")
}
