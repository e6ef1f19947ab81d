package e2e

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/tests/harness"
)

func TestKafkaListenerSharesCertificatesAndLogWithHTTP(t *testing.T) {
	t.Parallel()
	s := harness.NewSecurity(t)
	connect := func(b *harness.Broker, options ...kgo.Opt) *kgo.Client {
		c := must(kgo.NewClient(append(options, kgo.SeedBrokers(b.Kafka), kgo.DefaultProduceTopic("t"))...))(t)
		t.Cleanup(c.Close)
		return c
	}
	b := harness.Start(t, harness.Options{Security: s, Args: []string{"--auth=off"}})
	topic(t, b.Client(t), "t", 1)
	produce(t, b.Client(t), "t", 0, "http")
	if err := connect(b).Ping(deadline(t)); err == nil {
		t.Error("the TLS port serves plaintext")
	}
	must(connect(b, kgo.DialTLSConfig(s.TLS(t))).ProduceSync(deadline(t), kgo.StringRecord("kafka")).First())(t)
	wantRefusedStart(t, harness.Options{Args: []string{"--kafka", b.Kafka}}, "--kafka off")
	b.Kill(t)

	b = harness.Start(t, harness.Options{Data: b.Data, Security: s, Args: []string{"--auth=off", "--allow-plaintext=http"}})
	for _, options := range [][]kgo.Opt{nil, {kgo.DialTLSConfig(s.TLS(t))}} {
		c, got := connect(b, append(options, kgo.ConsumeTopics("t"))...), ""
		for got != "httpkafka" {
			fetches := c.PollFetches(deadline(t))
			if err := fetches.Err(); err != nil {
				t.Fatalf("consumed %q: %v", got, err)
			}
			fetches.EachRecord(func(r *kgo.Record) { got += string(r.Value) })
		}
	}
	b.Stop(t) // with consumers waiting
}
