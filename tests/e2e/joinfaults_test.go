package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestJoinFailsOnlyTheBadRecord(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	topic(t, j.c, "letters", 1)
	cliOutput(t, j.b, "topic", "alter", "b", "--config", "message.timestamp.after.max.ms=9223372036854775807")
	j.send("a", event{0, 1, "", `{"id":1}`})
	j.send("b", event{0, 1, "own", `{"card":"secret"}`}, event{0, 1, "", `{"ref":[1]`}, event{0, 1, "", "{\"ref\":1,\"x\":\"\xff\"}"},
		event{0, 1_700_000_000_000_000, "", `{"ref":1}`}, event{0, 1, "", `{"ref":1}`})
	join := stageOf("join", `{"within":"1s","grace":"0s"}`)
	j.put(pausing(join))
	d := j.await("the pause", func(d *client.Derivation) bool { return d.PausedRecord != nil })
	if *d.PausedRecord != (client.RecordPosition{Topic: "b"}) || strings.Contains(d.PauseReason, "secret") {
		t.Fatalf("%+v: %s", d.PausedRecord, d.PauseReason)
	}
	wantText(t, cliFailure(t, j.b, "status"), "derive skip match --topic b --partition 0 --offset 0")
	wantText(t, cliFailure(t, j.b, strings.Fields("derive skip match -p 0 --offset 0")...), "also give the topic")
	wantText(t, cliFailure(t, j.b, strings.Fields("derive skip match -t a -p 0 --offset 0")...), "partition 0 of b, not")
	cliOutput(t, j.b, strings.Fields("derive skip match -t b -p 0 --offset 0 --dead-letter-topic letters")...)
	j.await("the next pause", func(d *client.Derivation) bool { return d.PausedRecord != nil && d.PausedRecord.Offset == 1 })
	join.OnError, join.DeadLetterTopic = client.OnErrorDeadLetter, "letters"
	j.put(join)
	j.awaitCounts(client.JoinCounts{Matched: 2})
	letters := rows(t, j.c, "letters", 0)
	if len(letters) != 4 || letters[0].Key != "own" || len(rows(t, j.c, "out", 0)) != 1 {
		t.Fatalf("the dead letters are %+v", letters)
	}
	wantText(t, fmt.Sprintf("%s", letters[3].Headers), "{wasmill.topic b} {wasmill.partition 0} {wasmill.offset 3}")
	j.send("a", event{0, 9000, "", `{"id":2}`}) // the timestamp in microseconds must not have released the watermark of b
	j.send("b", event{0, 1500, "", `{"ref":3}`}, event{0, 1500, "", `{"ref":4}`})
	j.send("b", event{0, 3600, "", `{"ref":5}`})
	if at := j.awaitCounts(client.JoinCounts{Matched: 2, Unmatched: 2}).Progress[0].StreamTimeMS; at != 3600 {
		t.Errorf("stream time is %d", at)
	}
}

func TestLateRecordsNeverContradictAJoin(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	j.put(stageOf("join", `{"type":"left","within":"1s","grace":"0s"}`))
	j.send("a", event{0, 1000, "", `{"id":"reported"}`}, event{0, 1000, "", `{"id":"matched"}`})
	j.send("b", event{0, 1000, "", `{"ref":"matched"}`})
	j.advance(2001)
	j.awaitCounts(client.JoinCounts{Matched: 2, Unmatched: 1})
	j.send("b", event{0, 2000, "", `{"ref":"reported"}`}, event{0, 2000, "", `{"ref":"matched"}`}, event{0, 1000, "", `{"ref":"matched"}`})
	j.awaitCounts(client.JoinCounts{Matched: 3, Unmatched: 1, Late: 2})
	wantText(t, cliFailure(t, j.b, "status"), "its results lack 2 late records")

	j.advance(9000)
	j.awaitCounts(client.JoinCounts{Matched: 3, Unmatched: 3, Late: 2})
	j.put(stageOf("join", `{"type":"left","within":"1s","grace":"1h","late":"drop"}`))
	j.send("a", event{0, 1000, "", `{"id":"matched"}`}) // its partners are gone
	j.b.Kill(t)
	j.b = j.b.Restart(t)
	j.c = j.b.Client(t)
	d := j.awaitCounts(client.JoinCounts{Matched: 3, Unmatched: 3, Late: 3})
	const pair = `matched={"a":{"id":"matched"},"b":{"ref":"matched"}}`
	j.expect("out", pair, pair, `reported={"a":{"id":"reported"},"b":null}`, `a2001={"a":{"id":"a2001","ref":"b2001"},"b":null}`)
	if d.Account.DeadLettered.Records != 2 {
		t.Errorf("the account is %+v", d.Account)
	}
}

