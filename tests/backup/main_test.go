// Package backup tests wasmill backup and wasmill restore with real processes.
package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr)) //nolint:forbidigo // this is the test binary's main
}

// patience bounds what a test waits for. Only a hang should reach it.
const patience = 3 * time.Minute

func slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
}

func must[T any](v T, err error) func(testing.TB) T { return harness.Must(v, err) }

// report has the members of the JSON output of all backup commands.
type report struct {
	ID           string
	ClusterID    string `json:"cluster_id"`
	Bytes        int64
	ReadBytes    int64 `json:"read_bytes"`
	WrittenBytes int64 `json:"written_bytes"`
	Partitions   int
	Backups      []report
	Deleted      []string
}

// wasmill runs a command that must succeed.
func wasmill(t *testing.T, env []string, args ...string) (r report) {
	t.Helper()
	result := harness.Run(t, env, append(args, "--json")...)
	if result.Code != 0 || json.Unmarshal([]byte(result.Stdout), &r) != nil {
		t.Fatalf("wasmill %s: exit code %d\n%s%s", strings.Join(args, " "), result.Code, result.Stdout, result.Stderr)
	}
	return r
}

// refused runs a command that must fail with an exit code and a message.
func refused(t *testing.T, env []string, code int, says string, args ...string) {
	t.Helper()
	if r := harness.Run(t, env, args...); r.Code != code || !strings.Contains(r.Stderr, says) {
		t.Errorf("wasmill %s: exit code %d, want %d and %q:\n%s", strings.Join(args, " "), r.Code, code, says, r.Stderr)
	}
}

var frequentMaintenance = []string{"--maintain-every", "300ms"}

// restoreOne restores a backup to one broker and starts it.
func restoreOne(t *testing.T, env []string, o harness.Options, args ...string) *harness.Broker {
	t.Helper()
	o.Data = filepath.Join(t.TempDir(), "data")
	wasmill(t, env, append([]string{"restore", "--data", o.Data}, args...)...)
	return harness.Start(t, o)
}

// restoreShares restores a backup to n brokers and starts them. It also returns the partitions of each.
func restoreShares(t *testing.T, n int, args ...string) (brokers []*harness.Broker, partitions []int) {
	t.Helper()
	var peers []string
	net := launch.LoopbackNetwork()
	for id := 1; id <= n; id++ {
		peers = append(peers, fmt.Sprintf("%d=%s.%d:8641", id, net, id))
	}
	for id := 1; id <= n; id++ {
		o := harness.Options{Data: t.TempDir(), HTTP: fmt.Sprintf("%s.%d:8640", net, id), Args: frequentMaintenance}
		r := wasmill(t, nil, append([]string{
			"restore", "--data", o.Data, "--broker-id", fmt.Sprint(id), "--peers", strings.Join(peers, ","),
			"--cluster-token", "test",
		}, args...)...)
		brokers, partitions = append(brokers, harness.Launch(t, o)), append(partitions, r.Partitions)
	}
	for _, b := range brokers {
		b.WaitReady(t)
	}
	return brokers, partitions
}

// awaitReplicas waits until a cluster of n brokers has a leader and all replicas of every partition.
func awaitReplicas(t *testing.T, c *client.Client, n int) {
	t.Helper()
	harness.Eventually(t, patience, func(ctx context.Context) error {
		topics, err := c.Topics(ctx)
		if err != nil {
			return err
		}
		cluster, err := c.Cluster(ctx)
		if err != nil {
			return err
		}
		missing := 0
		for _, topic := range topics {
			missing += int(topic.Partitions) * int(topic.Replication)
		}
		for _, b := range cluster.Brokers {
			missing -= b.Partitions
		}
		if missing > 0 {
			return fmt.Errorf("%d replicas are missing: %+v", missing, cluster)
		}
		return harness.Health{Brokers: n, InSync: true, NoFailures: true, NoMoves: true}.Check(cluster)
	})
}

// partitionData is what a consumer sees of a partition.
type partitionData struct {
	start, end int64
	records    []recordtest.Stored
}

func read(ctx context.Context, t *testing.T, c *client.Client, topic string, partition int32) (d partitionData, _ error) {
	t.Helper()
	described, err := c.Topic(ctx, topic)
	if err != nil {
		return d, err
	}
	d.start = described.State[partition].LogStartOffset
	for next := d.start; ; {
		res, err := c.Fetch(ctx, client.FetchRequest{
			Partitions: []client.FetchFrom{{Topic: topic, Partition: partition, Offset: next, MaxBytes: 4 << 20}},
		})
		if err != nil {
			return d, err
		}
		p := res.Partitions[0]
		if p.Error != nil {
			return d, p.Error
		}
		for _, r := range recordtest.Read(t, slices.Clone(p.Batches)) {
			if r.Offset >= next {
				d.records = append(d.records, r)
			}
		}
		res.Release()
		if next, d.end = p.NextOffset, p.HighWatermark; next >= d.end {
			return d, nil
		}
	}
}

func mustRead(t *testing.T, c *client.Client, topic string, partition int32) (d partitionData) {
	t.Helper()
	harness.Eventually(t, patience, func(ctx context.Context) (err error) {
		d, err = read(ctx, t, c, topic, partition)
		return err
	})
	return d
}

func sameRecord(a, b recordtest.Stored) bool {
	return a.Offset == b.Offset && a.Timestamp == b.Timestamp &&
		string(a.Key) == string(b.Key) && string(a.Value) == string(b.Value)
}

// expectSame compares partition 0 of a topic in two clusters.
func expectSame(t *testing.T, original, restored *client.Client, topic string) {
	t.Helper()
	want, got := mustRead(t, original, topic, 0), mustRead(t, restored, topic, 0)
	if want.start != got.start || want.end != got.end || !slices.EqualFunc(want.records, got.records, sameRecord) {
		t.Errorf("%s has %d records from %d to %d, want %d from %d to %d",
			topic, len(got.records), got.start, got.end, len(want.records), want.start, want.end)
	}
}

// fill creates a topic if necessary, and appends megabytes to its partition 0.
func fill(t *testing.T, c *client.Client, topic string, megabytes int) {
	t.Helper()
	if _, err := c.Topic(t.Context(), topic); err != nil {
		harness.CreateTopic(t, c, client.TopicSpec{Name: topic, Partitions: 1})
	}
	for range 4 * megabytes {
		value := []byte(strings.Repeat(fmt.Sprintf("%016x", rand.Uint64()), 16<<10))
		body := recordtest.Build(t, record.BuilderOptions{}, record.Record{Value: value, Timestamp: time.Now().UnixMilli()})
		if err := must(c.ProduceBatches(t.Context(), topic, 0, body))(t).Err(); err != nil {
			t.Fatal(err)
		}
	}
}
