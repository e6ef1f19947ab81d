package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// The records of a take half as much again as the state may.
const backlogPairs, backlogStateLimit = 12_000, "32MiB"

var backlogPad = strings.Repeat("x", 4<<10)

// backlogOf returns the records of a and their partners in b, with some fillers that have no join key after each partner.
func backlogOf(pairs int64, fillers int) (as, bs []event) {
	for n := range pairs {
		as = append(as, event{0, 1000 * (1 + n), "", fmt.Sprintf(`{"id":%d,"pad":"%s"}`, n, backlogPad)})
		bs = append(bs, event{0, 1000 * (1 + n), "", fmt.Sprintf(`{"ref":%d}`, n)})
		for range fillers {
			bs = append(bs, event{0, 1000 * (1 + n), "", fmt.Sprintf(`{"pad":"%s"}`, backlogPad)})
		}
	}
	return as, bs
}

func (j *joiner) joinBacklog(before ...client.Stage) {
	j.t.Helper()
	j.put(append(before, stageOf("join", `{"within":"10ms","grace":"0s","on_missing":"drop"}`), stageOf("project", `{"fields":{"id":"a.id"}}`))...)
}

// fillFromRaw makes a derivation copy a new topic "raw" to a.
func (j *joiner) fillFromRaw(partitions int32) {
	j.t.Helper()
	topic(j.t, j.c, "raw", partitions)
	spec := client.DerivationSpec{Topic: "raw", Output: "a", Stages: []client.Stage{{Module: "pass"}}}
	must(j.c.PutDerivation(deadline(j.t), "fill", spec))(j.t)
}

var setTime = stageOf("compute", `{"timestamp":"value.at"}`)

// withTimeInValue moves the time of each event to its field "at", and gives it a later timestamp.
func withTimeInValue(events []event) []event {
	for i, e := range events {
		events[i].at, events[i].value = 1e12, fmt.Sprintf(`{"at":%d,%s`, e.at, e.value[1:])
	}
	return events
}

// fillRetimed is for a join that sets the timestamps.
func (j *joiner) fillRetimed() {
	as, bs := backlogOf(backlogPairs, 0)
	j.fillFromRaw(1)
	j.send("raw", withTimeInValue(as)...)
	j.send("b", withTimeInValue(bs)...)
	awaitEnd(j.t, j.c, "a", 0, backlogPairs)
}

// awaitWait also returns if the join pauses.
func (j *joiner) awaitWait(holder string) {
	j.await("a wait or a pause", func(d *client.Derivation) bool {
		return d.Paused || slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool {
			return strings.Contains(p.Error, "waiting for "+holder)
		})
	})
}

const unequalInputs = "one input has most of the bytes"

// backlogs start a join whose state would hold all of a if its inputs were not aligned.
var backlogs = map[string]func(*joiner){
	unequalInputs: func(j *joiner) {
		as, bs := backlogOf(backlogPairs, 4)
		j.send("a", as...)
		j.send("b", bs...)
		j.joinBacklog()
	},
	"a derivation has filled an input": func(j *joiner) {
		as, bs := backlogOf(backlogPairs, 0)
		j.fillFromRaw(1)
		j.send("raw", as...)
		j.send("b", bs...)
		awaitEnd(j.t, j.c, "a", 0, backlogPairs)
		j.joinBacklog()
	},
	"a script sets the timestamps of a filled input": func(j *joiner) {
		j.fillRetimed()
		pushScriptText(j.t, j.b, "retime", retimeScript)
		j.joinBacklog(client.Stage{Module: "retime"})
	},
	"compute sets them, and the writer is paused": func(j *joiner) {
		j.fillRetimed()
		cliOutput(j.t, j.b, "derive", "pause", "fill")
		j.joinBacklog(setTime)
		j.awaitWait("a writer of partition 0 of a")
		cliOutput(j.t, j.b, "derive", "resume", "fill")
	},
	"a link copies a filled input": func(j *joiner) {
		as, bs := backlogOf(backlogPairs, 0)
		end := startLinkEnd(j.t, harness.Options{})
		source := &joiner{j.t, end.Broker, end.c}
		topic(j.t, end.c, "a", 1)
		source.fillFromRaw(1)
		source.send("raw", as...)
		j.send("b", bs...)
		must(0, j.c.DeleteTopic(deadline(j.t), "a"))(j.t)
		cliOutput(j.t, j.b, "link", "create", "old", "--from", end.Kafka, "--topics", "a")
		cliOutput(j.t, j.b, "link", "wait", "old")
		j.joinBacklog()
	},
	"an input is quiet": func(j *joiner) {
		as, bs := backlogOf(backlogPairs, 0)
		j.send("a", as...)
		j.joinBacklog()
		j.awaitWait("partition 0 of b")
		j.send("b", bs...)
	},
	"partitions were added": func(j *joiner) {
		as, bs := backlogOf(backlogPairs, 0)
		for i := range as { // the state has two partitions
			as[i].value = strings.Replace(as[i].value, backlogPad, backlogPad+backlogPad, 1)
		}
		j.send("a", as[:backlogPairs-1]...)
		cliOutput(j.t, j.b, "topic", "alter", "a", "--partitions", "2")
		as[backlogPairs-1].partition = 1
		j.send("a", as[backlogPairs-1])
		j.send("b", bs...)
		j.joinBacklog()
	},
}

