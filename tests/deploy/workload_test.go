//go:build unix

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	partitions = 3
	secret     = "s3cret" // in every order; the write pipeline removes it
	writeEvery = 25 * time.Millisecond
)

// workload writes orders through a redacting pipeline. A group reads them, a transactional processor copies them to
// "billed" and a derivation copies them to "derived".
type workload struct {
	t      *testing.T
	cli    cli
	client *client.Client
	http   *http.Client

	writing, reading         context.Context
	stopWriting, stopReading context.CancelFunc
	writers, readers         sync.WaitGroup

	mu       sync.Mutex      // guards the fields below
	progress map[string]int  // completed operations, by worker
	written  map[string]bool // ids of the acknowledged orders
	received map[string]bool // ids of the orders that the group has handled
}

func order(id string) string { return fmt.Sprintf(`{"id":%q,"password":%q}`, id, secret) }

func orderID(value []byte) string {
	var o struct{ ID string }
	if err := json.Unmarshal(value, &o); err != nil {
		return string(value)
	}
	return o.ID
}

// startWorkload creates the topics with the given CLI, which also writes orders, and starts the workers.
func startWorkload(t *testing.T, c cli) *workload {
	t.Helper()
	w := &workload{t: t, cli: c, progress: map[string]int{}, written: map[string]bool{}, received: map[string]bool{}}
	w.client = must(client.New(client.Options{Server: c.servers[0], Others: c.servers[1:], TLS: c.tls(t), Token: c.token}))(t)
	w.http = &http.Client{Transport: &http.Transport{TLSClientConfig: c.tls(t)}}
	ctx := deadline(t)
	for _, name := range []string{"orders", "billed", "derived"} {
		must(w.client.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: partitions}))(t)
	}
	check(t, c.run(ctx, "", "module", "push", "--builtin", "redact"))
	redact := []client.Stage{{Module: "redact", Config: json.RawMessage(`{"remove":["password"]}`)}}
	must(w.client.SetPipeline(ctx, "orders", redact))(t)
	must(w.client.PutDerivation(ctx, "d", client.DerivationSpec{Topic: "orders", Output: "derived", Stages: redact}))(t)

	w.writing, w.stopWriting = context.WithCancel(t.Context())
	w.reading, w.stopReading = context.WithCancel(t.Context())
	t.Cleanup(func() { w.writers.Wait(); w.readers.Wait(); w.client.Close(); w.http.CloseIdleConnections() })
	for partition := range int32(partitions) {
		w.produce(partition)
	}
	w.write("curl", w.postWithKey)
	w.write("cli", func(ctx context.Context, id string) error {
		defer pause(ctx, 10*writeEvery) // a process per record is expensive
		return c.run(ctx, order(id)+"\n", "produce", "orders")
	})
	w.read("audit", w.audit)
	w.read("billing", w.bill)
	w.awaitProgress()
	return w
}

func (w *workload) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// write starts a worker that sends one order after another. Every error fails the test.
func (w *workload) write(name string, send func(ctx context.Context, id string) error) {
	w.update(func() { w.progress[name] = 0 })
	w.writers.Go(func() {
		for n := 0; pause(w.writing, writeEvery); n++ {
			id := fmt.Sprintf("%s/%d", name, n)
			ctx, cancel := context.WithTimeout(w.t.Context(), patience)
			err := send(ctx, id)
			cancel()
			if err != nil {
				if w.t.Context().Err() == nil {
					w.t.Errorf("write %s: %v", id, err)
				}
				return
			}
			w.update(func() { w.written[id] = true; w.progress[name]++ })
		}
	})
}

