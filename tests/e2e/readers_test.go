package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

var busyMaintenance = harness.Options{Env: []string{"WASMILL_MAINTAIN_EVERY=100ms", "WASMILL_ALLOW_OUTBOUND=127.0.0.1"}}

// commandsOn returns a function that runs a command line, which must succeed.
func commandsOn(t *testing.T, b *harness.Broker) func(line string) string {
	return func(line string) string {
		t.Helper()
		return cliOutput(t, b, strings.Fields(line)...)
	}
}

// awaitProblems waits until the sorted problems of wasmill status, as "WHAT NAME: ERROR", have some prefixes.
func awaitProblems(t *testing.T, b *harness.Broker, want ...string) {
	t.Helper()
	harness.EventuallyEvery(t, patience, 200*time.Millisecond, func(context.Context) error {
		var health struct {
			Problems []struct{ What, Name, Error string }
		}
		out := harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, "status", "--json")
		if err := json.Unmarshal([]byte(out.Stdout), &health); err != nil {
			return fmt.Errorf("%w: %+v", err, out)
		}
		var got []string
		for _, p := range health.Problems {
			got = append(got, p.What+" "+p.Name+": "+p.Error)
		}
		if slices.Sort(got); !slices.EqualFunc(got, want, strings.HasPrefix) {
			return fmt.Errorf("the problems are %q, want %q", got, want)
		}
		return nil
	})
}

// awaitPairs waits until a topic has some records, as KEY=VALUE.
func awaitPairs(t *testing.T, b *harness.Broker, topic, want string) {
	t.Helper()
	harness.EventuallyEvery(t, patience, 200*time.Millisecond, func(context.Context) error {
		if got := strings.TrimSpace(cliOutput(t, b, "consume", topic, "--format", "%k=%s ")); got != want {
			return fmt.Errorf("%s has %q, want %q", topic, got, want)
		}
		return nil
	})
}

const eagerCompaction = " --cleanup compact --config segment.ms=1000 --config min.compaction.lag.ms=0" +
	" --config min.cleanable.dirty.ratio=0 --config delete.retention.ms=0"

func TestCompactionWaitsForItsReaders(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, busyMaintenance)
	c, run := b.Client(t), commandsOn(t, b)
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer endpoint.Close()
	topics := []string{"derived", "delivered", "queued", "erased", "unread"}
	for _, name := range topics {
		run("topic create " + name + eagerCompaction)
	}
	run("topic alter erased --config max.compaction.lag.ms=1000")
	for _, source := range []string{"derived", "erased"} {
		run("topic create " + source + "-copy")
		run("derive create " + source + " --topic " + source + " --output " + source + `-copy -s filter,config={"keep":"partition>=0"}`)
		run("derive pause " + source)
	}
	run("sink create delivered --topic delivered --url " + endpoint.URL)
	run("sink pause delivered")
	run(`view create jobs --topic queued --hidden-rows omit -s filter,config={"keep":"partition>=0"}`)
	run("queue set queued --topic jobs")
	for _, name := range topics {
		produce(t, c, name, 0, "a=1", "b=1", "b=2")
		writeTombstone(t, b, name, "a")
	}

	awaitPairs(t, b, "unread", "b=2")
	const holds = ": it holds back the compaction of topic "
	awaitProblems(t, b, "derivation derived"+holds+"derived", "queue queued"+holds+"queued", "sink delivered"+holds+"delivered",
		"topic erased: erasure is overdue")
	for _, name := range topics[:3] {
		awaitPairs(t, b, name, "a=1 b=1 b=2 a=")
	}
	awaitPairs(t, b, "erased", "b=2 a=") // the deadline holds for the values

	run("derive resume derived")
	run("derive resume erased")
	run("sink resume delivered")
	run("queue work queued --count 4 true")
	awaitPairs(t, b, "derived-copy", "a=1 b=1 b=2 a=")
	awaitPairs(t, b, "erased-copy", "b=2 a=")
	for _, name := range topics {
		awaitPairs(t, b, name, "b=2")
	}
	awaitProblems(t, b)
}

func TestStatusReportsWhatRetentionTookFromReaders(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, busyMaintenance)
	c, run := b.Client(t), commandsOn(t, b)
	topic(t, c, "jobs", 2)
	topic(t, c, "copy", 2)
	run(`derive create copy --topic jobs --output copy -s filter,config={"keep":"partition>=0"}`)
	run("derive pause copy")
	run("queue set mailer --topic jobs")
	produce(t, c, "jobs", 0, "1", "2", "3")
	run("queue work mailer --count 1 true")
	produce(t, c, "jobs", 1, "4", "5")
	run("topic alter jobs --config retention.ms=1")
	const lost = "queue mailer: retention or a purge has deleted 4 unfinished jobs"
	awaitProblems(t, b, "derivation copy: it is paused, and retention or a purge has deleted 5 records", lost)

	run("topic alter jobs --reset retention.ms")
	run("queue set later --topic jobs") // it has lost nothing
	run("derive resume copy")           // which must not accept a loss that the account has yet to show
	awaitProblems(t, b, "derivation copy: ", lost)
	harness.Eventually(t, patience, func(ctx context.Context) error {
		if d, err := c.Derivation(ctx, "copy"); err != nil || d.Account == nil || d.Account.Missed.Records != 5 || d.Account.Problem == "" {
			return fmt.Errorf("the derivation is %+v, %v", d, err)
		}
		return nil
	})
	run("derive delete copy")
	run("queue set mailer --topic jobs --max-deliveries 1")
	awaitProblems(t, b)

	produce(t, c, "jobs", 0, "6")
	harness.Run(t, []string{"WASMILL_SERVER=" + b.URL}, "queue", "work", "mailer", "--count", "1", "false")
	awaitProblems(t, b, lost+", and it has discarded 1 dead job")
}