func TestHotKeyPausesAJoinAndLosesNothing(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	j.put(stageOf("join", `{"within":"1h","max_matches":600}`))
	var many []event
	var want []string
	for n := range 1000 {
		many = append(many, event{0, int64(1000 + n/7), "", fmt.Sprintf(`{"ref":1,"n":%d}`, n)})
		want = append(want, fmt.Sprintf(`1={"a":{"id":1},"b":%s}`, many[n].value))
	}
	j.send("b", many...)
	j.awaitCounts(client.JoinCounts{})
	j.send("a", event{0, 1000, "", `{"id":1}`})
	wantText(t, j.await("the pause", func(d *client.Derivation) bool { return d.Paused }).PauseReason, `more than 600 partners`)
	j.expect("out")
	j.put(stageOf("join", `{"within":"1h"}`))
	j.awaitCounts(client.JoinCounts{Matched: 1001})
	j.expect("out", want...)
}

// So many bytes of pairs need several steps, and the later ones run in timers.
func TestPauseInALaterStepNamesTheHotRecord(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	j.put(stageOf("join", `{"within":"1h","max_matches":990}`))
	j.send("b", slices.Repeat([]event{{0, 1000, "", `{"ref":1,"text":"` + strings.Repeat("x", 4000) + `"}`}}, 1000)...)
	j.awaitCounts(client.JoinCounts{})
	j.send("a", event{0, 1234, "", `{"id":1}`})
	reason := j.await("the pause", func(d *client.Derivation) bool { return d.Paused }).PauseReason
	for _, want := range []string{"partition 0 of ", "a timer or its output", "a record of a with timestamp 1234 has more than 990"} {
		wantText(t, reason, want)
	}
}

func TestJoinComparesKeysOfAnyFormat(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 3, 4)
	registry := registryOf(t, j.b)
	keyID := must(registry.CreateSchema(deadline(t), "a-key", sr.Schema{Schema: `"string"`}))(t).ID
	valueID := must(registry.CreateSchema(deadline(t), "a-value", userSchema("")))(t).ID
	must(registry.CreateSchema(deadline(t), "b-value", userSchemas["proto"]))(t)
	cliOutput(t, j.b, "derive", "create", "match", "--input", "a", "--input", "b:value.mail", "-o", "out",
		"-s", `join,config={"within":"3650d"}`, "-s", `redact,config={"mask":["a.mail"]}`)
	renamed := sr.Schema{Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},
		{"name":"email","type":"string","aliases":["mail"]}]}`}
	renamedID := must(registry.CreateSchema(deadline(t), "a-value", renamed))(t).ID
	var want, lines []string
	for n, schemaID := range []int{valueID, renamedID, valueID, renamedID, valueID, renamedID} {
		name := fmt.Sprint("u", n)
		key := string([]byte{0, 0, 0, 0, byte(keyID), byte(2 * len(name))}) + name
		if n >= 4 {
			key = []string{name, `"` + name + `"`}[n-4]
		}
		j.send("a", event{int32(n % 3), 1_700_000_000_000, key, avroUser(t, schemaID, int64(n), "a@x.org")})
		lines = append(lines, fmt.Sprintf(`{"id":7,"mail":%q}`, name))
		want = append(want, fmt.Sprintf(`%s={"a":{"id":%d,"mail":"[redacted]"},"b":%s}`, name, n, lines[n]))
	}
	cliOutput(t, j.b, "produce", "b", "--value-subject", "b-value", "--file", inputFile(t, lines...))
	j.awaitCounts(client.JoinCounts{Matched: 12})
	j.expect("out", want...)
}

// A later derivation hides a field that the producers of the second input then rename.
func TestRedactionFollowsARenameThroughAJoin(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	must(registryOf(t, j.b).CreateSchema(deadline(t), "b-value", userSchema("")))(t)
	cliOutput(t, j.b, "derive", "create", "match", "--input", "a:value.id", "--input", "b:value.id", "-o", "out",
		"-s", `join,config={"within":"1h"}`)
	cliOutput(t, j.b, "view", "create", "masked", "--topic", "out", "-s", `redact,config={"mask":["b.mail"]}`)
	renamed := sr.Schema{Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},
		{"name":"email","type":"string","aliases":["mail"]}]}`}
	j.send("a", event{0, 1, "", `{"id":1}`})
	j.send("b", event{0, 1, "", avroUser(t, must(registryOf(t, j.b).CreateSchema(deadline(t), "b-value", renamed))(t).ID, 1, "a@x.org")})
	j.awaitCounts(client.JoinCounts{Matched: 2})
	const masked = `{"a":{"id":1},"b":{"id":1,"email":"[redacted]"}}`
	wantStored(t, j.c, "masked", masked)
	must(0, j.c.DeleteDerivation(deadline(t), "match"))(t)
	cliOutput(t, j.b, "view", "create", "later", "--topic", "out", "-s", `redact,config={"mask":["b.mail"]}`)
	wantStored(t, j.c, "later", masked)
}

