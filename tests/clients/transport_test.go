//go:build unix

package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestProxyFailuresAreRetried(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"502 page":          badGateway,
		"503 foreign JSON":  page(503, "application/json", `{"code":503,"message":"no healthy upstream"}`),
		"504 empty":         page(504, "text/plain", ""),
		"429 JSON string":   page(429, "application/json", `"slow down"`),
		"200 page":          page(200, "text/html", "<h1>Maintenance</h1>"),
		"200 empty":         page(200, "text/plain", ""),
		"200 foreign JSON":  page(200, "application/json", `{"status":"ok"}`),
		"lost response":     loseResponse,
		"broken connection": truncate(true),
		"truncated body":    truncate(false),
	} {
		t.Run(name, func(t *testing.T) { conform(t, func(e *env) { surviveFault(e, f) }) })
	}
}

func surviveFault(e *env, f fault) {
	e.topic("t", 1)
	e.topic("out", 1)
	e.proxy.inject(firstAttempts(f))
	res := e.ok(job{Op: "produce", Records: inputs(numbers(100)...), Bytes: 600}, nil)
	e.equal("outcomes", res.Outcomes, sequence("0:%d", 100))

	e.proxy.inject(firstAttempts(f))
	e.equal("consumed", values(e.read(job{Op: "consume", Bytes: 100}, 0)), numbers(100))

	e.equal("read by the group", values(e.read(job{Op: "group"}, 51)), numbers(51))
	e.equal("committed", e.committed(), 50)
	e.equal("members after leaving", e.members(), 0)

	e.processAll(100)
	e.equal("processed", values(e.stored("out")), numbers(100)[50:])

	e.must(e.admin.PutQueue(e.ctx, "q", client.QueueSpec{Topic: "t"}))
	e.proxy.inject(on("/ack", firstAttempts(f)))
	e.read(job{Op: "work"}, 1)
	e.equal("backlog", e.ok(job{Op: "queue-backlog"}, nil).Outcomes[0], "100") // of 101, with "end"
}

func TestFailingAddressIsLeft(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		bad := e.newProxy(httptest.NewServer)
		servers := bad.URL + ", " + e.proxy.URL + "," + e.proxy.URL
		for _, f := range []fault{hang, badGateway, page(200, "text/html", "<h1>Maintenance</h1>")} {
			bad.inject(f)
			res := e.ok(job{Op: "describe", Server: servers, TimeoutMS: 2000}, nil)
			e.equal("partitions", res.Outcomes, []string{"1", "1", "1"})
		}
		bad.Close()
		res := e.ok(job{Op: "write", Server: servers, Records: inputs("x")}, nil)
		e.equal("outcomes", res.Outcomes, []string{"0:0"})
	})
}

// The last attempt often goes to a broker that is down, while another one has given the reason for the failure.
func TestAConnectionErrorKeepsTheEarlierRefusal(t *testing.T) {
	conform(t, func(e *env) {
		var refused atomic.Bool
		e.proxy.inject(func(x *exchange) *response {
			if refused.Swap(true) {
				return nil
			}
			return refusal(errcode.Overloaded, "0")(x)
		})
		res := e.run(job{Op: "list"}, nil)
		e.equal("error", res.Error, "UNREACHABLE")
		e.equal("names the refusal", strings.Contains(res.Printed, "had responded with OVERLOADED"), true)
	})
}

func TestAddressForms(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		for _, server := range []string{e.proxy.URL + "/", strings.TrimPrefix(e.proxy.URL, "http://")} {
			e.ok(job{Op: "describe", Server: server}, nil)
		}
		e.proxy.inject(func(x *exchange) *response {
			var found bool
			if x.RequestURI, found = strings.CutPrefix(x.RequestURI, "/a/b"); !found {
				return page(404, "text/html", "<h1>Not Found</h1>")(x)
			}
			return forward(x)
		})
		e.ok(job{Op: "produce", Server: e.proxy.URL + "/a/b/", Records: inputs(numbers(100)...), Bytes: 500}, nil)
		e.equal("consumed", values(e.read(job{Op: "consume", Server: e.proxy.URL + "/a/b"}, 0)), numbers(100))
	})
}

func TestTLSIsNeverDowngraded(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		produce := job{Op: "produce", Server: e.tlsProxy.URL, Records: inputs(numbers(100)...), Bytes: 500}
		e.tlsProxy.inject(edit(func(r *response) { r.header.Set("Wasmill-Leader", e.proxy.URL) }))
		e.equal("outcomes", e.ok(produce, nil).Outcomes, sequence("0:%d", 100))

		produce.Unobserved = true
		for _, status := range []int{301, 302, 307, 308} {
			e.tlsProxy.inject(on("/records", func(x *exchange) *response {
				return &response{status: status, header: http.Header{"Location": {e.proxy.URL + x.RequestURI}}}
			}))
			res := e.run(produce, nil)
			e.equal("flush", []any{res.Error, res.Failed}, []any{fmt.Sprint("HTTP_", status), 100})
		}

		e.ok(job{Op: "list", Server: strings.TrimPrefix(e.proxy.URL, "http://") + "," + e.tlsProxy.URL}, nil)
		e.equal("plaintext requests", e.proxy.requests.Load(), int64(0))
	})
}

func TestOnlySafeRedirectsAreFollowed(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		write := func(status int, to *proxy) string {
			e.proxy.inject(on("/records", func(x *exchange) *response {
				return &response{status: status, header: http.Header{"Location": {to.URL + x.RequestURI}}}
			}))
			return e.run(job{Op: "write", Records: inputs("x")}, nil).Error
		}
		e.equal("redirect to a GET", write(302, e.tlsProxy), "HTTP_302")
		e.equal("redirect loop", write(307, e.proxy), "HTTP_307")
		want := []any{"", 1}
		if e.driver == "go" {
			want = []any{"HTTP_308", 0}
		}
		e.equal("redirect to TLS", []any{write(308, e.tlsProxy), len(e.stored("t"))}, want)
	})
}

func TestTopicsAndErrors(t *testing.T) {
	conform(t, func(e *env) {
		res := e.run(job{Op: "write", Records: inputs("x")}, nil)
		e.equal("write", []any{res.Error, res.Status}, []any{"UNKNOWN_TOPIC_OR_PARTITION", 404})
		e.equal("produce", e.run(job{Op: "produce", Records: inputs("x", "y")}, nil).Error, "UNKNOWN_TOPIC_OR_PARTITION")
		e.ok(job{Op: "create"}, nil)
		e.equal("second create", e.run(job{Op: "create"}, nil).Error, "TOPIC_ALREADY_EXISTS")
		e.equal("topics", e.ok(job{Op: "list"}, nil).Outcomes, []string{"t"})
		e.proxy.inject(firstAttempts(page(200, "text/html", "<h1>Sign in</h1>")))
		e.equal("intercepted delete", e.run(job{Op: "delete", NoRetry: true}, nil).Error, "INVALID_RESPONSE")
		e.ok(job{Op: "delete"}, nil)
		e.equal("topics", len(e.ok(job{Op: "list"}, nil).Outcomes), 0)
		e.proxy.inject(forward)
		e.broker.Kill(e)
		e.equal("dead broker", e.run(job{Op: "describe", NoRetry: true}, nil).Error, "UNREACHABLE")
	})
}
