package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// at produces records "TIME KEY VALUE".
func (k *counter) at(records ...string) {
	k.t.Helper()
	var lines []string
	for _, r := range records {
		parts := strings.Fields(r)
		lines = append(lines, fmt.Sprintf(`{"timestamp":%s,"key":%q,"value":%s}`, parts[0], parts[1], must(json.Marshal(parts[2]))(k.t)))
	}
	cliOutput(k.t, k.b, "produce", "visits", "--format", "ndjson", "--file", inputFile(k.t, lines...))
}

// putTimeless is put without the idle timeout.
func (k *counter) putTimeless(stages ...client.Stage) {
	k.t.Helper()
	spec := client.DerivationSpec{Topic: "visits", Output: "counts", StartFrom: client.Earliest, Stages: stages, IdleTimeoutMS: -1}
	must(k.c.PutDerivation(deadline(k.t), "count", spec))(k.t)
}

func (k *counter) awaitPause(reason string) {
	k.t.Helper()
	replicatest.Await(k.t, "a pause with "+reason, func() bool {
		return strings.Contains(must(k.c.Derivation(deadline(k.t), "count"))(k.t).PauseReason, reason)
	})
}

// refusingCounter has three windows that are due. The output refuses the result of the second, whose group is large.
func refusingCounter(t *testing.T) (k *counter, large string) {
	t.Helper()
	k, large = newCounter(t, harness.Options{}), strings.Repeat("b", 3000)
	topic(t, k.c, "letters", 1)
	cliOutput(t, k.b, "topic", "alter", "counts", "--config", "max.message.bytes=2000")
	k.at("1 a {}", "2 "+large+" {}", "3 c {}", "10 later {}")
	return k, large
}

const firstWindow = `{"start":0,"end":10,"count":1}`

func TestRefusedResultOfAWindowPauses(t *testing.T) {
	t.Parallel()
	window := stageOf("aggregate", `{"size":"10ms","grace":"0s"}`)
	for name, stages := range map[string][]client.Stage{
		"in aggregate":     {window},
		"in a later stage": {window, stageOf("filter", `{"keep":"value.count > 0"}`)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k, large := refusingCounter(t)
			k.putTimeless(stages...)
			k.awaitPause("pass the result with on_error=dead_letter")
			k.crash()
			cliOutput(t, k.b, "topic", "alter", "counts", "--config", "max.message.bytes=20000")
			cliOutput(t, k.b, "derive", "resume", "count")
			awaitResults(t, k.c, "counts", "a "+firstWindow, large+" "+firstWindow, "c "+firstWindow)
			k.expectAccount(4, "absorbed=4")
		})
	}
}

// The results of top_groups come from one timer, which also closes the later windows.
func TestPolicyPassesOnlyTheRefusedResult(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, config, policy, account string
		ranked                        bool
	}{
		{"dead letter", `{"size":"10ms","grace":"0s"}`, client.OnErrorDeadLetter, "absorbed=5", false},
		{"dead letter of a ranking", `{"size":"10ms","grace":"0s","top_groups":3}`, client.OnErrorDeadLetter, "absorbed=5", true},
		{"skip", `{"size":"10ms","grace":"0s"}`, client.OnErrorSkip, "absorbed=5 discarded=1", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			result := func(start, rank int) string {
				if c.ranked {
					return fmt.Sprintf(`{"start":%d,"end":%d,"count":1,"rank":%d}`, start, start+10, rank)
				}
				return fmt.Sprintf(`{"start":%d,"end":%d,"count":1}`, start, start+10)
			}
			k, large := refusingCounter(t)
			stage := stageOf("aggregate", c.config)
			k.putTimeless(stage)
			k.awaitPause("a timer or its output")
			if stage.OnError = c.policy; c.policy == client.OnErrorDeadLetter {
				stage.DeadLetterTopic = "letters"
			}
			k.putTimeless(stage)
			k.at("20 last {}")
			awaitResults(t, k.c, "counts", "a "+result(0, 1), "c "+result(0, 3), "later "+result(10, 1))
			k.expectAccount(5, c.account)
			if c.policy == client.OnErrorDeadLetter {
				awaitEnd(t, k.c, "letters", 0, 1)
				letters := rows(t, k.c, "letters", 0)
				if h := letters[0].Headers; len(letters) != 1 || string(h[0].Value) != large || string(h[1].Value) != result(0, 2) {
					t.Errorf("%d dead letters; the first has the headers %.200q", len(letters), h)
				}
			}
			if c.ranked { // its keys are not text
				return
			}
			replicatest.Await(t, "the state has only the last window", func() bool {
				state := cliOutput(t, k.b, "derive", "state", "count")
				return strings.Contains(state, "last") && !strings.Contains(state, "bbbb")
			})
		})
	}
}

func TestAccountOfAggregate(t *testing.T) {
	t.Parallel()
	k := newCounter(t, harness.Options{})
	const top = `{"size":"10ms","grace":"0s","top_records":1,"rank_by":"value.p"`
	expect := func(records int64, outcomes string, late int64) {
		t.Helper()
		replicatest.Await(t, fmt.Sprint(late, " late records"), func() bool { return k.expectAccount(records, outcomes).Account.Late == late })
	}
	k.putTimeless(stageOf("aggregate", top+`,"late":"drop"}`))
	k.at(`1 a {"p":5}`, `2 a {"p":4}`, `10 a {"p":1}`, `3 a {"p":9}`)
	expect(4, "filtered=1 absorbed=3", 1)
	k.at(`4 a {"p":9}`, `5 b {"p":9}`, `11 a {"p":0}`)
	expect(7, "filtered=3 absorbed=4", 3)
	discarding := stageOf("aggregate", top+`}`)
	discarding.OnError = client.OnErrorDrop
	k.putTimeless(discarding)
	k.at(`6 a {"p":9}`, `12 a {}`)
	expect(9, "filtered=3 absorbed=4 rejected=2 discarded=2", 4)
	k.crash()
	expect(9, "filtered=3 absorbed=4 rejected=2 discarded=2", 4)
	wantText(t, cliOutput(t, k.b, "derive", "get", "count"), "Aggregate: 4 late")
}