// The switch must wait for the records of the old flow in the second input, too.
func TestApplyDrainsEveryInput(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	apply := func(version int, paused bool) harness.Result {
		return harness.Run(t, nil, "apply", "--no-trial", "--hold-timeout", "1m", "--drain-timeout", "1m", "--server", j.b.URL, "-f",
			inputFile(t, fmt.Sprintf(`
pipelines: [{topic: b, stages: [{module: rename, config: {fields: {n: v%[1]d}}}]}]
derivations:
  - {name: match, paused: %[2]t, inputs: [{topic: a}, {topic: b}], output: out, stages: [{module: rename, config: {fields: {v%[1]d: done}}}]}
`, version, paused)))
	}
	if r := apply(0, true); r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	j.send("b", event{0, 1, "k", `{"n":1}`})
	wantText(t, apply(1, true).Stderr, "has not processed the records of the old flow")
	cliOutput(t, j.b, "derive", "resume", "match")
	if r := apply(1, false); r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	j.send("b", event{0, 1, "k", `{"n":2}`})
	awaitEnd(t, j.c, "out", 0, 2)
	j.expect("out", `k={"done":1}`, `k={"done":2}`)
	exported := t.TempDir()
	cliOutput(t, j.b, "export", exported)
	wantText(t, cliOutput(t, j.b, "apply", "--no-trial", "-f", exported), "0 created, 0 updated")
}

func TestUnwritableResultPausesAJoin(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 1, 1)
	limit := func(bytes string) { cliOutput(t, j.b, "topic", "alter", "out", "--config", "max.message.bytes="+bytes) }
	limit("1024")
	j.put(stageOf("join", `{"type":"left","within":"1s","grace":"0s"}`))
	large := fmt.Sprintf(`{"id":1,"pad":%q}`, strings.Repeat("x", 2000))
	j.send("a", event{0, 1, "", large})
	j.advance(9000)
	wantText(t, j.await("the pause", func(d *client.Derivation) bool { return d.Paused }).PauseReason, "a timer")
	limit("4096")
	cliOutput(t, j.b, "derive", "resume", "match")
	j.awaitCounts(client.JoinCounts{Unmatched: 1})
	j.expect("out", `1={"a":`+large+`,"b":null}`)
}

// One tick makes more timers due than fire at once, and a pair has taken the window's time beyond them.
func TestWindowAfterAJoinWaitsForOverdueTimers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	const unmatched = 40
	j := newJoiner(t, harness.Options{}, 1, 1)
	j.put(stageOf("join", `{"type":"left","within":"1s","grace":"0s"}`), stageOf("project", `{"fields":{"id":"a.id"}}`), stageOf("aggregate", `{"size":"1s","grace":"0s"}`))
	for n := range unmatched {
		j.send("a", event{0, 1, "", fmt.Sprintf(`{"id":%d,"pad":%q}`, n, strings.Repeat("x", 1_000_000))})
	}
	j.send("a", event{0, 9000, "", `{"id":"pair"}`})
	j.send("b", event{0, 9000, "", `{"ref":"pair"}`})
	if a := j.awaitCounts(client.JoinCounts{Matched: 2, Unmatched: unmatched}).Account; a.Discarded.Records > 0 {
		t.Fatalf("%+v", a.Discarded)
	}
	awaitEnd(t, j.c, "out", 0, unmatched)
}

func TestWindowAfterAJoinClosesWithoutALaterPair(t *testing.T) {
	t.Parallel()
	j := newJoiner(t, harness.Options{}, 2, 1)
	j.put(stageOf("join", `{"within":"1s","grace":"0s"}`), stageOf("aggregate", `{"size":"1s","grace":"0s"}`))
	j.send("b", event{0, 1500, "", `{"ref":1}`})
	j.awaitCounts(client.JoinCounts{})
	j.send("a", event{0, 1000, "", `{"id":1}`}) // the pair has the time of the other record
	j.advance(9000)
	awaitResults(t, j.c, "out", `1 {"start":1000,"end":2000,"count":1}`)
}
