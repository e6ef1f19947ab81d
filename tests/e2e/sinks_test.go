package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

var allowLoopback = []string{"--allow-outbound", "127.0.0.1"}

func sinksOf(c *client.Client) client.Connectors[api.SinkSpec, api.SinkStatus] {
	return c.Sinks()
}

// awaitSink waits until a sink's description meets a condition.
func awaitSink(t *testing.T, c *client.Client, name string, done func(*api.Sink) bool) *api.Sink {
	t.Helper()
	for ctx := deadline(t); ; <-time.After(20 * time.Millisecond) {
		s := must(sinksOf(c).Describe(ctx, name))(t)
		if done(s) {
			return s
		}
	}
}

// gatedEndpoint accepts a number of requests, and fails the others after it has read them.
type gatedEndpoint struct {
	mu       sync.Mutex
	allowed  int
	ids      map[string]string // by body
	accepted []string          // first deliveries
}

func (e *gatedEndpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	e.mu.Lock()
	defer e.mu.Unlock()
	value, id := string(body), r.Header.Get("Webhook-Id")
	if err != nil || len(e.accepted) >= e.allowed && !slices.Contains(e.accepted, value) {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else if !slices.Contains(e.accepted, value) {
		e.accepted = append(e.accepted, value)
	}
	if err == nil && !strings.Contains(e.ids[value], id+" ") {
		e.ids[value] += id + " "
	}
}

func (e *gatedEndpoint) allow(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.allowed = n
}

// deliverAcrossKills kills a broker twice while requests are failing, and returns the records that never arrived.
func deliverAcrossKills(t *testing.T, binary string) (missing int) {
	const records = 300
	e := &gatedEndpoint{ids: map[string]string{}}
	server := httptest.NewServer(e)
	t.Cleanup(server.Close)
	b := harness.Start(t, harness.Options{Binary: binary, Args: allowLoopback})
	c := b.Client(t)
	topic(t, c, "orders", 1)
	var all []string
	for i := range records {
		all = append(all, fmt.Sprintf("%04d", i))
	}
	produce(t, c, "orders", 0, all...)
	spec := api.SinkSpec{Topic: "orders", Order: api.SinkOrderPartition, HTTP: &api.HTTPDestination{URL: server.URL}}
	must(sinksOf(c).Put(deadline(t), "s", spec))(t)
	for _, allowed := range []int{100, 200} {
		e.allow(allowed)
		awaitSink(t, c, "s", func(s *api.Sink) bool {
			return s.Status.Delivered >= int64(allowed) && s.State == api.ConnectorFailing || s.Status.Lag == 0
		})
		if allowed == 100 { // a pause saves the position, so that the kill finds one
			must(sinksOf(c).Pause(deadline(t), "s"))(t)
			awaitSink(t, c, "s", func(s *api.Sink) bool { return s.Status.Partitions[0].Error == "" })
			must(sinksOf(c).Resume(deadline(t), "s"))(t)
		}
		b.Kill(t)
		b = b.Restart(t)
		c = b.Client(t)
	}
	e.allow(records)
	s := awaitSink(t, c, "s", func(s *api.Sink) bool { return s.Status.Partitions[0].NextOffset == records })
	e.mu.Lock()
	defer e.mu.Unlock()
	if !slices.IsSorted(e.accepted) || int(s.Status.Delivered) != len(e.accepted) && binary == "" {
		t.Errorf("the sink counts %d records, and these arrived: %v", s.Status.Delivered, e.accepted)
	}
	for value, ids := range e.ids {
		if len(strings.Fields(ids)) != 1 {
			t.Errorf("record %s had the ids %s", value, ids)
		}
	}
	return records - len(e.accepted)
}

func TestSinkSurvivesKills(t *testing.T) {
	t.Parallel()
	if missing := deliverAcrossKills(t, ""); missing != 0 {
		t.Errorf("%d records never arrived", missing)
	}
}

// The variant saves the position behind the records that it has read, whether or not they were delivered.
func TestEarlySinkPositionIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("builds another broker")
	}
	t.Parallel()
	broken := harness.Variant(t, harness.Change{
		File: "core/connect/sink/task.go", Old: "l := s.window.snapshot(0)", New: "l := s.window.snapshot(0)\n\tl.open = s.window.unread()",
	})
	if deliverAcrossKills(t, broken) == 0 {
		t.Error("the test misses a position that advances before the delivery")
	}
}