func (w *workload) produce(partition int32) {
	p := must(client.NewProducer(deadline(w.t), w.client, client.ProducerOptions{Topic: "orders", Linger: -1}))(w.t)
	w.t.Cleanup(func() { p.Close(w.t.Context()) })
	w.write(fmt.Sprint("producer-", partition), func(ctx context.Context, id string) error {
		done := make(chan error, 1)
		report := func(r client.Report) { done <- r.Err }
		if err := p.SendTo(ctx, partition, client.Record{Value: []byte(order(id))}, report); err != nil {
			return err
		}
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// produceWithKafka adds a Kafka producer. The published port of a stopping container accepts connections and closes
// them, which franz-go by default takes for a wrong TLS setting.
func (w *workload) produceWithKafka(brokers []string, options ...kgo.Opt) {
	options = append(options, kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic("orders"), kgo.AlwaysRetryEOF())
	p := must(kgo.NewClient(append(options, w.cli.kafkaOptions(w.t)...)...))(w.t)
	w.t.Cleanup(p.Close)
	w.write("kafka-"+brokers[0], func(ctx context.Context, id string) error {
		return p.ProduceSync(ctx, kgo.KeyStringRecord(id, order(id))).FirstErr()
	})
}

// postWithKey is a client without a library. It tries the next broker after a lost connection or a retriable error.
func (w *workload) postWithKey(ctx context.Context, id string) error {
	body := fmt.Sprintf(`{"records":[{"key":%q,"value":%s}]}`, id, order(id))
	for attempt := len(id); ; attempt++ {
		url := w.cli.servers[attempt%len(w.cli.servers)] + "/v1/topics/orders/records"
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
		if err != nil {
			return err
		}
		request.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {id}}
		if w.cli.token != "" {
			request.Header.Set("Authorization", "Bearer "+w.cli.token)
		}
		response, err := w.http.Do(request)
		if err == nil {
			text, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
			err = fmt.Errorf("%s: %s", response.Status, text)
			if response.StatusCode != http.StatusServiceUnavailable && response.Header.Get("Retry-After") == "" {
				return err
			}
		}
		if !pause(ctx, writeEvery) {
			return err
		}
	}
}

// read starts the only member of a group.
func (w *workload) read(group string, run func(g *client.GroupConsumer, handled func()) error) {
	w.update(func() { w.progress[group] = 0 })
	options := client.GroupOptions{Group: group, Member: "only", Topics: []string{"orders"}}
	w.readers.Go(func() {
		for w.reading.Err() == nil {
			g, err := client.JoinGroup(w.reading, w.client, options)
			if err == nil {
				err = run(g, func() { w.update(func() { w.progress[group]++ }) })
				err = errors.Join(err, g.Close(w.reading))
			}
			if w.reading.Err() == nil {
				w.t.Errorf("group %s: %v", group, err)
				return
			}
		}
	})
}

func (w *workload) audit(g *client.GroupConsumer, handled func()) error {
	return g.Run(w.reading, func(r *client.ConsumedRecord) error {
		w.update(func() { w.received[orderID(r.Value)] = true })
		handled()
		return nil
	})
}

func (w *workload) bill(g *client.GroupConsumer, handled func()) error {
	p, err := client.NewTransactionalProducer(w.reading, w.client, client.TransactionOptions{ID: "billing"})
	if err != nil {
		return err
	}
	return p.Process(w.reading, g, func(tx *client.Transaction, r *client.ConsumedRecord) error {
		handled()
		return tx.Send(w.reading, "billed", client.Record{Value: r.Value})
	})
}

// count returns the number of acknowledged orders.
func (w *workload) count() (n int) {
	w.update(func() { n = len(w.written) })
	return n
}

// awaitProgress waits until every worker has completed further operations.
func (w *workload) awaitProgress() {
	w.t.Helper()
	var before map[string]int
	w.update(func() { before = maps.Clone(w.progress) })
	await(w.t, "progress", func() (err error) {
		w.update(func() {
			for name, n := range before {
				if w.progress[name] < n+3 {
					err = errors.Join(err, fmt.Errorf("%s has stalled", name))
				}
			}
		})
		return err
	})
}

// finish stops the workers and checks that each topic has every acknowledged order once, and nothing else.
func (w *workload) finish() {
	w.t.Helper()
	w.stopWriting()
	w.writers.Wait()
	for _, group := range []string{"audit", "billing"} {
		await(w.t, "the offsets of "+group, func() error { return w.caughtUp(group) })
	}
	w.stopReading()
	w.readers.Wait()
	if !maps.Equal(w.received, w.written) {
		w.t.Errorf("the group received %d orders of %d", len(w.received), len(w.written))
	}
	w.verify()
	w.t.Logf("%d orders; operations: %v", w.count(), w.progress)
}

func (w *workload) caughtUp(group string) error {
	g, err := w.client.Group(deadline(w.t), group)
	if err == nil && g.Lag > 0 {
		err = fmt.Errorf("the lag is %d", g.Lag)
	}
	return err
}

// verify reads the topics. The writers must have stopped.
func (w *workload) verify() {
	w.t.Helper()
	for _, topic := range []string{"orders", "billed", "derived"} {
		await(w.t, "the orders in "+topic, func() error {
			ctx := deadline(w.t)
			k, err := client.NewConsumer(ctx, w.client, client.ConsumerOptions{Topic: topic, End: client.Latest})
			if err != nil {
				return err
			}
			var values []string
			for r, err := range k.Records(ctx) {
				if err != nil {
					return err
				}
				values = append(values, string(r.Value))
			}
			return compare(values, w.written)
		})
	}
}

// compare reports the first order that is unredacted, unknown, doubled or lost.
func compare(values []string, written map[string]bool) error {
	seen := map[string]bool{}
	for _, value := range values {
		id := orderID([]byte(value))
		switch {
		case strings.Contains(value, secret):
			return fmt.Errorf("%s is unredacted", id)
		case !written[id]:
			return fmt.Errorf("%s is unknown", id)
		case seen[id]:
			return fmt.Errorf("%s is doubled", id)
		}
		seen[id] = true
	}
	for id := range written {
		if !seen[id] {
			return fmt.Errorf("%s is lost", id)
		}
	}
	return nil
}

func TestCompareFindsFaults(t *testing.T) {
	const a, b = `{"id":"a"}`, `{"id":"b"}`
	for want, values := range map[string][]string{
		"<nil>": {a}, "a is lost": {}, "a is doubled": {a, a}, "b is unknown": {a, b}, "a is unredacted": {order("a")},
	} {
		if got := fmt.Sprint(compare(values, map[string]bool{"a": true})); got != want {
			t.Errorf("%q: got %s, want %s", values, got, want)
		}
	}
}
