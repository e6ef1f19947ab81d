package groups

import (
	"fmt"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

var outside = classicgroup.Caller{Generation: -1}

func classicJoin(member, instance string) Request {
	return Request{Do: ClassicJoin, Wait: time.Hour, Join: &classicgroup.Join{
		Member: member, ProtocolType: "consumer", Spec: classicgroup.Spec{
			Client: classicgroup.Client{
				Instance: instance,
			},
			SessionTimeout:   10 * time.Second,
			RebalanceTimeout: time.Minute,
			Protocols:        []classicgroup.Protocol{{Name: "range"}},
			Topics:           []string{"a"},
		},
	}}
}

func callerOf(a *Answer) classicgroup.Caller {
	return classicgroup.Caller{Member: a.Joined.Member, Generation: a.Joined.Generation}
}

func classicSync(by classicgroup.Caller) Request {
	own := map[string]classicgroup.Assignment{by.Member: {Data: []byte("own")}}
	return Request{Do: ClassicSync, Wait: time.Hour, Sync: &classicgroup.Sync{Caller: by, Assignments: own}}
}

func expect(t *testing.T, c *Coordinator, r Request, want classicgroup.Refusal) *Answer {
	t.Helper()
	a := ask(t, c, r)
	if a.Refusal != want {
		t.Fatalf("%s: refusal %d, want %d", r.Do, a.Refusal, want)
	}
	return a
}

// begin sends a request that waits. Its result is nil after an error.
func begin(t *testing.T, c *Coordinator, r Request) <-chan *Answer {
	done := make(chan *Answer, 1)
	r.Group = "g"
	go func() {
		a, _ := c.Serve(t.Context(), &r)
		done <- a
	}()
	synctest.Wait()
	return done
}

// elapse maintains the coordinator for some seconds, in which some members send heartbeats.
func elapse(t *testing.T, c *Coordinator, seconds int, alive ...classicgroup.Caller) {
	for range seconds {
		<-time.After(time.Second)
		for _, by := range alive {
			ask(t, c, Request{Do: ClassicBeat, By: by})
		}
		if err := c.Maintain(); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Wait()
}

func TestRebalanceSurvivesFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(statelogtest.Log)
		leader := &deposable{Leader: log.Elect()}
		first := New(leader, two{}, slog.New(slog.DiscardHandler))
		x := callerOf(expect(t, first, classicJoin("", ""), 0))
		expect(t, first, classicSync(x), 0)
		handshake := classicJoin("", "")
		handshake.Handshake = true
		y := expect(t, first, handshake, classicgroup.MemberIDRequired).Joined.Member
		expect(t, first, Request{Do: ClassicBeat, By: x}, 0)
		expect(t, first, classicJoin("never issued", ""), classicgroup.UnknownMember)
		waiting := begin(t, first, classicJoin(y, ""))

		second := coordinate(log.Elect())
		if leader.deposed.Store(true); <-waiting != nil {
			t.Error("the former coordinator answered the join")
		}
		expect(t, second, Request{Do: ClassicBeat, By: x}, classicgroup.RebalanceInProgress)
		expect(t, second, Request{Do: StoreOffsets, By: x, Offsets: offsets(0, 5)}, 0)
		joined := expect(t, second, classicJoin(x.Member, ""), 0)
		if again := expect(
			t, second, classicJoin(y, ""), 0,
		); len(joined.Joined.Members) != 2 ||
			again.Joined.Head != joined.Joined.Head {
			t.Errorf("the leader got %+v, the follower %+v", joined.Joined, again.Joined)
		}
		commit := Request{Do: StoreOffsets, By: x, Offsets: offsets(0, 6)}
		expect(t, second, commit, classicgroup.IllegalGeneration)
		commit.By = callerOf(joined)
		expect(t, second, commit, classicgroup.RebalanceInProgress)
		commit.By = outside
		expect(t, second, commit, classicgroup.UnknownMember)
		commit.Transaction = "t"
		expect(t, second, commit, 0)
		expect(t, second, classicSync(callerOf(joined)), 0)
		if got := expect(
			t, coordinate(log.Elect()), classicSync(callerOf(joined)), 0,
		); string(
			got.Synced.Assignment,
		) != "own" {
			t.Errorf("the third coordinator answers %+v", got.Synced)
		}
	})
}

func TestClassicTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		stuck := callerOf(expect(t, c, classicJoin("", ""), 0))
		waiting := begin(t, c, classicJoin("", ""))
		if elapse(t, c, 59, stuck); len(waiting) > 0 {
			t.Fatal("the join ended before the rebalance timeout")
		}
		elapse(t, c, 2, stuck)
		expect(t, c, Request{Do: ClassicBeat, By: stuck}, classicgroup.UnknownMember)

		lazy := callerOf(<-waiting) // leads, but never assigns
		elapse(t, c, 59, lazy)
		expect(t, c, Request{Do: ClassicBeat, By: lazy}, 0)
		elapse(t, c, 2, lazy)
		expect(t, c, Request{Do: ClassicBeat, By: lazy}, classicgroup.UnknownMember)

		silent := callerOf(expect(t, c, classicJoin("", "static"), 0))
		expect(t, c, classicSync(silent), 0)
		elapse(t, c, 11)
		if g := ask(t, c, Request{Do: Describe}).Groups[0]; g.Count != 0 || g.EmptySince.IsZero() {
			t.Errorf("after the session timeout: %+v", g)
		}
	})
}

func TestOffsetsExpireAfterTheLastCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		for _, offset := range []int64{1, 1} {
			expect(t, c, Request{Do: StoreOffsets, By: outside, Offsets: offsets(0, offset)}, 0)
			<-time.After(retention - time.Hour)
			if elapse(t, c, 1); len(ask(t, c, Request{Do: FetchOffsets}).Offsets) != 1 {
				t.Fatal("the offset expired early")
			}
		}
		<-time.After(time.Hour)
		elapse(t, c, 1)
		refused(t, c, Request{Do: Describe}, errcode.GroupIDNotFound)
	})
}

func reconcile(member string, epoch int32, owned map[string][]int32) Request {
	return Request{Do: Reconcile, Beat: &Beat{
		Client: classicgroup.Client{Instance: member[:1]}, Member: member, Epoch: epoch, Owned: owned,
		Names: []string{"a"}, RebalanceTimeout: time.Minute,
	}}
}

func TestPartitionMovesOnlyAfterItsRelease(t *testing.T) {
	log := new(statelogtest.Log)
	c := coordinate(log.Elect())
	old := expect(t, c, reconcile("x", EpochJoin, nil), 0).Own.Epoch
	y := expect(t, c, reconcile("y", EpochJoin, nil), 0).Own
	c = coordinate(log.Elect())
	now := expect(t, c, reconcile("x", old, map[string][]int32{}), 0).Own.Epoch // it has not seen the revocation
	expect(t, c, reconcile("x", now, nil), 0)
	expect(t, c, reconcile("x", now, map[string][]int32{"a": {0, 1}}), 0)
	if got := expect(t, c, reconcile("y", y.Epoch, nil), 0).Own; len(got.Claims) != 0 {
		t.Fatalf("y has %v while x owns it", got.Claims)
	}
	commit := Request{Do: StoreOffsets, By: classicgroup.Caller{Member: "x", Generation: old}, Offsets: offsets(1, 5)}
	expect(t, c, commit, 0)
	expect(t, c, reconcile("x", now, map[string][]int32{"a": {0}}), 0)
	if y = expect(t, c, reconcile("y", y.Epoch, nil), 0).Own; len(y.Claims) != 1 {
		t.Fatalf("y has %v after the release", y.Claims)
	}
	expect(t, c, commit, classicgroup.StaleEpoch)
	expect(t, c, reconcile("x", now+100, nil), classicgroup.FencedEpoch)

	expect(t, c, reconcile("y2", EpochJoin, nil), classicgroup.UnreleasedInstance)
	expect(t, c, reconcile("y", EpochAway, nil), 0)
	if got := expect(t, c, reconcile("y2", EpochJoin, nil), 0).Own; len(got.Claims) != 1 || got.Claims[0].Number != 1 {
		t.Errorf("the restarted static member has %v", got.Claims)
	}
	expect(t, c, reconcile("y", y.Epoch, nil), classicgroup.FencedInstance)
}

func TestGroupHasOneKind(t *testing.T) {
	native := Request{Do: Join, Member: "n", Spec: spec()}
	for _, first := range []Request{classicJoin("", "x"), reconcile("x", EpochJoin, nil)} {
		c := coordinate(new(statelogtest.Log).Elect())
		expect(t, c, first, 0)
		for _, r := range []Request{native, {Do: Reset, Offsets: offsets(0, 1)}, {Do: Delete}} {
			refused(t, c, r, errcode.NonEmptyGroup)
		}
		refused(t, c, Request{Do: Heartbeat, Member: "x", Generation: 1}, errcode.UnknownMemberID)
		ask(t, c, Request{Do: Remove, Leaving: []classicgroup.Caller{{Instance: "x"}}})
		ask(t, c, native)
		expect(t, c, first, classicgroup.InconsistentProtocol)
		expect(t, c, Request{Do: StoreOffsets, By: outside, Offsets: offsets(0, 1)}, classicgroup.UnknownMember)
	}
}

func TestFullBudgetRefusesOnlyNewKafkaState(t *testing.T) {
	log := new(statelogtest.Log)
	x := callerOf(expect(t, coordinate(log.Elect()), classicJoin("", "x"), 0))
	c := coordinate(log.Elect())
	c.UseBudget(statebudget.New(1))
	expect(t, c, classicSync(x), 0)
	expect(t, c, Request{Do: StoreOffsets, By: x, Offsets: offsets(0, 1)}, 0)
	expect(t, c, classicJoin("", "x"), 0)
	large := classicJoin("", "x")
	large.Join.Protocols[0].Metadata = make([]byte, 100<<10)
	refused(t, c, large, errcode.Overloaded)
	r := Request{Do: StoreOffsets, Group: "new", By: outside, Offsets: offsets(0, 1)}
	if _, err := c.Serve(t.Context(), &r); !errcode.Is(err, errcode.Overloaded) {
		t.Errorf("a new group: %v", err)
	}
}

func TestBudgetCoversTheHeapOfKafkaGroups(t *testing.T) {
	for partitions, groups := range map[uniform]int{1: 200, 30: 100, 1000: 5} {
		leader, budget := &deposable{Leader: new(statelogtest.Log).Elect()}, statebudget.New(0)
		c := New(leader, partitions, slog.New(slog.DiscardHandler))
		c.UseBudget(budget)
		for i := range groups {
			commit, join := Request{Do: StoreOffsets, Group: fmt.Sprint(i), By: outside}, classicJoin("", "")
			for number := range int64(partitions) {
				commit.Offsets = append(commit.Offsets, offsets(number, 1)...)
			}
			join.Group = commit.Group
			expect(t, c, commit, 0)
			expect(t, c, join, 0)
		}
		counted, loaded := budget.Used(), liveHeap()
		leader.deposed.Store(true)
		c.Unload()
		if measured := loaded - liveHeap(); counted < measured || counted > 2*measured {
			t.Errorf("%d partitions: %d bytes counted, %d measured", partitions, counted, measured)
		}
		runtime.KeepAlive(c)
	}
}
