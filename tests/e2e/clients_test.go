package e2e

import (
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// TestClientTraces: every request has a span, which its header names, also those that a producer sends ahead.
func TestClientTraces(t *testing.T) {
	t.Parallel()
	broker := must(url.Parse(harness.Start(t, harness.Options{}).URL))(t)
	var sent sync.Map
	proxy := httptest.NewServer(&httputil.ReverseProxy{Transport: &http.Transport{DisableKeepAlives: true}, Rewrite: func(r *httputil.ProxyRequest) {
		sent.Store(r.In.Header.Get("traceparent"), true)
		r.SetURL(broker)
	}})
	defer proxy.Close()
	spans := tracetest.NewSpanRecorder()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))
	c := must(client.New(client.Options{Server: proxy.URL, TracerProvider: provider}))(t)
	defer c.Close()
	ctx, parent := provider.Tracer("test").Start(deadline(t), "parent")
	must(c.CreateTopic(ctx, client.TopicSpec{Name: "orders"}))(t)
	p := must(client.NewProducer(ctx, c, client.ProducerOptions{Topic: "orders"}))(t)
	for range 3 {
		must(p.SendSync(ctx, client.Record{}))(t)
	}
	if err := p.Close(ctx); err != nil {
		t.Fatal(err)
	}
	produced := 0
	for _, s := range spans.Ended() {
		if strings.HasPrefix(s.Name(), "produce to") {
			produced++
		}
		if _, ok := sent.Load(fmt.Sprintf("00-%s-%s-01", s.SpanContext().TraceID(), s.SpanContext().SpanID())); !ok {
			t.Errorf("no request names the span %q", s.Name())
		}
	}
	if first := spans.Ended()[0]; produced < 3 || !first.Parent().Equal(parent.SpanContext()) {
		t.Errorf("%d spans of batches; the parent of the first span is %v", produced, first.Parent())
	}
}

// TestLoopThatIsLeft: the record at which a loop is left comes again, to the same consumer or to the next member.
func TestLoopThatIsLeft(t *testing.T) {
	t.Parallel()
	c, ctx := harness.Start(t, harness.Options{}).Client(t), deadline(t)
	topic(t, c, "orders", 1)
	produce(t, c, "orders", 0, "a", "b", "c")
	k := must(client.NewConsumer(ctx, c, client.ConsumerOptions{Topic: "orders"}))(t)
	var got [2]string
	for _, last := range []string{"b", "c"} {
		g := must(client.JoinGroup(ctx, c, client.GroupOptions{Group: "g", Topics: []string{"orders"}}))(t)
		for i, records := range []iter.Seq2[*client.ConsumedRecord, error]{k.Records(ctx), g.Records(ctx)} {
			for r, err := range records {
				if got[i] += string(must(r, err)(t).Value); string(r.Value) == last {
					break
				}
			}
		}
		if err := g.Close(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if got != [2]string{"abbc", "abbc"} {
		t.Errorf("read %q", got)
	}
}
