package crash

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// TestRepartitioningUnderClusterFaults counts the values of commands, which are spread over all partitions. The counts of
// each value must rise by one, up to the number of its records.
func TestRepartitioningUnderClusterFaults(t *testing.T) {
	countUnderFaults(t, "value", func(r client.Record) []byte { return r.Value })
}

// TestHandoverUnderClusterFaults counts by key. Records without a key then make the running derivation repartition itself.
func TestHandoverUnderClusterFaults(t *testing.T) {
	countUnderFaults(t, "key", func(r client.Record) []byte { return r.Key })
}

func countUnderFaults(t *testing.T, by string, group func(client.Record) []byte) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	const partitions = 3
	seed := setting(t, seedVariable, rand.Uint64())
	t.Logf("%s=%d", seedVariable, seed)
	f := newFleet(t, seed, 3, "")
	c := f.brokers[0].Client(t)
	must(c.PutModule(t.Context(), "aggregate", must(plugins.Module("aggregate"))(t)))(t)
	for _, name := range []string{"commands", "counts"} {
		harness.CreateTopic(t, c, client.TopicSpec{Name: name, Partitions: partitions})
	}
	must(c.PutDerivation(t.Context(), "counts", client.DerivationSpec{
		Topic: "commands", Output: "counts", Stages: []client.Stage{{Module: "aggregate", Config: fmt.Appendf(nil, `{"by":%q}`, by)}},
	}))(t)
	p, stop, stopped := f.producer("commands"), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		sendCommands(t, p, seed, 1000, stop)
	}()
	f.kill(f.any())
	for end := time.Now().Add(time.Duration(setting(t, secondsVariable, 5)) * time.Second); time.Now().Before(end); {
		f.wait(time.Second)
		for range partitions {
			_ = p.Send(t.Context(), client.Record{Value: []byte("no key")}, nil) // the test reads what was stored
		}
		f.fail()
	}
	f.heal()
	close(stop)
	<-stopped
	t.Log(f.done)

	c = f.brokers[f.any()].Client(t)
	want, got, records := map[string]int{}, map[string]int{}, int64(0)
	for number := range int32(partitions) {
		readPartition(t, c, "commands", number, func(r client.Record) { want[string(group(r))]++; records++ })
	}
	for until := time.Now().Add(patience); ; <-time.After(50 * time.Millisecond) {
		d, err := c.Derivation(t.Context(), "counts")
		if err == nil && d.Account.Records == records &&
			!slices.ContainsFunc(d.Progress, func(p client.DerivationProgress) bool { return p.Lag > 0 || p.Error != "" }) {
			break
		}
		if time.Now().After(until) {
			t.Fatalf("the derivation does not account for %d records: %+v, %v", records, d, err)
		}
	}
	for number := range int32(partitions) {
		readPartition(t, c, "counts", number, func(r client.Record) {
			got[string(r.Key)]++
			if next := fmt.Sprintf(`{"count":%d`, got[string(r.Key)]); string(r.Value) != next+"}" {
				t.Fatalf("%q has %s where %s} belongs", r.Key, r.Value, next)
			}
		})
	}
	if !maps.Equal(got, want) {
		t.Errorf("the counts of %d values differ from the records of %d", len(got), len(want))
	}
}
