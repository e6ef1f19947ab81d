package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/wasmill/wasmill/benchmarks/load"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// benchBroker is a broker with a relaxed topic "load", which User:app may use among 10,000 other ACLs.
type benchBroker struct {
	*harness.Broker
	b        *testing.B
	admin    *client.Client
	security *client.Security
	app      client.Options
}

func sure[T any](v T, err error) func(testing.TB) T {
	return func(tb testing.TB) T {
		tb.Helper()
		if err != nil {
			tb.Fatal(err)
		}
		return v
	}
}

func startBenchBroker(b *testing.B, auth, tls bool) *benchBroker {
	s, o, x := harness.NewSecurity(b), harness.Options{}, &benchBroker{b: b}
	if tls {
		o.Security, x.app.TLS = s, s.TLS(b)
	} else if auth {
		o.Args, o.Env = []string{"--auth"}, []string{"WASMILL_ADMIN_TOKEN=" + s.AdminToken}
	}
	x.Broker = harness.Start(b, o)
	x.admin = x.ClientWith(b, client.Options{Token: s.AdminToken})
	x.security = client.NewSecurity(x.admin)
	x.createTopic("load")
	if !auth {
		return x
	}
	for part := range 10 {
		var acls []client.ACL
		for n := range 1000 { // half of them are the measured principal's, with prefixes of many lengths
			acls = append(acls, client.ACL{
				Principal: []string{"User:app", fmt.Sprint("User:u", n)}[n%2], Role: "producer", ResourceType: "topic",
				Name: fmt.Sprintf("%0*d", 1+n%20, part*1000+n), Pattern: []string{"literal", "prefixed"}[n/2%2],
			})
		}
		sure(x.security.CreateACLs(b.Context(), acls...))(b)
	}
	x.app.Token = x.token("User:app", "load")
	return x
}

func (x *benchBroker) createTopic(name string) {
	config := map[string]string{"flush": "relaxed", "retention.bytes": "268435456"}
	sure(x.admin.CreateTopic(x.b.Context(), client.TopicSpec{Name: name, Config: config}))(x.b)
}

func (x *benchBroker) token(principal, name string) string {
	sure(x.security.CreateACLs(x.b.Context(), client.ACL{Principal: principal, Role: "developer", Name: name}))(x.b)
	return sure(x.security.CreateToken(x.b.Context(), client.TokenSpec{Principal: principal}))(x.b).Token
}

func (x *benchBroker) workload(batchBytes, connections int, d time.Duration) load.Options {
	return load.Options{
		Server: x.URL, Client: x.app, Topic: "load", Partitions: 1, RecordBytes: 100, BatchBytes: batchBytes,
		Connections: connections, Duration: d,
	}
}

func reportRatios(b *testing.B, unit string, ratios []float64) {
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], unit)
	b.Logf("%s: %.2f", unit, ratios)
}

// BenchmarkAuthentication compares throughput with tokens, and with tokens and TLS, to an open broker. One iteration is
// one alternating round.
func BenchmarkAuthentication(b *testing.B) {
	brokers := []*benchBroker{startBenchBroker(b, false, false), startBenchBroker(b, true, false), startBenchBroker(b, true, true)}
	for _, w := range []struct {
		name  string
		bytes int
	}{{"produce-single", 0}, {"produce-16KiB", 16 << 10}, {"fetch-64KiB", 64 << 10}} {
		b.Run(w.name, func(b *testing.B) {
			measure := func(x *benchBroker) float64 {
				o := x.workload(w.bytes, 8, 300*time.Millisecond)
				if w.name[0] == 'f' {
					return sure(load.Fetch(b.Context(), o, w.bytes))(b).BytesPerSecond()
				}
				return sure(load.Produce(b.Context(), o))(b).BytesPerSecond()
			}
			var tokens, tls []float64
			for b.Loop() {
				var rates [3]float64
				for _, n := range rand.Perm(len(brokers)) {
					rates[n] = measure(brokers[n])
				}
				tokens, tls = append(tokens, rates[1]/rates[0]), append(tls, rates[2]/rates[0])
			}
			reportRatios(b, "tokens/open", tokens)
			reportRatios(b, "tls/open", tls)
		})
	}
}

// flood sends requests on 16 connections until ctx ends, and ignores Retry-After.
func (x *benchBroker) flood(ctx context.Context, token string, body []byte) {
	transport := &http.Transport{MaxIdleConnsPerHost: 16}
	defer transport.CloseIdleConnections()
	var senders sync.WaitGroup
	for range 16 {
		senders.Go(func() {
			for ctx.Err() == nil {
				req, _ := http.NewRequestWithContext(ctx, http.MethodPost, x.URL+"/v1/topics/flood/records", bytes.NewReader(body))
				req.Header.Set("Authorization", "Bearer "+token)
				req.Header.Set("Content-Type", "application/x-ndjson")
				if resp, err := transport.RoundTrip(req); err == nil {
					_ = resp.Write(new(bytes.Buffer))
				}
			}
		})
	}
	senders.Wait()
}

// BenchmarkFlood compares the p99 latency of 1,000 writes per second during another principal's flood to that without.
func BenchmarkFlood(b *testing.B) {
	x := startBenchBroker(b, true, false)
	x.createTopic("flood")
	sure(x.admin.PutModule(b.Context(), "commands", wasmtest.Commands(0)))(b)
	sure(x.admin.SetPipeline(b.Context(), "flood", []client.Stage{{Module: "commands"}}))(b)
	limits := client.QuotaLimits{RequestsPerSecond: 200, ProduceBytesPerSecond: 1 << 20, FuelPerSecond: 50_000_000}
	p99 := func() float64 {
		o := x.workload(0, 1, 2*time.Second)
		o.Pace = rate.NewLimiter(1000, 1).Wait
		return sure(load.Produce(b.Context(), o))(b).Percentile(0.99).Seconds()
	}
	for _, f := range []struct {
		name, value string
		records     int
	}{{"small", "k", 1}, {"large", "k" + string(bytes.Repeat([]byte{'x'}, 1000)), 100}, {"traps", "t", 10}, {"work", "w", 1}} {
		body := bytes.Repeat(fmt.Appendf(nil, "{\"value\":%q}\n", f.value), f.records)
		for _, principal := range []string{"User:unlimited", "User:limited"} {
			token := x.token(principal, "flood")
			if principal == "User:limited" {
				sure(x.security.PutQuota(b.Context(), principal, limits))(b)
			}
			b.Run(f.name+"/"+principal, func(b *testing.B) {
				var ratios []float64
				for b.Loop() {
					quiet := p99()
					ctx, stop := context.WithCancel(b.Context())
					var flooding sync.WaitGroup
					flooding.Go(func() { x.flood(ctx, token, body) })
					p99() // the flood uses up its burst
					ratios = append(ratios, p99()/quiet)
					stop()
					flooding.Wait()
				}
				reportRatios(b, "p99/quiet", ratios)
			})
		}
	}
}
