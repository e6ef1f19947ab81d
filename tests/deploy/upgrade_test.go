//go:build unix

package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// previousRelease is the commit from which a cluster can be upgraded while it runs. It has metadata.FloorVersion.
const previousRelease = "09cd665b"

// TestRollingUpgrade follows the procedure in docs/deployment.md under load.
func TestRollingUpgrade(t *testing.T) {
	skipIfShort(t)
	old := cli{binary: harness.Release(t, previousRelease)}
	archive := filepath.Dir(must(harness.Binary())(t)) // built before the load starts
	network := launch.LoopbackNetwork()
	var addresses, kafka []string
	for i := range 3 {
		addresses = append(addresses, fmt.Sprintf("%s.%d:8640", network, i+1))
		kafka = append(kafka, fmt.Sprintf("%s.%d:9092", network, i+1))
		old.servers = append(old.servers, "http://"+addresses[i])
	}
	var hosts []*host
	for i, address := range addresses {
		args := []string{"--join", strings.Join(addresses, ","), "--kafka", kafka[i]} // the producer needs addresses that survive a restart
		hosts = append(hosts, newHost(t, old.binary, address, args))
	}
	old.awaitHealthy(t)
	w := startWorkload(t, old)
	w.produceWithKafka(kafka)
	w.awaitProgress()

	var upgraded []string
	for _, h := range hosts {
		h.upgrade(t, archive)
		w.awaitProgress()
		upgraded = append(upgraded, h.broker.Kafka)
	}
	cluster := must(hosts[2].broker.Client(t).Cluster(deadline(t)))(t) // the last broker raises the format version
	if cluster.FormatVersion != metadata.KnownVersion {
		t.Errorf("the format version is %d", cluster.FormatVersion)
	}
	for _, b := range cluster.Brokers {
		if b.Version == previousRelease {
			t.Errorf("broker %s was not upgraded", b.ID)
		}
	}

	w.finish()
	check(t, compare(consumeWithKafka(t, upgraded, "billed", len(w.written)), w.written))
}

func consumeWithKafka(t *testing.T, brokers []string, topic string, count int, options ...kgo.Opt) (values []string) {
	t.Helper()
	consumer := must(kgo.NewClient(append(options, kgo.SeedBrokers(brokers...), kgo.ConsumerGroup("kafka"), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))...))(t)
	defer consumer.Close()
	for ctx := deadline(t); len(values) < count; {
		fetches := consumer.PollFetches(ctx)
		check(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	check(t, consumer.CommitUncommittedOffsets(deadline(t)))
	return values
}

// host is a machine with an installed binary and a service that runs it.
type host struct {
	bin    string // stands for /usr/local/bin
	broker *harness.Broker
}

func newHost(t *testing.T, binary, address string, args []string) *host {
	t.Helper()
	h := &host{bin: t.TempDir()}
	installed := filepath.Join(h.bin, "wasmill")
	check(t, failure(exec.Command("install", binary, installed)))
	h.broker = harness.Start(t, harness.Options{Binary: installed, HTTP: address, Args: args})
	return h
}

// upgrade runs the documented commands in the directory of the new binary. The test takes the place of systemd.
func (h *host) upgrade(t *testing.T, archive string) {
	t.Helper()
	page := must(os.ReadFile("../../docs/deployment.md"))(t)
	block := regexp.MustCompile("(?s)<!-- upgrade -->\n```sh\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("docs/deployment.md has no upgrade procedure")
	}
	for line := range strings.Lines(string(block[1])) {
		if line == "systemctl restart wasmill\n" {
			h.broker.Stop(t)
			h.broker = h.broker.Restart(t)
			continue
		}
		cmd := exec.CommandContext(deadline(t), "sh", "-ec", strings.ReplaceAll(line, "/usr/local/bin", h.bin))
		cmd.Dir = archive
		cmd.Env = []string{"PATH=" + h.bin + ":" + os.Getenv("PATH"), "WASMILL_SERVER=" + h.broker.URL}
		check(t, failure(cmd))
	}
}
