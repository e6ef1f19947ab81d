package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// The rows of customers reach a table copy, an answer log, a repartition topic and the state of a script. No output gets the
// field "mail".
const erasureFlow = `
topics:
  - {name: customers, partitions: 2, config: {cleanup.policy: compact, max.compaction.lag.ms: 1000, min.cleanable.dirty.ratio: 1}}
  - {name: orders}
  - {name: results}
views:
  - {name: full-orders, topic: orders, stages: [{module: lookup, config: {table: customers, key: value.customer, into: row}}]}
derivations:
  - name: cities
    topic: orders
    output: results
    stages: [{module: lookup, config: {table: customers, key: value.customer, fields: [city]}}]
  - {name: counts, topic: customers, output: results, reads: events, stages: [{module: aggregate, config: {by: value.city, fields: [age]}}]}
  - {name: last, topic: customers, output: results, stages: [{module: remember}]}
`

const rememberScript = `export function transform(record, out) {
  if (record.value === null) wasmill.state.delete(record.key);
  else wasmill.state.put(record.key, record.value);
}`

// With little memory, a few megabytes of rows reach Pebble's files.
var erasureEnv = []string{"WASMILL_MAINTAIN_EVERY=200ms", "WASMILL_STATE_MEMORY_BYTES=8MiB"}

func pushRemember(t *testing.T, b *harness.Broker) { pushScriptText(t, b, "remember", rememberScript) }

func pushScriptText(t *testing.T, b *harness.Broker, name, text string) {
	script := filepath.Join(t.TempDir(), name+".js")
	must(0, os.WriteFile(script, []byte(text), 0o600))(t)
	cliOutput(t, b, "module", "push", script)
}

func applyErasureFlow(t *testing.T, b *harness.Broker) {
	pushRemember(t, b)
	cliOutput(t, b, "apply", "-f", inputFile(t, erasureFlow))
}

func writeTombstone(t *testing.T, b *harness.Broker, topic, key string, flags ...string) {
	line := inputFile(t, fmt.Sprintf(`{"key":%q,"value":null}`, key))
	cliOutput(t, b, append([]string{"produce", topic, "--format", "ndjson", "-f", line}, flags...)...)
}

// addCustomers writes two versions of a row for each key, and orders that look it up. It returns a text in both versions. That is
// random, so that it stays a literal in a block that Snappy has compressed.
func (s *site) addCustomers(keys ...string) (secrets []string) {
	t, b := s.t, s.brokers[0]
	var lines, orders []string
	for _, key := range keys {
		secret := rand.Text()
		secrets, orders = append(secrets, secret[4:20]), append(orders, fmt.Sprintf(`{"customer":%q}`, key))
		lines = append(lines, fmt.Sprintf(`%s={"city":"Oslo","mail":%q}`, key, secret), fmt.Sprintf(`%s={"city":"Rome","mail":%q}`, key, secret))
	}
	for i := range 4000 {
		lines = append(lines, fmt.Sprintf(`c%d={"city":"Bern","note":%q}`, i, strings.Repeat("n", 3000)))
	}
	cliOutput(t, b, "produce", "customers", "--key-separator", "=", "--compression", "snappy", "-f", inputFile(t, lines...))
	cliOutput(t, b, "produce", "orders", "-f", inputFile(t, orders...))
	harness.EventuallyEvery(t, patience, 100*time.Millisecond, func(ctx context.Context) error {
		for _, store := range []string{"tables", "derivations"} {
			if !slices.ContainsFunc(s.brokers, func(b *harness.Broker) bool {
				return len(must(filepath.Glob(filepath.Join(b.Data, "state-cache", store, "*.sst")))(t)) > 0
			}) {
				return fmt.Errorf("control: no broker has flushed its %s", store)
			}
		}
		all, err := s.client(0).Derivations(ctx)
		for _, d := range all {
			if slices.ContainsFunc(d.Progress, func(p api.DerivationProgress) bool { return p.Lag > 0 || p.Error != "" }) {
				return fmt.Errorf("derivation %s is behind: %+v", d.Name, d.Progress)
			}
		}
		return err
	})
	for _, secret := range secrets {
		files := strings.Join(s.filesWith(secret), " ")
		if !strings.Contains(files, "partitions/customers") || !strings.Contains(files, "partitions/__derivation_state_") {
			t.Fatalf("control: a row is only in %s", files)
		}
	}
	return secrets
}

