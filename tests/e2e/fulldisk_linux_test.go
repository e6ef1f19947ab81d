package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// fullBroker is a broker that has filled its disk of 64 MiB to the last block.
type fullBroker struct {
	*harness.Broker
	disk    string
	witness *witness
	acked   map[string]int // records by topic
	other   string         // a file that is not the broker's, of 4 MiB
}

// fillWithRecords starts a broker on a disk of its own and writes to three topics until each is refused; then it takes
// what blocks are left. false: there is no right to make such a disk.
func fillWithRecords(t *testing.T) (*fullBroker, bool) {
	t.Helper()
	disk, ok := smallDisk(t, "size=64m")
	if !ok {
		return nil, false
	}
	b := &fullBroker{disk: disk, acked: map[string]int{}, other: filepath.Join(disk, "other")}
	if err := os.WriteFile(b.other, make([]byte, 4<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Broker = harness.Start(t, harness.Options{Data: filepath.Join(disk, "data"), Args: []string{"--maintain-every", "200ms"}})
	b.witness = newWitness(t, b.Broker)
	for _, name := range []string{"orders", "bulk", "unwanted", "loaded"} {
		config := map[string]string{"segment.bytes": "1048576", "retention.ms": "-1"}
		must(b.Client(t).CreateTopic(deadline(t), client.TopicSpec{Name: name, Config: config}))(t)
	}
	for _, name := range []string{"unwanted", "bulk", "orders"} {
		for b.acked[name] < 100 || name == "orders" {
			if a := b.write(t, name); a.Status != 200 {
				refusal{code: errcode.DiskFull, says: []string{"reads continue", "retry"}}.expect(t, a)
				break
			}
		}
	}
	if b.acked["unwanted"] == 0 || b.acked["bulk"] == 0 || b.acked["orders"] == 0 {
		t.Fatalf("acknowledged %v", b.acked)
	}
	fill(t, disk)
	return b, true
}

// write writes one record of 200 kB with its number in front.
func (b *fullBroker) write(t *testing.T, name string) answer {
	t.Helper()
	value := fmt.Sprintf("%06d", b.acked[name]) + strings.Repeat("x", 200_000)
	a := call(t, b.Broker, "POST", "/v1/topics/"+name+"/records?partition=0", batch(t, record.BuilderOptions{}, value), "Content-Type", typeBatches)
	if a.Status == 200 {
		b.acked[name]++
	}
	return a
}

// recovers checks that a topic takes records again, soon and without anybody's help, and that nothing is missing
// from its first record that is kept on.
func (b *fullBroker) recovers(t *testing.T, name string) {
	t.Helper()
	ctx := deadline(t)
	for a := b.write(t, name); a.Status != 200; a = b.write(t, name) {
		refusal{code: errcode.DiskFull}.expect(t, a)
		if ctx.Err() != nil {
			t.Fatalf("no record is taken: %s", a.Body)
		}
	}
	info := must(b.Client(t).Topic(ctx, name))(t).State[0]
	if info.HighWatermark != int64(b.acked[name]) {
		t.Errorf("%s ends at %d, %d were acknowledged", name, info.HighWatermark, b.acked[name])
	}
	for next := info.LogStartOffset; next < info.HighWatermark; {
		res := must(b.Client(t).Fetch(ctx, client.FetchRequest{
			Partitions: []client.FetchFrom{{Topic: name, Partition: 0, Offset: next, MaxBytes: 1 << 20}},
		}))(t)
		if err := res.Partitions[0].Error; err != nil {
			t.Fatalf("fetch %s from %d: %v", name, next, err)
		}
		for _, r := range decode(t, res.Partitions[0].Batches) {
			if r.Offset < next {
				continue
			}
			if r.Offset != next || !strings.HasPrefix(r.Value, fmt.Sprintf("%06d", next)) {
				t.Fatalf("%s: %.10q at offset %d, want offset %d", name, r.Value, r.Offset, next)
			}
			next++
		}
		res.Release()
	}
}

// load keeps producers writing to "loaded" who do not mind that the disk is full. stop ends them, and counts what was
// acknowledged.
func (b *fullBroker) load(t *testing.T) (stop func()) {
	t.Helper()
	ctx, c := deadline(t), b.ClientWith(t, client.Options{Retries: -1})
	var over atomic.Bool
	var refused, acked atomic.Int64
	var producers sync.WaitGroup
	var full sync.WaitGroup
	for range 4 {
		full.Add(1)
		producers.Go(func() {
			waited := sync.OnceFunc(full.Done)
			defer waited()
			for !over.Load() {
				_, err := c.ProduceValue(ctx, "loaded", client.Value{Value: []byte(strings.Repeat("y", 5000))})
				switch {
				case err == nil:
					acked.Add(1)
				case client.IsCode(err, errcode.DiskFull):
					refused.Add(1)
					waited()
				default:
					t.Error(err)
					return
				}
			}
		})
	}
	full.Wait()
	return func() {
		over.Store(true)
		producers.Wait()
		t.Logf("%d records were acknowledged, %d refused", acked.Load(), refused.Load())
		info := must(b.Client(t).Topic(deadline(t), "loaded"))(t)
		if end := info.State[0].HighWatermark; end != acked.Load() {
			t.Errorf("%d records are there, %d were acknowledged", end, acked.Load())
		}
	}
}

// remedies are what a full disk calls for, with the topic that must take records again.
var remedies = map[string]func(t *testing.T, b *fullBroker){
	"delete a topic": func(t *testing.T, b *fullBroker) {
		if err := b.Client(t).DeleteTopic(deadline(t), "unwanted"); err != nil {
			t.Fatal(err)
		}
	},
	"lower retention.bytes": func(t *testing.T, b *fullBroker) {
		limit := "2000000"
		change := client.TopicChange{Config: map[string]*string{"retention.bytes": &limit}}
		must(b.Client(t).AlterTopic(deadline(t), "bulk", change))(t)
	},
	"lower retention.ms": func(t *testing.T, b *fullBroker) {
		limit := "1000"
		change := client.TopicChange{Config: map[string]*string{"retention.ms": &limit}}
		must(b.Client(t).AlterTopic(deadline(t), "bulk", change))(t)
	},
	"remove other files": func(t *testing.T, b *fullBroker) {
		if err := os.Remove(b.other); err != nil {
			t.Fatal(err)
		}
	},
}

// TestFullDiskRemedies: a disk without a free block keeps no remedy from working, in the broker that filled it, after
// a crash and after an orderly restart, under the load of producers who retry, and records are taken again.
func TestFullDiskRemedies(t *testing.T) {
	for name, remedy := range remedies {
		for _, restart := range []string{"running", "killed", "stopped", "loaded"} {
			t.Run(name+", "+restart, func(t *testing.T) {
				t.Parallel()
				b, ok := fillWithRecords(t)
				if !ok {
					return
				}
				stop := func() {}
				switch restart {
				case "loaded":
					stop = b.load(t)
				case "killed":
					b.Kill(t)
					fill(t, b.disk)
					b.Broker = b.Restart(t)
				case "stopped":
					b.Stop(t)
					fill(t, b.disk)
					b.Broker = b.Restart(t)
				}
				remedy(t, b)
				stop()
				b.recovers(t, "orders")
				b.witness.check(t, b.Broker)
				b.witness.survive(t, b.Broker)
			})
		}
	}
}
