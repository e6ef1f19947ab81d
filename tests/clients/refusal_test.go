//go:build unix

package clients

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

var everyPermission = []string{"all topic *", "all group g", "all queue q", "all transactional_id p"}

// revocations take away the access of a token. The key is the end of the error name that follows.
var revocations = map[string]func(*env, *client.Token, []client.ACL) error{
	"AUTHENTICATION_FAILED": func(e *env, token *client.Token, _ []client.ACL) error {
		return e.access().RevokeToken(e.ctx, token.ID)
	},
	"AUTHORIZATION_FAILED": func(e *env, _ *client.Token, acls []client.ACL) error {
		_, err := e.access().DeleteACLs(e.ctx, acls...)
		return err
	},
}

func TestRevocationEndsReaders(t *testing.T) {
	t.Parallel()
	for want, revoke := range revocations {
		for _, op := range []string{"consume", "group", "process", "work"} {
			t.Run(want+"/"+op, func(t *testing.T) {
				conformSecured(t, func(e *env) {
					e.topic("t", 2)
					e.topic("out", 1)
					e.fill("1")
					e.must(e.admin.PutQueue(e.ctx, "q", client.QueueSpec{Topic: "t", LeaseMS: tenMinutes}))
					token, acls := e.token(), e.allow(everyPermission...)
					once := sync.OnceFunc(func() { e.must(nil, revoke(e, token, acls)) })
					res := e.run(job{Op: op, Follow: true, Token: token.Token}, func(received) action {
						once()
						return next
					})
					if !strings.HasSuffix(res.Error, want) {
						e.Errorf("ended with %q", res.Error)
					}
					e.equal("results of a refused transaction", len(e.stored("out")), 0)
				})
			})
		}
	}
}

func TestRevocationFailsWriters(t *testing.T) {
	t.Parallel()
	for want, revoke := range revocations {
		t.Run(want, func(t *testing.T) {
			conformSecured(t, func(e *env) {
				revokeAt := func(write int32) string {
					token, acls, writes := e.token(), e.allow(everyPermission...), new(atomic.Int32)
					e.proxy.inject(on("/records", func(x *exchange) *response {
						if writes.Add(1) == write {
							e.must(nil, revoke(e, token, acls))
						}
						return forward(x)
					}))
					return token.Token
				}
				e.topic("t", 1)
				res := e.run(job{Op: "transact", Token: revokeAt(2), Transactions: [][]input{inputs("a"), inputs("b")}}, nil)
				if ended := append(res.Outcomes, res.Error); ended[0] != "committed" || !strings.HasSuffix(ended[1], want) {
					e.Errorf("transactions: %+v", res)
				}
				e.equal("committed", values(e.stored("t")), []string{"a"})

				e.topic("u", 1)
				res = e.run(job{Op: "produce", Topic: "u", Token: revokeAt(3), Records: inputs(numbers(100)...), Bytes: 500}, nil)
				n := len(e.stored("u"))
				e.equal("acknowledged", res.Outcomes[:n], sequence("0:%d", n))
				if n == 100 || slices.ContainsFunc(res.Outcomes[n:], func(o string) bool { return !strings.HasSuffix(o, want) }) {
					e.Errorf("outcomes after %d records: %v", n, res.Outcomes[n:])
				}
			})
		})
	}
}

// The broker refuses these requests without reading their bodies.
func TestRefusalOfALargeRequestIsReported(t *testing.T) {
	conformSecured(t, func(e *env) {
		e.topic("t", 1)
		write := job{Op: "write", Server: e.broker.URL, NoRetry: true, Records: inputs(strings.Repeat("x", 6<<20))}
		e.equal("without a token", e.run(write, nil).Error, "AUTHENTICATION_FAILED")
		write.Token = e.token().Token
		e.equal("without an ACL", e.run(write, nil).Error, "TOPIC_AUTHORIZATION_FAILED")
	})
}

func TestOnePermissionIsEnough(t *testing.T) {
	conformSecured(t, func(e *env) {
		e.topic("t", 3)
		e.must(e.admin.PutView(e.ctx, "v", "t", e.commands()))
		token := e.token().Token
		run := func(j job) (res result, read []string) {
			j.Server, j.Token = e.broker.URL, token
			res = e.run(j, func(r received) action {
				read = append(read, string(r.Value))
				return actionIf(j.Op == "group", stop)
			})
			return res, read
		}
		expect := func(j job, wantError string, wantRead ...string) {
			e.Helper()
			res, read := run(j)
			e.equal(j.Op+" "+j.Topic, []any{res.Error, read}, []any{wantError, wantRead})
		}
		acls := e.allow("write topic t")
		expect(job{Op: "produce", Records: inputs("dropped", "1"), Unobserved: true}, "")
		expect(job{Op: "consume"}, "TOPIC_AUTHORIZATION_FAILED")
		acls = append(acls, e.allow("write transactional_id p")...)
		res, _ := run(job{Op: "transact", Transactions: [][]input{inputs("d1", "d2")}})
		e.equal("transaction", res.Outcomes, []string{"committed"})

		e.must(e.access().DeleteACLs(e.ctx, acls...))
		e.allow("read view v")
		expect(job{Op: "consume", Topic: "v"}, "", "1")
		expect(job{Op: "consume"}, "TOPIC_AUTHORIZATION_FAILED")
		expect(job{Op: "group", Topic: "v"}, "GROUP_AUTHORIZATION_FAILED")
		e.allow("read group g")
		expect(job{Op: "group", Topic: "v"}, "", "1")
	})
}

