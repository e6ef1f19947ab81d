package e2e

import (
	"fmt"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// windowBacklog has a record for each second in the topic a, which a derivation has filled. Its windows do not fit in the state together.
type windowBacklog struct {
	*joiner
	partitions int32
}

func newWindowBacklog(t *testing.T, partitions int32) windowBacklog {
	j := newJoiner(t, harness.Options{Args: []string{"--max-state-bytes", backlogStateLimit}}, partitions, partitions)
	j.fillFromRaw(partitions)
	return windowBacklog{j, partitions}
}

func (w windowBacklog) fill() {
	events, _ := backlogOf(backlogPairs, 0)
	pad := strings.Repeat(backlogPad, int(w.partitions)) // the limit applies to each partition
	for n := range events {
		events[n].partition, events[n].value = int32(n)%w.partitions, strings.Replace(events[n].value, backlogPad, pad, 1)
	}
	w.send("raw", events...)
	for partition := range w.partitions {
		awaitEnd(w.t, w.c, "a", partition, int64(backlogPairs/w.partitions))
	}
}

func (w windowBacklog) start(source string, before ...client.Stage) {
	stages := append(before,
		stageOf("aggregate", `{"by":"value.id","size":"1s","grace":"0s","last":["pad"]}`), stageOf("project", `{"fields":{"start":"start","count":"count"}}`))
	spec := client.DerivationSpec{Topic: source, Output: "out", Stages: stages, IdleTimeoutMS: client.IdleTimeoutOff}
	must(w.c.PutDerivation(deadline(w.t), "match", spec))(w.t)
}

// check expects each window once, except the last one of each partition.
func (w windowBacklog) check() {
	var want []string
	for n := range backlogPairs - int(w.partitions) {
		want = append(want, fmt.Sprintf(`%d={"start":%d,"count":1}`, n, 1000*(1+n)))
	}
	d := w.await("all windows", func(d *client.Derivation) bool {
		out, err := w.c.Topic(deadline(w.t), "out")
		return d.Paused || err == nil && out.Records >= int64(len(want))
	})
	if d.Paused {
		w.t.Fatal(d.PauseReason)
	}
	w.expect("out", want...)
}

func TestWindowsCloseWithinTheBacklogOfADerivedTopic(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Run("through a kill", func(t *testing.T) {
		w := newWindowBacklog(t, 1)
		w.fill()
		w.start("a")
		awaitEnd(t, w.c, "out", 0, 1)
		w.b.Kill(t)
		w.b = w.b.Restart(t)
		w.c = w.b.Client(t)
		w.check()
	})
	t.Run("behind another stateful stage", func(t *testing.T) {
		w := newWindowBacklog(t, 1)
		w.fill()
		w.start("a", stageOf("unique", `{"by":"value.id","within":"1m"}`))
		w.check()
	})
	t.Run("repartitioned", func(t *testing.T) {
		w := newWindowBacklog(t, 2)
		w.fill()
		w.start("a")
		w.check()
	})
	t.Run("the backlog is further upstream", func(t *testing.T) {
		w := newWindowBacklog(t, 1)
		spec := client.DerivationSpec{Topic: "a", Output: "b", Stages: []client.Stage{{Module: "pass"}}}
		must(w.c.PutDerivation(deadline(t), "middle", spec))(t)
		cliOutput(t, w.b, "derive", "pause", "middle")
		w.start("b")
		w.fill()
		cliOutput(t, w.b, "derive", "resume", "middle")
		w.check()
	})
}

// The oldest record is the last of the backlog, because its upstream partition was behind.
func TestWindowWaitsForAnOldRecordInABacklog(t *testing.T) {
	t.Parallel()
	const count = 3000
	j := newJoiner(t, harness.Options{}, 1, 1)
	events, _ := backlogOf(count, 0)
	j.fillFromRaw(2)
	j.send("raw", events[1:]...)
	awaitEnd(t, j.c, "a", 0, count-1)
	j.send("raw", event{1, events[0].at, "", events[0].value}, event{1, events[count-1].at, "", events[count-1].value})
	awaitEnd(t, j.c, "a", 0, count+1)
	windowBacklog{joiner: j}.start("a")
	var want []string
	for n := range count - 1 {
		want = append(want, fmt.Sprintf(`%d={"start":%d,"count":1}`, n, 1000*(1+n)))
	}
	awaitEnd(t, j.c, "out", 0, count-1)
	j.expect("out", want...)
}
