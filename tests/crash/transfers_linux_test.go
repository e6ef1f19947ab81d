package crash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const (
	booked, copied = "booked", "copied" // topics
	copiers        = "copiers"          // the group that copies one into the other
	legs           = 3                  // records of a transfer: one in each partition
)

var errCalledOff = errors.New("the transfer is called off")

// transfers are transactions that write their name to every partition of a topic, which a group copies in transactions of its own.
type transfers struct {
	t       *testing.T
	brokers []string // addresses
	admin   *client.Client

	mu   sync.Mutex        // covers told
	told map[string]string // by name
}

func newTransfers(t *testing.T, admin *client.Client, brokers ...string) *transfers {
	x := &transfers{t: t, brokers: brokers, admin: admin, told: map[string]string{}}
	for topic, flush := range map[string]string{booked: "fsync", copied: "relaxed"} {
		spec := client.TopicSpec{Name: topic, Partitions: legs, Config: map[string]string{"flush": flush, "segment.bytes": "65536"}}
		harness.CreateTopic(t, x.admin, spec)
	}
	return x
}

// client begins at any broker.
func (x *transfers) client() *client.Client {
	first := rand.IntN(len(x.brokers))
	c, err := client.New(client.Options{
		Server: x.brokers[first], Others: slices.Concat(x.brokers[first+1:], x.brokers[:first]), Timeout: 5 * time.Second, MaxBackoff: 200 * time.Millisecond,
	})
	if err != nil {
		x.t.Fatal(err)
	}
	x.t.Cleanup(func() { c.Close() })
	return c
}

// book makes a transfer. meanwhile is called when all legs but the last are written; its error calls the transfer off.
func (x *transfers) book(ctx context.Context, p *client.TransactionalProducer, name string, meanwhile func() error) error {
	err := p.Transact(ctx, func(tx *client.Transaction) error {
		var errs []error
		for leg := range int32(legs) {
			if leg == legs-1 {
				errs = append(errs, tx.Flush(ctx), meanwhile())
			}
			errs = append(errs, tx.SendTo(ctx, booked, leg, record.Record{Value: []byte(name)}))
		}
		return cmp.Or(errs...)
	})
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.told[name] = toldNothing; err == nil {
		x.told[name] = toldCommitted
	} else if errors.Is(err, client.ErrAborted) {
		x.told[name] = toldAborted
	}
	return err
}

// read counts the records of each transfer in a topic.
func (x *transfers) read(topic string) map[string]int {
	x.t.Helper()
	counts := map[string]int{}
	k, err := client.NewConsumer(x.t.Context(), x.admin, client.ConsumerOptions{Topic: topic, End: client.Latest})
	for err == nil {
		_, err = k.Poll(x.t.Context(), func(r *client.ConsumedRecord) error { counts[string(r.Value)]++; return nil })
	}
	if !errors.Is(err, io.EOF) {
		x.t.Fatal(err)
	}
	return counts
}

// transferFaults is what is wrong with the records of both topics, by what producers were told.
func transferFaults(told map[string]string, in, out map[string]int) (faults []string) {
	for name, outcome := range told {
		if n := in[name]; !(n == legs && outcome != toldAborted || n == 0 && outcome != toldCommitted) {
			faults = append(faults, fmt.Sprintf("%s is %s, and has %d of %d records", name, outcome, n, legs))
		}
		if in[name] != out[name] {
			faults = append(faults, fmt.Sprintf("%s has %d records, and %d copies", name, in[name], out[name]))
		}
	}
	for _, counts := range []map[string]int{in, out} {
		for name := range counts {
			if told[name] == "" {
				faults = append(faults, fmt.Sprintf("nobody wrote %q", name))
			}
		}
	}
	return faults
}

func TestTransferFaultsAreFound(t *testing.T) {
	for what, c := range map[string]struct {
		told    string
		in, out int
	}{
		"lost": {toldCommitted, 0, 0}, "a part": {toldNothing, 1, 1}, "aborted and read": {toldAborted, legs, legs}, "made up": {"", legs, legs},
		"read while open": {toldAborted, 0, 1}, "copied twice": {toldCommitted, legs, legs + 1}, "not copied": {toldCommitted, legs, 0},
	} {
		if transferFaults(map[string]string{"x": c.told}, map[string]int{"x": c.in}, map[string]int{"x": c.out}) == nil {
			t.Errorf("%s: nothing is found", what)
		}
	}
}

// forgetsMarkers has a coordinator complete a commit whose marker the first partition has not got.
var forgetsMarkers = harness.Change{
	File: "core/consume/txn/protocol.go", Old: "range s.Participants {", New: "range s.Participants[min(1, len(s.Participants)):] {",
}

// TestHalfCommitIsCaught shows that the checker finds out a broker whose commits are not atomic.
func TestHalfCommitIsCaught(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	for binary, sound := range map[string]bool{"": true, harness.Variant(t, forgetsMarkers): false} {
		b := harness.Start(t, harness.Options{Binary: binary})
		x := newTransfers(t, b.Client(t), b.URL)
		p, err := client.NewTransactionalProducer(t.Context(), x.admin, client.TransactionOptions{ID: "p"})
		if err == nil {
			err = x.book(t.Context(), p, "x", func() error { return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
		in := x.read(booked)
		if faults := transferFaults(x.told, in, in); (faults == nil) != sound {
			t.Errorf("sound: %t, faults: %q", sound, faults)
		}
	}
}