func TestCompactedTopicsKeepEachKeyInOnePartition(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	refused := func(line, want string) {
		t.Helper()
		wantText(t, cliFailure(t, b, strings.Fields(line)...), want)
	}
	run("topic create users --cleanup compact")
	run("topic alter users --partitions 2") // it is empty
	topic(t, c, "changes", 2)
	run(`derive create users --topic changes --output users -s filter,config={"keep":"partition>=0"}`)
	produce(t, c, "changes", 0, "a=1")
	awaitPairs(t, b, "users", "a=1")

	refused("topic alter users --partitions 3", "wasmill copy")
	refused("apply -f "+inputFile(t, "topics: [{name: users, partitions: 3, config: {cleanup.policy: compact}}]"), "wasmill copy")
	refused("topic alter changes --partitions 3", "derived from it")
	refused("topic alter changes --partitions 3 --config cleanup.policy=compact", "wasmill copy")
	run("derive delete users")
	run("topic alter changes --partitions 3")
	produce(t, c, "changes", 0, "a=2")
	refused("topic alter changes --config cleanup.policy=compact", "cannot compact")
	must(c.DeleteRecords(deadline(t), "changes", 0, "1"))(t)
	run("topic alter changes --config cleanup.policy=compact")
	awaitProblems(t, b)
}

func TestAViewKeepsItsTopic(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	manifest := func(source string) string {
		return inputFile(t, "topics: [{name: blue}, {name: green}]\n"+
			"views: [{name: results, topic: "+source+", stages: [{module: filter, config: {keep: partition>=0}}]}]")
	}
	cliOutput(t, b, "apply", "--no-trial", "-f", manifest("blue"))
	wantText(t, cliFailure(t, b, "apply", "--no-trial", "-f", manifest("green")), "new name")
	_, err := c.PutView(deadline(t), "results", "green", []client.Stage{{Module: "filter", Config: []byte(`{"keep":"partition>=0"}`)}})
	wantText(t, fmt.Sprint(err), "new name")
}

func TestSearchReportsAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c := b.Client(t)
	topic(t, c, "payments", 2)
	produce(t, c, "payments", 0, `{"n":1}`)
	whileTransactionIsOpen(t, b, "payments", func() {
		produce(t, c, "payments", 0, `{"n":2}`)
		wantMatches(t, b, "payments", "value.n == 2", "", "Not finished; continue with --offset 0:1,1:0")
		wantMatches(t, b, "payments", "value.n == 2", "", "an open transaction hides partition 0 from offset 1 on", "--tail", "1")
		wantMatches(t, b, "payments", "value.n == 2", "", "Reached the end", "--partition", "1")
		wantText(t, string(call(t, b, http.MethodGet, "/v1/topics/payments/records?where=value.n==2", nil).Body), `"open_transaction":true`)
	})
	harness.Eventually(t, patience, func(context.Context) error {
		if got, said := searchCLI(t, b, "payments", "value.n == 2", "--offset", "0:1,1:0"); len(got) != 1 || !strings.Contains(said, "Reached the end") {
			return fmt.Errorf("got %q and %q", got, said)
		}
		return nil
	})
}

func TestTimeRangeOfAnUnorderedTopic(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	c, run := b.Client(t), commandsOn(t, b)
	topic(t, c, "events", 1)
	for _, second := range []int64{1, 9, 4, 2, 6, 3, 8, 5} {
		r := record.Record{Timestamp: second * 1000, Value: fmt.Appendf(nil, `{"n":%d}`, second)}
		produceBatch(t, c, "events", 0, recordtest.Build(t, record.BuilderOptions{}, r))
	}
	const from, until = "1970-01-01T00:00:03Z", "1970-01-01T00:00:06Z"
	for flags, want := range map[string]string{
		"--from " + from: "6\n", "--until " + until: "5\n", "--from " + from + " --until " + until: "3\n",
	} {
		if got := run("count events " + flags); got != want {
			t.Errorf("%s counts %q, want %q", flags, got, want)
		}
	}
	wantMatches(t, b, "events", "value.n != 4", `{"n":3} {"n":5}`, "Reached the end", "--from", from, "--until", until, "--max-bytes", "1")
	page := string(call(t, b, http.MethodGet, "/v1/topics/events/partitions/0/records?where=value.n>=5&until="+until, nil).Body)
	if strings.Count(page, `{"n":`) != 1 || !strings.Contains(page, `{"n":5}`) {
		t.Errorf("the page is %s", page)
	}
}