func TestTombstoneErasesARowFromEveryFile(t *testing.T) {
	skipSlowRecovery(t)
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			s := newSite(t, "", nil)
			restart := func() { s.start(2) }
			if s.env = erasureEnv; size == 1 {
				s.brokers = []*harness.Broker{harness.Start(t, harness.Options{Env: erasureEnv})}
				restart = func() { s.brokers[0] = s.brokers[0].Restart(t) }
			} else {
				s.start(0, 1, 2)
				s.settle()
			}
			applyErasureFlow(t, s.brokers[0])
			secrets := s.addCustomers("ann", "bob", "eve")

			writeTombstone(t, s.brokers[0], "customers", "ann")
			s.awaitErased(secrets[0])

			writeTombstone(t, s.brokers[0], "customers", "bob")
			s.brokers[size-1].Kill(t)
			running := *s
			running.brokers = s.brokers[:size-1]
			running.awaitErased(secrets[1])
			restart()
			s.awaitErased(secrets[1])

			harness.Eventually(t, patience, func(context.Context) error { // the table loads
				out := harness.Run(t, []string{"WASMILL_SERVER=" + s.brokers[size-1].URL}, "consume", "full-orders")
				if strings.Count(out.Stdout, `"mail"`) != 1 || !strings.Contains(out.Stdout, secrets[2]) {
					return fmt.Errorf("the view has %+v", out)
				}
				return nil
			})
			awaitOverdue(t, s.brokers[0])
		})
	}
}

// awaitOverdue waits until the overdue erasures in wasmill status are those with some prefixes.
func awaitOverdue(t *testing.T, b *harness.Broker, want ...string) {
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
			if _, where, overdue := strings.Cut(p.Error, "erasure is overdue on broker "); overdue {
				_, cause, _ := strings.Cut(where, ": ")
				got = append(got, p.What+" "+p.Name+": "+cause)
			}
		}
		if !slices.EqualFunc(got, want, strings.HasPrefix) {
			return fmt.Errorf("overdue are %q, want %q", got, want)
		}
		return nil
	})
}

// whileTransactionIsOpen runs a function while partition 0 of a topic has an open transaction, and aborts that.
func whileTransactionIsOpen(t *testing.T, b *harness.Broker, topic string, run func()) {
	p := must(client.NewTransactionalProducer(t.Context(), b.Client(t), client.TransactionOptions{ID: "open", Timeout: 10 * time.Minute}))(t)
	err := p.Transact(t.Context(), func(tx *client.Transaction) error {
		must(0, tx.SendTo(t.Context(), topic, 0, client.Record{Key: []byte("open"), Value: []byte("{}")}))(t)
		must(0, tx.Flush(t.Context()))(t)
		run()
		return errors.ErrUnsupported
	})
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Fatal(err)
	}
}

func TestStatusReportsAMissedDeadline(t *testing.T) {
	skipSlowRecovery(t)
	b := harness.Start(t, harness.Options{Env: erasureEnv})
	applyErasureFlow(t, b)
	row := func(partition, line string) {
		cliOutput(t, b, "produce", "customers", "--key-separator", "=", "--partition", partition, "-f", inputFile(t, line))
	}
	whileTransactionIsOpen(t, b, "customers", func() { awaitOverdue(t, b, "topic customers: a transaction is open") })
	awaitOverdue(t, b)

	row("0", `ann={"city":"Oslo"}`)
	writeTombstone(t, b, "customers", "ann", "--partition", "1")
	awaitOverdue(t, b, "topic customers: a deleted row is in another partition")
	writeTombstone(t, b, "customers", "ann", "--partition", "0")
	awaitOverdue(t, b)

	row("0", `bob={"city":"Oslo","age":"unknown"}`) // counts pauses behind its repartition topic
	awaitOverdue(t, b, "derivation counts: a derivation has not processed the records")
	cliOutput(t, b, "derive", "delete", "counts")
	awaitOverdue(t, b)

	cliOutput(t, b, "topic", "create", "blocked", "--cleanup", "compact")
	cliOutput(t, b, "derive", "create", "waits", "--topic", "customers", "--output", "results",
		"--stage", `lookup,config={"table":"blocked","found":"drop"}`, "--stage", "remember")
	whileTransactionIsOpen(t, b, "blocked", func() {
		row("0", `eve={"city":"Oslo"}`)
		awaitOverdue(t, b, "topic customers: a derivation has not processed the records")
	})
	awaitOverdue(t, b)

	cliOutput(t, b, "derive", "pause", "last") // compaction continues, but its state keeps the row
	writeTombstone(t, b, "customers", "eve", "--partition", "0")
	awaitOverdue(t, b, "topic customers: a derivation has not processed the records")
	cliOutput(t, b, "derive", "resume", "last")
	awaitOverdue(t, b)
}