func TestKafkaSinkSurvivesKillsOnBothSides(t *testing.T) {
	t.Parallel()
	address := peertest.FreeAddress(t)
	remote := harness.Start(t, harness.Options{Args: []string{"--kafka", address}})
	local := harness.Start(t, harness.Options{Args: append([]string{"--kafka", "127.0.0.1:0"}, allowLoopback...)})
	c := local.Client(t)
	topic(t, c, "orders", 1)
	topic(t, remote.Client(t), "copy", 1)

	own := &api.KafkaDestination{Topic: "orders", Connection: api.KafkaConnection{Brokers: []string{local.Kafka}}}
	if _, err := sinksOf(c).Put(deadline(t), "s", api.SinkSpec{Topic: "orders", Kafka: own}); err == nil || !strings.Contains(err.Error(), "circle") {
		t.Fatalf("a sink that writes to its own source: %v", err)
	}
	created := harness.Run(t, nil, "sink", "create", "s", "--server", local.URL, "--topic", "orders", "--kafka", address,
		"--remote-topic", "copy", "--order", "partition", "--request-timeout", "2s")
	if !strings.Contains(created.Stdout, "topic copy at "+address) {
		t.Fatalf("%+v", created)
	}
	delivered := func(n int64) { awaitSink(t, c, "s", func(s *api.Sink) bool { return s.Status.Delivered == n }) }
	produce(t, c, "orders", 0, "1", "2")
	delivered(2)
	remote.Kill(t)
	produce(t, c, "orders", 0, "3")
	awaitSink(t, c, "s", func(s *api.Sink) bool { return s.State == api.ConnectorFailing })
	remote = remote.Restart(t)
	delivered(3)
	if got := values(rows(t, remote.Client(t), "copy", 0)); !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("after an outage, the copy is %q", got)
	}

	produce(t, c, "orders", 0, "4")
	local.Kill(t)
	c = local.Restart(t).Client(t)
	produce(t, c, "orders", 0, "5")
	delivered(5)
	got := values(rows(t, remote.Client(t), "copy", 0))
	if !slices.Equal(slices.Compact(slices.Sorted(slices.Values(got))), []string{"1", "2", "3", "4", "5"}) || got[len(got)-1] != "5" {
		t.Errorf("after a kill, the copy is %q", got)
	}
}

// A restored cluster gives used offsets to other records, which a receiver must not take for repetitions.
func TestRestoredSinkIsHaltedAtItsPosition(t *testing.T) {
	t.Parallel()
	e := &gatedEndpoint{ids: map[string]string{}, allowed: 10}
	server := httptest.NewServer(e)
	t.Cleanup(server.Close)
	b := harness.Start(t, harness.Options{Args: allowLoopback})
	c := b.Client(t)
	delivered := func(n int64) { awaitSink(t, c, "s", func(s *api.Sink) bool { return s.Status.Delivered == n }) }
	topic(t, c, "orders", 1)
	must(sinksOf(c).Put(deadline(t), "s", api.SinkSpec{Topic: "orders", HTTP: &api.HTTPDestination{URL: server.URL}}))(t)
	produce(t, c, "orders", 0, "before")
	delivered(1)
	b.Stop(t) // saves the position
	b = b.Restart(t)
	c = b.Client(t)
	backup := t.TempDir()
	b = obey(t, b, []string{"wasmill backup create /backup --server " + b.URL}, backup)
	produce(t, c, "orders", 0, "lost")
	delivered(2)

	b = obey(t, b, []string{
		"systemctl stop wasmill", "rm -r /var/lib/wasmill", "wasmill restore /backup --data /var/lib/wasmill", "systemctl start wasmill",
	}, backup)
	c = b.Client(t)
	produce(t, c, "orders", 0, "new")
	awaitSink(t, c, "s", func(s *api.Sink) bool {
		return s.State == api.ConnectorHalted && s.Status.SinkCounts == api.SinkCounts{Delivered: 1, Lag: 1}
	})
	must(sinksOf(c).Resume(deadline(t), "s"))(t)
	delivered(2)
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(strings.Fields(e.ids["before"])) != 1 || e.ids["new"] == e.ids["lost"] {
		t.Errorf("the ids are %v", e.ids)
	}
}

func TestAllowListIsReloaded(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(&gatedEndpoint{ids: map[string]string{}, allowed: 10})
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "wasmill.yaml")
	allow := func(list string) {
		must(0, os.WriteFile(file, fmt.Appendf(nil, "allow-outbound: [127.0.0.2, %q]\n", list), 0o600))(t)
	}
	allow("127.0.0.1")
	b := harness.Start(t, harness.Options{Args: []string{"--config", file}})
	c := b.Client(t)
	topic(t, c, "orders", 1)
	allow("http://invalid")
	b.Signal(t, syscall.SIGHUP)
	b.WaitLog(t, "keeping the previous outbound settings")
	must(sinksOf(c).Put(deadline(t), "s", api.SinkSpec{Topic: "orders", HTTP: &api.HTTPDestination{URL: server.URL}}))(t)
	produce(t, c, "orders", 0, "leaves an idle connection")
	awaitSink(t, c, "s", func(s *api.Sink) bool { return s.Status.Delivered == 1 })

	allow("")
	b.WaitLog(t, "reloaded the outbound settings")
	produce(t, c, "orders", 0, "waits")
	awaitSink(t, c, "s", func(s *api.Sink) bool { return strings.Contains(s.LastError, "--allow-outbound") && s.Status.Lag == 1 })
	allow(server.Listener.Addr().String())
	b.Signal(t, syscall.SIGHUP)
	awaitSink(t, c, "s", func(s *api.Sink) bool { return s.Status.Delivered == 2 })
}
