//go:build unix

package clients

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// slowHandler is the time that a slow application spends on a record.
const slowHandler = 50 * time.Millisecond

func TestMembersShareTheWork(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 4)
		var mu sync.Mutex
		var done []string
		halfway, reach := context.WithCancel(e.ctx)
		restarted, resume := context.WithCancel(e.ctx)
		defer reach()
		defer resume()
		handle := func(r received) action {
			if string(r.Value) == "end" {
				return stop
			}
			mu.Lock()
			defer mu.Unlock()
			if done = append(done, string(r.Value)); len(done) == 500 {
				reach()
				<-restarted.Done()
			}
			return next
		}
		first, second := e.background(job{Op: "group"}, handle), e.background(job{Op: "group"}, handle)
		e.await("two members", func() bool { return e.members() == 2 })
		e.fill(numbers(1000)...)
		<-halfway.Done()
		e.restart()
		resume()
		e.await("the commits", func() bool { return e.committed() == 1000 })
		e.fill("end")
		e.equal("errors", first().Error+second().Error, "")
		slices.Sort(done)
		e.equal("processed", done, numbers(1000))
	})
}

func TestUnprocessedRecordsAreNotCommitted(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 3)
		e.fill(numbers(30)...)
		processed := 0
		for end, wantError := range map[action]string{stop: "", crash: "CRASH"} {
			calls := 0
			res := e.run(job{Op: "group"}, func(received) action {
				calls++
				return actionIf(calls == 4, end)
			})
			processed += 3
			e.equal("error, committed, members", []any{res.Error, e.committed(), e.members()}, []any{wantError, processed, 0})
		}
	})
}

func TestMemberResumesAtTheUnfinishedRecord(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill(numbers(13)...)
		for i, member := range []string{"", "", "one", "one"} {
			e.equal("read", values(e.read(job{Op: "group", Member: member}, 4)), numbers(13)[3*i:3*i+4])
			e.equal("still a member", e.members() == 1, member != "")
		}
	})
}

func TestLostJoinResponseLeavesNoPhantom(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill("x")
		var lost atomic.Pointer[response]
		e.proxy.inject(on("/join", firstAttempts(func(x *exchange) *response {
			lost.Store(forward(x))
			return nil
		})))
		e.ok(job{Op: "group"}, func(received) action {
			var first client.GroupPosition
			e.must(nil, json.Unmarshal(lost.Load().body, &first))
			g, err := e.admin.Group(e.ctx, "g")
			e.must(nil, err)
			e.equal("members and owner", []any{g.MemberCount, g.Partitions[0].Member}, []any{1, first.Member})
			return stop
		})
	})
}

func TestDelayedJoinDoesNotEndTheMember(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill("x")
		e.proxy.inject(on("/join", firstAttempts(func(x *exchange) *response {
			defer forward(x)
			return forward(x)
		})))
		e.equal("read", values(e.read(job{Op: "group"}, 1)), []string{"x"})
		e.equal("members after leaving", e.members(), 0)
	})
}

func TestSlowMemberCommitsWithinAFetch(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.topic("out", 1)
		e.fill(numbers(400)...)
		for _, op := range []string{"process", "group"} {
			var fetches atomic.Int32
			e.proxy.inject(on("/fetch", edit(func(*response) { fetches.Add(1) })))
			before, committed := e.committed(), 0
			e.run(job{Op: op}, func(r received) action {
				<-time.After(slowHandler)
				committed = e.committed()
				e.equal("committed at most the processed records", committed <= int(r.Offset), true)
				return actionIf(committed > before || int(r.Offset) == before+100, crash)
			})
			e.equal(op+" has committed, fetches", []any{committed > before, fetches.Load()}, []any{true, int32(1)})
			if op == "process" {
				e.equal("results", values(e.stored("out")), numbers(committed))
			}
		}
	})
}

func TestSlowMemberRebalancesWithinAFetch(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"group", "process"} {
		t.Run(op, func(t *testing.T) { conform(t, func(e *env) { rebalanceWithinFetch(e, op) }) })
	}
}

func rebalanceWithinFetch(e *env, op string) {
	e.topic("t", 2)
	e.topic("out", 1)
	e.fill(numbers(400)...)
	var slow, fast atomic.Int32
	joined, proceed := context.WithCancel(e.ctx)
	defer proceed()
	first := e.background(job{Op: op}, func(r received) action {
		if string(r.Value) == "end" {
			return crash
		}
		slow.Add(1)
		if <-joined.Done(); fast.Load() == 0 {
			<-time.After(slowHandler)
		}
		return next
	})
	e.await("the first record", func() bool { return slow.Load() > 0 })
	g, err := client.JoinGroup(e.ctx, e.admin, client.GroupOptions{
		Group: "g", Topics: []string{"t"}, Wait: 100 * time.Millisecond,
	})
	e.must(nil, err)
	proceed()
	e.await("the commits", func() bool {
		e.must(g.Poll(e.ctx, func(*client.ConsumedRecord) error { fast.Add(1); return nil }))
		return e.committed() == 400
	})
	e.fill("end", "end")
	e.equal("error", first().Error, "CRASH")
	e.equal("the second member got records", fast.Load() > 0, true)
	e.equal("handler calls", slow.Load()+fast.Load(), int32(400))
}

func TestResetInterruptsAFetch(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.fill(numbers(200)...)
		var last int64
		e.ok(job{Op: "group"}, func(r received) action {
			if last = r.Offset; last == 0 {
				e.must(e.admin.ResetGroup(e.ctx, "g", client.GroupReset{Topic: "t", To: "190"}))
			}
			<-time.After(slowHandler)
			return actionIf(last >= 100, stop)
		})
		e.equal("resumed at", last, int64(190))
	})
}