// refusal responds with an error of the broker, without forwarding the request.
func refusal(code errcode.Code, retryAfter string) fault {
	return func(*exchange) *response {
		header := http.Header{"Content-Type": {"application/problem+json"}, "Retry-After": {retryAfter}}
		return &response{code.Info().HTTPStatus, header, errcode.New(code, "injected").Problem()}
	}
}

func TestRetryAfterIsObserved(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		for _, op := range []string{"produce", "transact"} {
			var refusedAt, waited atomic.Int64
			e.proxy.inject(on("/records", func(x *exchange) *response {
				if refusedAt.CompareAndSwap(0, time.Now().UnixMilli()) {
					return refusal(errcode.ThrottlingQuotaExceeded, "1")(x)
				}
				waited.Store(time.Now().UnixMilli() - refusedAt.Load())
				return forward(x)
			}))
			e.ok(job{Op: op, Records: inputs(op), Transactions: [][]input{inputs(op)}}, nil)
			if ms := waited.Load(); ms < 990 {
				e.Errorf("%s retried after %d ms", op, ms)
			}
		}
		e.equal("stored", values(e.stored("t")), []string{"produce", "transact"})
	})
}

func TestQuotaLosesNothing(t *testing.T) {
	conformSecured(t, func(e *env) {
		e.topic("t", 1, "max.message.bytes=2048")
		e.allow(everyPermission...)
		e.must(e.access().PutQuota(e.ctx, "User:app", client.QuotaLimits{RequestsPerSecond: 5}))
		var throttled atomic.Int32
		e.proxy.inject(edit(func(r *response) {
			if r.status == http.StatusTooManyRequests {
				throttled.Add(1)
			}
		}))
		token, all := e.token().Token, numbers(112)
		res := e.ok(job{Op: "produce", Token: token, Records: inputs(all[:100]...), Bytes: 400}, nil)
		e.equal("outcomes", res.Outcomes, sequence("0:%d", 100))
		transact := job{Op: "transact", Token: token}
		for pair := range slices.Chunk(all[100:], 2) {
			transact.Transactions = append(transact.Transactions, inputs(pair...))
		}
		e.equal("transactions", e.ok(transact, nil).Outcomes, slices.Repeat([]string{"committed"}, 6))
		e.equal("consumed", values(e.read(job{Op: "consume", Token: token}, 0)), all)
		e.await("the quota to refuse a request", func() bool { // a slow machine may have stayed below it
			e.ok(job{Op: "describe", Token: token}, nil)
			return throttled.Load() > 0
		})
	})
}

// The broker aborts a transaction whose write it cannot delay long enough. The retry must not commit a part of it.
func TestThrottledTransactionStaysAtomic(t *testing.T) {
	conformSecured(t, func(e *env) {
		e.topic("t", 1)
		e.topic("out", 1)
		e.allow(everyPermission...)
		e.must(e.access().PutQuota(e.ctx, "User:app", client.QuotaLimits{ProduceBytesPerSecond: 1}))
		var oneAtATime sync.Mutex
		var throttled atomic.Bool
		e.proxy.inject(on("/records", func(x *exchange) *response {
			oneAtATime.Lock()
			defer oneAtATime.Unlock()
			r := forward(x)
			if r != nil && r.status == http.StatusConflict && !throttled.Swap(true) {
				e.must(nil, e.access().DeleteQuota(e.ctx, "User:app"))
			}
			return r
		}))
		both := slices.Repeat(inputs(strings.Repeat("x", 1000)), 2)
		both[1].Topic = "out"
		res := e.ok(job{Op: "transact", Token: e.token().Token, Transactions: [][]input{both, both}}, nil)
		committed := strings.Count(strings.Join(res.Outcomes, " "), "committed")
		e.equal("throttled, and the last outcome", []any{throttled.Load(), res.Outcomes[1]}, []any{true, "committed"})
		e.equal("stored", []int{len(e.stored("t")), len(e.stored("out"))}, []int{committed, committed})
	})
}

func TestUnavailableAuthenticationIsRetriedElsewhere(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		cutOff := e.newProxy(httptest.NewServer)
		cutOff.inject(on("/records", refusal(errcode.AuthenticationUnavailable, "0")))
		ops := []string{"write", "produce", "transact"}
		for _, op := range ops {
			j := job{Op: op, Server: cutOff.URL + "," + e.proxy.URL, Records: inputs(op), Transactions: [][]input{inputs(op)}}
			e.ok(j, nil)
		}
		e.equal("stored", values(e.stored("t")), ops)
	})
}
