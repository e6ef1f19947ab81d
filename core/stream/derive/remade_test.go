package derive

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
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

// TestTopicRemadeInTheMiddle: a topic that is routed to is deleted, and made again, while a segment is written in part.
// The record for it goes to the dead-letter topic, although that got nothing before.
func TestTopicRemadeInTheMiddle(t *testing.T) {
	for _, again := range []bool{false, true} {
		c := newCluster(map[string]int{"source": 1, "derived": 1, "sound": 1, routed: 1, "dead": 1})
		m, _ := manage(t, c)
		storingAccounts(t, m)
		broken := c.at(routed, 0)
		broken.set(func() { broken.fail = errors.New("broken") })
		c.at("source", 0).produce(t, recordtest.Values("k0", "xsound", "x"+routed)...)
		m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, onError(router, abi.OnErrorDeadLetter))})
		c.at("sound", 0).await(t, 1)
		failed(t, m)
		if again {
			c.remake(routed, 1)
		} else {
			c.remove(routed)
		}
		if a := accountAt(t, m, 3); a.Stored.Records != 2 || a.DeadLettered.Records != 1 {
			t.Errorf("the account is %+v", a)
		}
		wantValues(t, "dead", c.at("dead", 0).values(t), "x"+routed)
		wantValues(t, "sound", c.at("sound", 0).values(t), "xsound")
		wantValues(t, "derived", c.at("derived", 0).values(t), "k0")
		if again {
			wantValues(t, "made again", c.at(routed, 0).values(t))
		}
		m.Close()
	}
}

func onError(s metadata.Stage, policy abi.OnError) metadata.Stage {
	if s.OnError = policy; policy == abi.OnErrorDeadLetter {
		s.DeadLetterTopic = "dead"
	}
	return s
}

// TestCompleteRangeIsRepeatedAsItWas: on_error does not apply to the records that a topic stored before its deletion,
// when a new leader repeats them. It still applies to those whose topic never existed, and to later records.
func TestCompleteRangeIsRepeatedAsItWas(t *testing.T) {
	for name, test := range map[string]struct {
		policy  abi.OnError
		values  []string
		letters []string
		routed  []string
	}{
		"dead letters": {abi.OnErrorDeadLetter, []string{"k0", "xgone", "xnever"}, []string{"xnever", "xgone"}, nil},
		"only routes":  {abi.OnErrorDeadLetter, []string{"xgone", "xgone"}, []string{"xgone"}, nil},
		"skip":         {abi.OnErrorSkip, []string{"xgone", "x" + routed}, nil, []string{"x" + routed, "xgone"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(map[string]int{"source": 1, "derived": 1, "gone": 1, routed: 1, "dead": 1})
			m, _ := manage(t, c)
			source, spec := c.at("source", 0), c.spec(1, metadata.StartEarliest, onError(router, test.policy), commands)
			c.at("gone", 0).onAppend = func() { source.set(func() { source.noRoom = errors.New("the position is not saved") }) }
			source.produce(t, recordtest.Values(test.values...)...)
			storingAccounts(t, m).Reconcile(t.Context(), []Spec{spec})
			failed(t, m)
			m = storingAccounts(t, c.kill(t, m))
			c.remove("gone")
			source.set(func() { source.noRoom = nil })
			source.produce(t, recordtest.Values("xgone")...)
			m.Reconcile(t.Context(), []Spec{spec})

			records, letters := int64(len(test.values)+1), int64(len(test.letters))
			if a := accountAt(t, m, records); a.Stored.Records != records-letters || a.DeadLettered.Records != letters {
				t.Errorf("the account is %+v, want %d dead letters and the other records stored", a, letters)
			}
			wantValues(t, "dead", c.at("dead", 0).values(t), test.letters...)
			wantValues(t, routed, c.at(routed, 0).values(t), test.routed...)
		})
	}
}

// TestSkippedRecordIsNotOmitted: after its topic's deletion, a skipped record reaches a stage that routes it to a topic
// which has passed it. That stage's on_error applies, also when the attempt that noticed the deletion is repeated.
func TestSkippedRecordIsNotOmitted(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1, "gone": 1, routed: 1, "dead": 1})
	m, _ := manage(t, c)
	gone, output := c.at("gone", 0), c.at("derived", 0)
	gone.noRoom, output.noRoom = errors.New("full"), errors.New("full")
	c.at("source", 0).produce(t, recordtest.Values("x"+routed, "xgone", "k2")...)
	spec := c.spec(1, metadata.StartEarliest, onError(router, abi.OnErrorSkip), onError(commands, abi.OnErrorDeadLetter))
	storingAccounts(t, m).Reconcile(t.Context(), []Spec{spec})
	failed(t, m)
	c.remove("gone")
	replicatest.Await(t, "the dead letter", func() bool { return len(c.at("dead", 0).values(t)) > 0 })
	m = storingAccounts(t, c.kill(t, m))
	output.set(func() { output.noRoom = nil })
	m.Reconcile(t.Context(), []Spec{spec})
	if a := accountAt(t, m, 3); a.Stored.Records != 2 || a.DeadLettered.Records != 1 {
		t.Errorf("the account is %+v", a)
	}
	wantValues(t, "dead", c.at("dead", 0).values(t), "xgone")
	wantValues(t, routed, c.at(routed, 0).values(t), "x"+routed)
	wantValues(t, "derived", output.values(t), "k2")
}

// TestTopicDeletedBeforeItsAppend: a route's topic is deleted after the stage has run. Its records become dead letters
// and nothing else, although the segment has another dead letter.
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
// deleted, although the segment has other records for the output and the dead-letter topic.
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
	output.onAppend = sync.OnceFunc(func() { // the second segment follows the first without a saved position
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

func TestAFailedReadDoesNotRepeatFinishedRecords(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ := manage(t, c)
	source := c.at("source", 0)
	c.at("derived", 0).onAppend = func() { source.set(func() { source.readError = errors.New("unreadable") }) }
	source.produce(t, recordtest.Values("k0", "k1")...)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	failed(t, m)
	if saved, _ := source.savedPosition(origin); saved != 2 {
		t.Errorf("the saved position is %d, want 2", saved)
	}
}