// runBacklog returns the join when it has paired all records or has paused.
func runBacklog(t *testing.T, binary string, start func(*joiner)) *client.Derivation {
	t.Helper()
	j := newJoiner(t, harness.Options{Binary: binary, Args: []string{"--max-state-bytes", backlogStateLimit, "--allow-outbound", "127.0.0.0/8"}}, 1, 1)
	start(j)
	return j.await("all pairs", func(d *client.Derivation) bool {
		return d.Paused || d.Account.Join != nil && *d.Account.Join == client.JoinCounts{Matched: 2 * backlogPairs}
	})
}

func TestJoinStateIsBoundedOnABacklog(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	for name, start := range backlogs {
		t.Run(name, func(t *testing.T) {
			if d := runBacklog(t, "", start); d.Paused {
				t.Error(d.PauseReason)
			}
		})
	}
}

// To a broker that is fast enough, the periodic checks of the watermark come too late.
func TestStateOnABacklogIsBoundedAtAnySpeed(t *testing.T) {
	if testing.Short() {
		t.Skip("builds brokers; make test-full runs it")
	}
	const file = "core/stream/derive/internal/eventtime/tick.go"
	rare := harness.Change{File: file, Old: "watchEvery = 200 * time.Millisecond", New: "watchEvery = time.Hour"}
	if d := runBacklog(t, harness.Variant(t, rare), backlogs[unequalInputs]); d.Paused {
		t.Error(d.PauseReason)
	}
	broken := harness.CombinedVariant(t, rare, harness.Change{File: file, Old: "WatchGrowth = 4 * step.SegmentBytes", New: "WatchGrowth = step.SegmentBytes << 20"})
	wantText(t, runBacklog(t, broken, backlogs[unequalInputs]).PauseReason, "--max-state-bytes")
}

func TestJoinWithoutAlignmentIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a broker; make test-full runs it")
	}
	binary := harness.CombinedVariant(t,
		harness.Change{File: "core/stream/derive/internal/order/alignment.go", Old: "return len(p.Meta.Inputs) > 0", New: "return len(p.Meta.Inputs) < 0"},
		harness.Change{File: "core/stream/derive/internal/order/lookahead.go", Old: " && !l.time.ReachesStreamTime(ctx) {", New: " {"})
	for name, start := range backlogs {
		if name != unequalInputs { // its lead depends on the speed of the inputs
			t.Run(name, func(t *testing.T) { wantText(t, runBacklog(t, binary, start).PauseReason, "--max-state-bytes") })
		}
	}
}

// The oldest record of a is the last of its backlog.
func TestJoinWaitsForAnOldRecordInABacklog(t *testing.T) {
	t.Parallel()
	t.Run("stored timestamps", func(t *testing.T) { joinOldRecord(t) })
	t.Run("computed timestamps", func(t *testing.T) { joinOldRecord(t, setTime) })
}

func joinOldRecord(t *testing.T, before ...client.Stage) {
	const pairs = 3000
	j := newJoiner(t, harness.Options{}, 1, 1)
	as, bs := backlogOf(pairs, 0)
	if len(before) > 0 {
		as, bs = withTimeInValue(as), withTimeInValue(bs)
	}
	j.fillFromRaw(2)
	j.send("raw", as[1:]...)
	awaitEnd(t, j.c, "a", 0, pairs-1)
	j.send("raw", event{1, as[0].at, "", as[0].value}, event{1, as[pairs-1].at, "", `{"at":3000000}`})
	awaitEnd(t, j.c, "a", 0, pairs+1)
	j.send("b", bs...)
	j.joinBacklog(before...)
	j.awaitCounts(client.JoinCounts{Matched: 2 * pairs})
}

// One partition of b is empty. The records cover more time than the interval, but less than the permitted lead.
func TestQuietPartitionDoesNotDelayAJoin(t *testing.T) {
	t.Parallel()
	const pairs = 1000
	j := newJoiner(t, harness.Options{}, 1, 2)
	as, bs := backlogOf(pairs, 0)
	for n := range as {
		as[n].at, bs[n].at = 1_000_000+int64(n), 1_000_000+int64(n)
	}
	j.send("a", as...)
	j.send("b", bs...)
	j.joinBacklog()
	j.awaitCounts(client.JoinCounts{Matched: 2 * pairs})
}