func wantOverdueMetric(t *testing.T, b *harness.Broker, want int) {
	t.Helper()
	wantText(t, string(call(t, b, http.MethodGet, "/metrics", nil).Body), fmt.Sprintf("\nwasmill_log_overdue_erasures %d\n", want))
}

func TestStatusReportsRowsInTheTierStore(t *testing.T) {
	skipSlowRecovery(t)
	store := harness.NewDirectoryStore(t)
	b := harness.Start(t, store.Configure(harness.Options{Env: erasureEnv}))
	stored := &site{t: t, brokers: []*harness.Broker{{Data: store.Dir}}}
	cliOutput(t, b, "topic", "create", "users", "--config", "remote.storage.enable=true", "--config", "segment.ms=1000")
	produce(t, b.Client(t), "users", 0, "ann=erased-remotely")
	harness.Eventually(t, patience, func(ctx context.Context) error {
		described, err := b.Client(t).Topic(ctx, "users")
		if err == nil && described.RemoteBytes == 0 {
			return errors.New("nothing is uploaded")
		}
		return err
	})

	store.Break()
	cliOutput(t, b, "topic", "alter", "users", "--config", "remote.storage.enable=false", "--config", "remote.log.delete.on.disable=true",
		"--config", "cleanup.policy=compact", "--config", "max.compaction.lag.ms=1000")
	writeTombstone(t, b, "users", "ann")
	awaitOverdue(t, b, "topic users: the tier store may still have records")
	wantOverdueMetric(t, b, 1)
	if stored.filesWith("erased-remotely") == nil {
		t.Error("control: the store does not have the row")
	}

	store.Repair()
	stored.awaitErased("erased-remotely")
	awaitOverdue(t, b)
}

// A setting that a Kafka client or a manifest can set must not need either.
func TestTopicCommandsSetAndShowEverySetting(t *testing.T) {
	t.Parallel()
	b := harness.Start(t, harness.Options{})
	cliOutput(t, b, "topic", "create", "t", "--config", "min.insync.replicas=1")
	for _, setting := range []string{"segment.ms=60000", "flush.ms=10", "preallocate=true", "compression.type=zstd", "max.compaction.lag.ms=2000"} {
		cliOutput(t, b, "topic", "alter", "t", "--config", setting)
	}
	got := strings.Join(strings.Fields(cliOutput(t, b, "topic", "describe", "t")), " ")
	for _, want := range []string{
		"min.insync.replicas 1 set", "segment.ms 60000 set", "flush.ms 10 set", "preallocate true set", "compression.type producer set",
		"max.compaction.lag.ms 2000 set", "min.compaction.lag.ms 1000 default",
	} {
		wantText(t, got, want)
	}
	for setting, want := range map[string]string{
		"segment.ms=0": "at least 1 millisecond", "max.compaction.lag=1": "did you mean max.compaction.lag.ms?",
		"min.insync.replica=1": "did you mean min.insync.replicas?", "min.insync.replicas=2": "acknowledged by 1 of 1",
		"min.compaction.lag.ms=2001": "must be at least min.compaction.lag.ms", "retention.ms=0": "-1 (no limit)",
	} {
		wantText(t, cliFailure(t, b, "topic", "alter", "t", "--config", setting), want)
	}
}
