package crash

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/plugins"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// inboundFlow sends each record of "inbox" to "guarded" twice: the pipeline of "inbox" routes a copy, and a derivation
// writes another. The pipeline of "guarded" follows the second byte: e removes the final dot, r dead-letters.
type inboundFlow struct {
	t       *testing.T
	version int
}

func (f *inboundFlow) check(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *inboundFlow) create(c *client.Client) {
	ctx := f.t.Context()
	route, err := plugins.Module("route")
	f.check(route, err)
	f.check(c.PutModule(ctx, "route", route))
	f.check(c.PutModule(ctx, "second", wasmtest.Commands(1)))
	f.check(c.PutModule(ctx, "none", wasmtest.Commands(100)))
	for _, name := range []string{"inbox", "guarded", "letters"} {
		harness.CreateTopic(f.t, c, client.TopicSpec{Name: name, Partitions: 3})
	}
	f.check(f.replace(c))
	f.check(c.SetPipeline(ctx, "inbox", []client.Stage{
		{Module: "route", Config: []byte(`{"routes":[{"when":"key exists","to":"guarded"}],"copy":true}`)},
	}))
	f.check(c.PutDerivation(ctx, "feed", client.DerivationSpec{
		Topic: "inbox", Output: "guarded", Stages: []client.Stage{{Module: "none"}},
	}))
}

// replace sets another version of the destination's pipeline, which has the same results.
func (f *inboundFlow) replace(c *client.Client) (*client.Pipeline, error) {
	f.version++
	return client.PutPipeline(f.t.Context(), c, "guarded", client.PipelineSpec{AllWrites: new(true), Stages: []client.Stage{
		{Module: "second", Config: fmt.Appendf(nil, `{"version":%d}`, f.version), OnError: "dead_letter", DeadLetterTopic: "letters"},
	}})
}

// send produces at least 1,000 records, and more until stop is closed.
func (f *inboundFlow) send(p *client.Producer, stop <-chan struct{}) {
	for n := 0; ; n++ {
		value := fmt.Appendf(nil, "c%c%d.", "eeeeeeeeer"[n%10], n)
		_ = p.Send(f.t.Context(), client.Record{Key: value, Value: value}, nil) // faults compares with what was stored
		if n%50 != 0 || n < 1000 {
			continue
		}
		select {
		case <-stop:
			_ = p.Close(f.t.Context())
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (f *inboundFlow) counts(c *client.Client, topic string) map[string]int {
	k, err := client.NewConsumer(f.t.Context(), c, client.ConsumerOptions{Topic: topic, End: client.Latest})
	f.check(k, err)
	counts := map[string]int{}
	for r, err := range k.Records(f.t.Context()) {
		f.check(r, err)
		counts[string(r.Value)]++
	}
	return counts
}

// faults waits for the derivation, and compares the destination with the source.
func (f *inboundFlow) faults(c *client.Client) (faults []string) {
	sent := f.counts(c, "inbox")
	for until, next := time.Now().Add(patience), int64(0); next < int64(len(sent)); <-time.After(50 * time.Millisecond) {
		d, err := c.Derivation(f.t.Context(), "feed")
		if time.Now().After(until) {
			f.t.Fatalf("the derivation does not reach %d records: %+v, %v", len(sent), d, err)
		}
		next = 0
		for i := 0; err == nil && i < len(d.Progress); i++ {
			next += d.Progress[i].NextOffset
		}
	}
	stored, dead := f.counts(c, "guarded"), f.counts(c, "letters")
	f.t.Logf("%d records, %d versions", len(sent), f.version)
	for value := range sent {
		if n := stored[strings.TrimSuffix(value, ".")]; value[1] == 'e' && n != 2 || value[1] == 'r' && dead[value] < 2 {
			faults = append(faults, fmt.Sprintf("%s was stored %d times and dead-lettered %d times", value, n, dead[value]))
		}
	}
	for value := range stored {
		if strings.HasSuffix(value, ".") {
			faults = append(faults, value+" has bypassed the pipeline")
		}
	}
	if len(sent) == 0 {
		faults = append(faults, "nothing was stored")
	}
	return faults[:min(len(faults), 10)]
}

func TestAllWritesUnderClusterFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := setting(t, seedVariable, rand.Uint64())
	for seed := first; seed < first+setting(t, clusterRoundsVariable, 1); seed++ {
		t.Run(fmt.Sprintf("%s=%d", seedVariable, seed), func(t *testing.T) {
			f, flow := newFleet(t, seed, 3, ""), &inboundFlow{t: t}
			flow.create(f.brokers[0].Client(t))
			p, stop, stopped := f.producer("inbox"), make(chan struct{}), make(chan struct{})
			go func() {
				defer close(stopped)
				flow.send(p, stop)
			}()
			f.wait(time.Second)
			flow.check(flow.replace(f.client()))
			f.kill(f.any())
			for end := time.Now().Add(time.Duration(setting(t, secondsVariable, 8)) * time.Second); time.Now().Before(end); {
				f.wait(time.Second)
				f.fail()
			}
			f.heal()
			_, _ = flow.replace(f.impatient()) // it can time out while the brokers catch up
			close(stop)
			<-stopped
			t.Log(f.done)
			for _, fault := range flow.faults(f.brokers[f.any()].Client(t)) {
				t.Error(fault)
			}
		})
	}
}

func TestBypassedPipelineIsFound(t *testing.T) {
	b, flow, stop := harness.Start(t, harness.Options{}), &inboundFlow{t: t}, make(chan struct{})
	c := b.Client(t)
	flow.create(c)
	flow.check(client.PutPipeline(t.Context(), c, "guarded", client.PipelineSpec{
		AllWrites: new(false), Stages: []client.Stage{{Module: "second"}},
	}))
	p, err := client.NewProducer(t.Context(), c, client.ProducerOptions{Topic: "inbox"})
	flow.check(p, err)
	close(stop)
	flow.send(p, stop)
	if len(flow.faults(c)) == 0 {
		t.Error("the check passes without all_writes")
	}
}
