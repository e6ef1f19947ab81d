package crash

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const (
	workQueue, deadLetters = "q", "dead-letters"
	queueDeliveries        = 3
	queueLeaseMS           = 1000
	queueWorkers           = 18
)

// queueHistory is what the consumers of a queue have seen.
type queueHistory struct {
	mu     sync.Mutex         // covers leases
	leases map[string][]lease // by value
}

// work receives until ctx ends. It acknowledges most records, gives some back, abandons some, and acknowledges some of those
// when others may have them.
func (h *queueHistory) work(ctx context.Context, c *client.Client, rng *rand.Rand) {
	now := func() int64 { return time.Now().UnixMilli() }
	var late sync.WaitGroup
	defer late.Wait()
	for ctx.Err() == nil {
		asked := now()
		got, _ := c.Receive(ctx, workQueue, client.ReceiveOptions{MaxRecords: 1 + rng.IntN(5), Wait: 200 * time.Millisecond})
		received := now()
		for _, d := range got {
			l := lease{count: d.Deliveries, asked: asked, received: received, until: asked + queueLeaseMS}
			ack := func() {
				if l.ackSent = true; c.Ack(ctx, workQueue, d.Receipt) == nil {
					l.acked = now()
				}
			}
			switch sent, choice := now(), rng.IntN(20); {
			case choice < 2 || strings.HasSuffix(string(d.Value), "13"):
				l.until = min(l.until, sent+200)
				_ = c.Nack(ctx, workQueue, 200*time.Millisecond, d.Receipt) // until holds either way
			case choice == 2:
				if c.Extend(ctx, workQueue, 2*d.Lease, d.Receipt) == nil {
					l.until = sent + 2*queueLeaseMS
				}
			case choice == 3:
				late.Go(func() {
					<-time.After(d.Lease)
					ack()
					h.add(d.Value, l)
				})
				continue
			default:
				ack()
			}
			h.add(d.Value, l)
		}
	}
}

func (h *queueHistory) add(value []byte, l lease) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leases[string(value)] = append(h.leases[string(value)], l)
}

func (h *queueHistory) check(t *testing.T, produced, dead map[string]int) {
	deliveries, faults := 0, 0
	for value := range produced {
		deliveries += len(h.leases[value])
		if fault := leaseFault(h.leases[value], dead[value] > 0, queueDeliveries); fault != "" && faults < 20 {
			faults++
			t.Errorf("record %s: %s: %+v", value, fault, h.leases[value])
		}
	}
	if t.Logf("%d records, %d deliveries, %d dead letters", len(produced), deliveries, len(dead)); deliveries == 0 {
		t.Error("nothing was delivered: the test tests nothing")
	}
}

// countValues reads a topic to its end.
func (f *fleet) countValues(c *client.Client, topic string) map[string]int {
	counts := map[string]int{}
	k, err := client.NewConsumer(f.deadline(), c, client.ConsumerOptions{Topic: topic, End: client.Latest})
	for err == nil {
		_, err = k.Poll(f.deadline(), func(r *client.ConsumedRecord) error {
			counts[string(r.Value)]++
			return nil
		})
	}
	if !errors.Is(err, io.EOF) {
		f.t.Fatal(err)
	}
	return counts
}

// TestQueueFaults: many more consumers than partitions work at all brokers while brokers, their network and a disk fail. No record
// is lost, none is delivered after a confirmed acknowledgement, and none has two holders at a time.
func TestQueueFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	seed := setting(t, seedVariable, rand.Uint64())
	t.Logf("seed: %s=%d", seedVariable, seed)
	f := newFleet(t, seed, 3, "")
	clients := &crew{t: t, brokers: f.urls[:3]}
	admin := clients.client(0)
	defer admin.Close()
	for _, name := range []string{worked, deadLetters} {
		harness.CreateTopic(t, f.client(), client.TopicSpec{Name: name, Partitions: 2})
	}
	f.until("the queue is made", func() bool {
		_, err := admin.PutQueue(t.Context(), workQueue, client.QueueSpec{Topic: worked, LeaseMS: queueLeaseMS, MaxDeliveries: queueDeliveries, DeadLetterTopic: deadLetters})
		return err == nil
	})
	h := &queueHistory{leases: map[string][]lease{}}
	stopProducer := inBackground(t, 1, func(ctx context.Context, _ int) { produceWorked(ctx, admin) })
	stopWorkers := inBackground(t, queueWorkers, func(ctx context.Context, i int) {
		c := clients.client(i % 3)
		defer c.Close()
		h.work(ctx, c, rand.New(rand.NewPCG(seed, uint64(i))))
	})
	for end := time.Now().Add(time.Duration(setting(t, secondsVariable, 10)) * time.Second); time.Now().Before(end); f.fail() {
		f.wait(2 * time.Second)
	}
	stopProducer()
	f.heal()
	f.rest()
	produced := f.countValues(f.client(), worked)
	f.until("the backlog is gone", func() bool {
		q, err := admin.Queue(f.deadline(), workQueue)
		return err == nil && q.Backlog.Total == 0 && q.Partitions[0].NextOffset+q.Partitions[1].NextOffset >= int64(len(produced))
	})
	stopWorkers()
	t.Log(f.done)
	h.check(t, produced, f.countValues(f.client(), deadLetters))
}

// inBackground runs n goroutines until stop is called, which waits for them.
func inBackground(t *testing.T, n int, run func(ctx context.Context, i int)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { run(ctx, i) })
	}
	stop = func() {
		cancel()
		all.Wait()
	}
	t.Cleanup(stop)
	return stop
}
