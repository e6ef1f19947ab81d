package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/tests/harness"
)

// awaitOutput waits until the output of a command line has a text. The command may fail.
func awaitOutput(t *testing.T, b *harness.Broker, line, want string) {
	t.Helper()
	harness.Eventually(t, patience, func(context.Context) error {
		out := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, strings.Fields(line)...)
		if !strings.Contains(out.Stdout, want) {
			return fmt.Errorf("%s printed %+v, want %q", line, out, want)
		}
		return nil
	})
}

func TestQueuesAndSinksGetTheirDeadLetterTopics(t *testing.T) {
	t.Parallel()
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnprocessableEntity) }))
	defer endpoint.Close()
	b := harness.Start(t, harness.Options{Args: []string{"--allow-outbound", endpoint.Listener.Addr().String()}})
	c, run := b.Client(t), commandsOn(t, b)
	topic(t, c, "jobs", 1)
	produce(t, c, "jobs", 0, "job")
	run("queue set direct --topic jobs --dead-letter-topic direct-queue")
	run("sink create direct --topic jobs --dead-letter-topic direct-sink --url " + endpoint.URL)
	awaitOutput(t, b, "consume direct-sink", "job")
	wantText(t, run("topic describe direct-queue --json"), `"retention.ms": "-1"`)

	cliFailure(t, b, "queue", "set", "stray", "--topic", "missing", "--dead-letter-topic", "stray")
	cliFailure(t, b, "sink", "create", "stray", "--topic", "missing", "--dead-letter-topic", "stray", "--url", endpoint.URL)
	wantText(t, cliFailure(t, b, "topic", "describe", "stray"), "UNKNOWN_TOPIC")

	manifest := inputFile(t, `topics: [{name: jobs}]
views: [{name: shown, topic: jobs, stages: [{module: pass}]}]
queues: [{name: declared, topic: shown, dead_letter_topic: declared-queue}]
sinks: [{name: declared, topic: shown, dead_letter_topic: declared-sink, http: {url: "`+endpoint.URL+`"}}]`)
	run("apply -f " + manifest)
	awaitOutput(t, b, "consume declared-sink", "job")
	run("apply --prune-prefix declared -f " + manifest)
	run("topic describe declared-queue")
	wantText(t, run("consume declared-sink"), "job")
}

// The dead letters of a write pipeline have not passed its mask.
func TestCreatedDeadLetterTopicsAreGuardedAndListed(t *testing.T) {
	t.Parallel()
	const admin = "an-admin-token-of-sufficient-length-0123456789"
	b := harness.Start(t, harness.Options{Args: []string{"--auth"}, Env: []string{"WASMILL_ADMIN_TOKEN=" + admin}})
	as := func(token, line string) harness.Result {
		return harness.Run(t, []string{"WASMILL_SERVER=" + b.URL, "WASMILL_TOKEN=" + token}, strings.Fields(line)...)
	}
	run := func(line string) string {
		t.Helper()
		out := as(admin, line)
		if out.Code != 0 {
			t.Fatalf("%s: %+v", line, out)
		}
		return out.Stdout
	}
	run("topic create people --cleanup compact --config max.compaction.lag.ms=60000")
	run("topic create people-counts")
	run(`pipeline set people --stage redact,on_error=dead_letter,config={"mask":["mail"]}`)
	run(`derive create people-counts --topic people --output people-counts --stage aggregate,config={"size":"1m"}`)
	run("acl grant ann --role developer --topic people* --queue people*")
	run("acl grant ann --operation write --topic other")
	ann := strings.TrimSpace(run("token create ann"))
	if out := as(ann, "consume people"); out.Code != 0 {
		t.Fatalf("the source: %+v", out)
	}
	for _, line := range []string{
		"consume dead-letters.pipeline.people", "dead-letter list dead-letters.derivation.people-counts",
		"queue set people-queue --topic people --dead-letter-topic other",
	} {
		wantText(t, as(ann, line).Stderr, errcode.TopicAuthorizationFailed.Info().Name)
	}

	var found api.FieldCopies
	must(0, json.Unmarshal([]byte(run("topic copies people --field mail --json")), &found))(t)
	wantCopies(t, &found, map[string]string{
		"topic people":                                "yes",
		"topic dead-letters.pipeline.people":          "possibly dead_letter not_compacted upstream",
		"topic dead-letters.derivation.people-counts": "possibly dead_letter not_compacted",
	})
}

func TestNoReplayRepeatsTheJobsOfAQueue(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	topic(t, c, "orders", 1)
	topic(t, c, "jobs", 1)
	produce(t, c, "orders", 0, "job")
	run("derive create jobs --topic orders --output jobs --stage pass")
	run("queue set mailer --topic jobs --dead-letter-topic failed")
	run("queue set biller --topic jobs")
	run("queue set alarm --topic failed")
	awaitOutput(t, b, "consume jobs", "job")
	var got struct{ Records []struct{ Receipt string } }
	must(0, json.Unmarshal(call(t, b, http.MethodPost, "/v1/queues/mailer/receive", []byte(`{"wait_ms":20000}`), "Content-Type", typeJSON).Body, &got))(t)
	run("queue reject mailer " + got.Records[0].Receipt)
	awaitOutput(t, b, "consume failed", "job")

	refusal := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, "dead-letter", "replay", "failed", "--to", "jobs")
	wantText(t, refusal.Stdout+refusal.Stderr, "another sink or queue")
	run("queue delete biller")
	wantText(t, run("dead-letter replay failed --to jobs"), "1 stored")

	awaitOutput(t, b, "derive get jobs --json", `"records": 1`)
	wantText(t, cliFailure(t, b, "derive", "replay", "jobs", "--from", "earliest"), "queue mailer would process it a second time")
}

// A late record cannot enter a closed window. The refusal names the command that counts it, once.
func TestTheRefusalOfALateRecordGivesTheSafeWay(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	run("topic create visits --config retention.ms=-1")
	run("topic create counts --config retention.ms=-1")
	const create = "derive create counts --topic visits --output counts --stage aggregate,config="
	run(create + `{"size":"1m"}`)
	for _, second := range []int64{1, 90, 2, 1000} {
		r := record.Record{Timestamp: second * 1000, Key: []byte("ann"), Value: []byte("{}")}
		produceBatch(t, c, "visits", 0, recordtest.Build(t, record.BuilderOptions{}, r))
	}
	const letters = "dead-letters.derivation.counts"
	awaitOutput(t, b, "dead-letter list "+letters, "counts")
	refusal := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, "dead-letter", "replay", letters, "--to", "visits")
	wantText(t, refusal.Stdout+refusal.Stderr, "raise its grace, then run 'wasmill derive replay counts --from earliest'")

	run(create + `{"size":"1m","grace":"5m"}`)
	run("derive replay counts --from earliest")
	awaitOutput(t, b, "consume counts", `"count":2`)
	if got := len(rows(t, c, "visits", 0)); got != 4 {
		t.Errorf("the source has %d records, want 4", got)
	}
}
