package crash

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// changes are those that one idempotent producer has made to keys of its own. Change number n of a key deletes it if n%5 is 4.
type changes struct {
	writer       int
	rng          *rand.Rand
	id           client.ProducerID
	sequence     int32
	tried        map[string]int // the newest change of each key
	acknowledged map[string]int
}

func deletes(change int) bool { return change%5 == 4 }

// run changes keys until ctx ends.
func (w *changes) run(ctx context.Context, t *testing.T, c *client.Client) {
	for ctx.Err() == nil {
		batch, keys := w.next(t)
		for {
			res, err := c.ProduceBatches(ctx, "table", 0, bytes.Clone(batch))
			if err == nil {
				err = res.Err()
			}
			if err == nil {
				break
			}
			var refusal *client.Error
			if ctx.Err() != nil {
				return
			}
			if errors.As(err, &refusal) && !refusal.Retriable {
				t.Errorf("writer %d: %v", w.writer, err)
				return
			}
			<-time.After(20 * time.Millisecond)
		}
		w.sequence += int32(len(keys))
		for _, key := range keys {
			w.acknowledged[key] = w.tried[key]
		}
	}
}

func (w *changes) next(t *testing.T) (batch record.Batch, keys []string) {
	var records []record.Record
	for i := range 5 {
		key := fmt.Sprint(w.writer, "/", 10*i+w.rng.IntN(10))
		w.tried[key]++
		r := record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key)}
		if change := w.tried[key]; !deletes(change) {
			r.Value = append([]byte(strconv.Itoa(change)+" "), bytes.Repeat([]byte{'x'}, w.rng.IntN(2000))...)
		}
		records, keys = append(records, r), append(keys, key)
	}
	o := recordtest.Sequence(w.id.ID, w.id.Epoch, w.sequence)
	o.Codec = record.Codec(w.writer % 5)
	return recordtest.Build(t, o, records...), keys
}

// fault is what is wrong with the last change of a key; 0 means that there is none.
func (w *changes) fault(key string, change int) string {
	switch tried, acknowledged := w.tried[key], w.acknowledged[key]; {
	case change > 0 && (change < acknowledged || change > tried):
		return fmt.Sprintf("%s has change %d, acknowledged was %d of %d", key, change, acknowledged, tried)
	case change == 0 && acknowledged > 0:
		for change = acknowledged; change <= tried; change++ {
			if deletes(change) {
				return ""
			}
		}
		return fmt.Sprintf("%s is gone after change %d was acknowledged", key, acknowledged)
	}
	return ""
}

// TestCompactionUnderFaults: brokers of a cluster are killed while a topic is written to and compacted. Then every replica has the
// last acknowledged change of each key, and none that was deleted comes back.
func TestCompactionUnderFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	seed := setting(t, seedVariable, rand.Uint64())
	seconds := setting(t, secondsVariable, 10)
	t.Logf("seed: %s=%d", seedVariable, seed)
	rng := rand.New(rand.NewPCG(seed, 1))
	cluster := harness.StartCluster(t, 3, harness.Options{Args: []string{"--maintain-every", "150ms"}}, harness.FixedHosts())
	brokers, urls := cluster.Brokers, cluster.URLs()
	topic := client.TopicSpec{Name: "table", Partitions: 1, Config: map[string]string{
		"cleanup.policy": "compact", "segment.bytes": "65536", "min.compaction.lag.ms": "0", "delete.retention.ms": "500",
	}}
	harness.CreateTopic(t, brokers[0].Client(t), topic)
	ctx, end := context.WithCancel(t.Context())
	defer end()
	var writers []*changes
	var group sync.WaitGroup
	for i := range 3 {
		c := brokers[0].ClientWith(t, client.Options{Retries: -1, Timeout: 5 * time.Second, Others: urls[1:]})
		id, err := brokers[0].Client(t).AllocateProducerID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		w := &changes{writer: i, rng: rand.New(rand.NewPCG(seed, uint64(i)+2)), id: id, tried: map[string]int{}, acknowledged: map[string]int{}}
		writers = append(writers, w)
		group.Go(func() { w.run(ctx, t, c) })
	}
	for until := time.Now().Add(time.Duration(seconds) * time.Second); time.Now().Before(until); {
		<-time.After(time.Duration(rng.IntN(1500)) * time.Millisecond)
		i := rng.IntN(len(brokers))
		brokers[i].Kill(t)
		<-time.After(time.Duration(rng.IntN(2500)) * time.Millisecond)
		brokers[i] = brokers[i].Restart(t)
	}
	end()
	group.Wait()
	for highWatermark(t, brokers[0]) == "" || highWatermark(t, brokers[0]) != highWatermark(t, brokers[1]) || highWatermark(t, brokers[1]) != highWatermark(t, brokers[2]) {
		<-time.After(50 * time.Millisecond)
	}
	for _, b := range brokers {
		b.Signal(t, syscall.SIGTERM)
	}
	for _, b := range brokers {
		b.Wait(t)
	}
	for i, b := range brokers {
		checkTable(t, fmt.Sprint("broker ", i+1), b, writers)
	}
}

// highWatermark is what a broker's own replica has, as its metrics say.
func highWatermark(t *testing.T, b *harness.Broker) string {
	t.Helper()
	res, err := http.Get(b.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(?m)^wasmill_partition_high_watermark\{.*topic="table".*$`).FindString(string(text))
}

// checkTable compares what a consumer of one replica would know with what was written.
func checkTable(t *testing.T, name string, b *harness.Broker, writers []*changes) {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(b.Data, "partitions", "*", "0"))
	if err != nil || len(dirs) != 1 {
		t.Fatal(dirs, err)
	}
	last, left, end := map[string]int{}, 0, int64(0)
	err = log.Dump(vfs.OS(), dirs[0], func(f log.Frame) error {
		end = f.NextOffset
		for _, r := range recordtest.Read(t, f.Data) {
			left++
			change, _, _ := strings.Cut(string(r.Value), " ")
			last[string(r.Key)], _ = strconv.Atoi(change) // 0 for a tombstone
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s has %d of %d records", name, left, end)
	if left == int(end) {
		t.Errorf("%s has compacted nothing", name)
	}
	for _, w := range writers {
		for key := range w.tried {
			if fault := w.fault(key, last[key]); fault != "" {
				t.Errorf("%s: %s", name, fault)
			}
		}
	}
}
