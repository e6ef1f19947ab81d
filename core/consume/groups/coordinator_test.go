package groups

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/statelog"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

func spec() *groupstate.Spec {
	return &groupstate.Spec{Topics: []string{"a"}, SessionTimeout: 10 * time.Second, RebalanceTimeout: time.Minute}
}

func offsets(numberAndOffset ...int64) (out []Offset) {
	for pair := range slices.Chunk(numberAndOffset, 2) {
		out = append(out, Offset{Partition: groupstate.Partition{Topic: "a", Number: int32(pair[0])}, Offset: pair[1]})
	}
	return out
}

// join makes a member and returns its generation.
func join(t *testing.T, c *Coordinator, member string) int32 {
	t.Helper()
	return ask(t, c, Request{Do: Join, Member: member, Spec: spec()}).Generation
}

// numbers are the partitions that a member is to read, or else to give up.
func numbers(a *Answer, ending bool) (out []int32) {
	for _, r := range a.Reads {
		if r.Ends == ending {
			out = append(out, r.Number)
		}
	}
	return out
}

// TestSuccessorGoesOn: the next coordinator knows members, claims and offsets; the one before changes nothing any more, and
// refuses nobody by what it knew.
func TestSuccessorGoesOn(t *testing.T) {
	log := new(statelogtest.Log)
	first := coordinate(log.Elect())
	at := join(t, first, "x")
	ask(t, first, Request{Do: Commit, Member: "x", Generation: at, Offsets: offsets(0, 5, 1, 6)})

	second := coordinate(log.Elect())
	got := ask(t, second, Request{Do: Heartbeat, Member: "x", Generation: at})
	if len(got.Reads) != 2 || got.Reads[0].Offset != 5 || got.Reads[1].Offset != 6 {
		t.Errorf("the successor answers %+v", got)
	}
	join(t, second, "y")
	refused(t, first, Request{Do: Commit, Member: "x", Generation: at, Offsets: offsets(0, 9)}, errcode.NotLeaderOrFollower)
	refused(t, first, Request{Do: Heartbeat, Member: "y", Generation: at + 2}, errcode.NotLeaderOrFollower)
	refused(t, first, Request{Do: Join, Member: "z", Spec: spec()}, errcode.NotLeaderOrFollower)
	if got := ask(t, second, Request{Do: Describe}).Groups[0]; got.Count != 2 || got.Offsets[0].Offset != 5 {
		t.Errorf("the group is %+v", got)
	}
}

// TestFailedWriteChangesNothing: what is not in the log has not happened, and the next change goes on from what is.
func TestFailedWriteChangesNothing(t *testing.T) {
	log := new(statelogtest.Log)
	c := coordinate(log.Elect())
	at := join(t, c, "x")
	log.Fail = errcode.New(errcode.DiskFull, "no space")
	refused(t, c, Request{Do: Commit, Member: "x", Generation: at, Offsets: offsets(0, 5)}, errcode.DiskFull)
	if got := ask(t, c, Request{Do: Heartbeat, Member: "x", Generation: at}); got.Reads[0].Offset != -1 {
		t.Errorf("an offset that was not written is committed: %+v", got)
	}
	ask(t, c, Request{Do: Commit, Member: "x", Generation: at, Offsets: offsets(1, 1)})
	if got := ask(t, coordinate(log.Elect()), Request{Do: Describe}).Groups[0].Offsets; len(got) != 1 {
		t.Errorf("committed is %+v", got)
	}
}

// TestChangesShareEntries: members that come at once are written together.
func TestChangesShareEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := make(chan struct{})
		log := &statelogtest.Log{Before: func() { <-slow }}
		c := coordinate(log.Elect())
		const members = 100
		var joined sync.WaitGroup
		for i := range members {
			joined.Go(func() {
				r := Request{Do: Join, Group: "g", Member: fmt.Sprint("m", i), Spec: spec()}
				if _, err := c.Serve(t.Context(), &r); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait() // the first entry is being written, and everybody waits
		close(slow)
		joined.Wait()
		if log.Appends > 2 {
			t.Errorf("%d members were written in %d entries", members, log.Appends)
		}
		if got := ask(t, c, Request{Do: Describe}).Groups[0]; got.Count != members {
			t.Errorf("%d members", got.Count)
		}
	})
}

// TestSilentMembersGo: who is silent loses its partitions after its session, who asks or waits does not.
func TestSilentMembersGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		maintain := func(wait time.Duration) {
			t.Helper()
			time.Sleep(wait)
			if err := c.Maintain(); err != nil {
				t.Fatal(err)
			}
		}
		join(t, c, "silent")
		join(t, c, "polls")
		at := ask(t, c, Request{Do: Heartbeat, Member: "silent", Generation: join(t, c, "asks")}).Generation
		var waits sync.WaitGroup
		waits.Go(func() {
			r := Request{Do: Await, Group: "g", Member: "polls", Generation: at, Wait: time.Hour}
			if _, err := c.Serve(t.Context(), &r); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		maintain(9 * time.Second)
		ask(t, c, Request{Do: Commit, Member: "asks", Generation: at})
		maintain(2 * time.Second)
		got := ask(t, c, Request{Do: Describe}).Groups[0].Members
		if len(got) != 2 || got[0].ID != "asks" || got[1].ID != "polls" {
			t.Errorf("left are %+v", got)
		}
		refused(t, c, Request{Do: Commit, Member: "silent", Generation: at, Offsets: offsets(0, 1)}, errcode.UnknownMemberID)
		waits.Wait() // it was given a partition
	})
}

// TestStubbornMembersGo: who lives and does not give up what others are to read has to go in the end.
func TestStubbornMembersGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		old := join(t, c, "stubborn")
		join(t, c, "waits")
		for range 70 {
			time.Sleep(time.Second)
			if err := c.Maintain(); err != nil {
				t.Fatal(err)
			}
			for _, r := range []Request{{Do: Commit, Member: "stubborn", Generation: old}, {Do: Commit, Member: "waits", Generation: old + 2}} {
				r.Group = "g"
				_, _ = c.Serve(t.Context(), &r) // refused once it is out
			}
		}
		if got := ask(t, c, Request{Do: Describe}).Groups[0].Members; len(got) != 1 || got[0].ID != "waits" || len(got[0].Claims) != 2 {
			t.Errorf("left are %+v", got)
		}
	})
}

// TestAwaitEndsWithAChange: a member hears at once that it is to read something else, and of nothing else.
func TestAwaitEndsWithAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		at := join(t, c, "x")
		began := time.Now()
		var waits sync.WaitGroup
		waits.Go(func() {
			r := Request{Do: Await, Group: "g", Member: "x", Generation: at, Wait: time.Hour}
			if _, err := c.Serve(t.Context(), &r); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		time.Sleep(time.Second)
		ask(t, c, Request{Do: Commit, Member: "x", Generation: at, Offsets: offsets(0, 1)})
		time.Sleep(time.Second)
		join(t, c, "y")
		waits.Wait()
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("it waited for %v", took)
		}
		told := ask(t, c, Request{Do: Heartbeat, Member: "x", Generation: at})
		if !slices.Equal(numbers(told, false), []int32{0}) || !slices.Equal(numbers(told, true), []int32{1}) {
			t.Errorf("it is told %+v", told)
		}
		if got := ask(t, c, Request{Do: Heartbeat, Member: "y", Generation: told.Generation}); len(got.Reads) != 0 {
			t.Errorf("y reads %+v before x gave anything up", got)
		}
		ask(t, c, Request{Do: Heartbeat, Member: "x", Generation: told.Generation})
		if got := ask(t, c, Request{Do: Heartbeat, Member: "y", Generation: told.Generation}); !slices.Equal(numbers(got, false), []int32{1}) {
			t.Errorf("y reads %+v", got)
		}
	})
}

// TestCancelledAwait: a member whose question is broken off was alive until then.
func TestCancelledAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		at := join(t, c, "x")
		ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
		defer cancel()
		r := Request{Do: Await, Group: "g", Member: "x", Generation: at, Wait: time.Hour}
		if _, err := c.Serve(ctx, &r); err != nil {
			t.Fatal(err)
		}
		time.Sleep(9 * time.Second)
		if err := c.Maintain(); err != nil {
			t.Fatal(err)
		}
		ask(t, c, Request{Do: Heartbeat, Member: "x", Generation: at})
	})
}

// TestGroupsEnd: a group that nobody uses is forgotten, with offsets after a week, else after two hours.
func TestGroupsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		for _, group := range []string{"kept", "unused"} {
			at := ask(t, c, Request{Do: Join, Group: group, Member: "x", Spec: spec()}).Generation
			if group == "kept" {
				ask(t, c, Request{Do: Commit, Group: group, Member: "x", Generation: at, Offsets: offsets(0, 1)})
			}
			ask(t, c, Request{Do: Leave, Group: group, Member: "x", Generation: at})
		}
		for _, c2 := range []struct {
			wait time.Duration
			want int
		}{{time.Hour, 2}, {2 * time.Hour, 1}, {6 * 24 * time.Hour, 1}, {24 * time.Hour, 0}} {
			time.Sleep(c2.wait)
			if err := c.Maintain(); err != nil {
				t.Fatal(err)
			}
			if got := ask(t, c, Request{Do: List}).Groups; len(got) != c2.want {
				t.Errorf("after another %v there are %+v", c2.wait, got)
			}
		}
	})
}

// TestLogStaysShort: a million commits leave a short log, which says the same.
func TestLogStaysShort(t *testing.T) {
	log := new(statelogtest.Log)
	c := coordinate(log.Elect())
	at := join(t, c, "x")
	for n := range int64(statelog.KeptRecords + 10) {
		ask(t, c, Request{Do: Commit, Member: "x", Generation: at, Offsets: offsets(0, n)})
	}
	if err := c.Maintain(); err != nil {
		t.Fatal(err)
	}
	if b := log.Elect().Bounds(); b.HighWatermark-b.LogStart > 10 {
		t.Errorf("the log goes from %d to %d", b.LogStart, b.HighWatermark)
	}
	if got := ask(t, coordinate(log.Elect()), Request{Do: Heartbeat, Member: "x", Generation: at}); got.Reads[0].Offset != statelog.KeptRecords+9 {
		t.Errorf("the successor answers %+v", got)
	}
}

func TestAdministration(t *testing.T) {
	c := coordinate(new(statelogtest.Log).Elect())
	refused(t, c, Request{Do: Describe}, errcode.GroupIDNotFound)
	refused(t, c, Request{Do: Delete}, errcode.GroupIDNotFound)
	refused(t, c, Request{Do: Heartbeat, Member: "x", Generation: 1}, errcode.UnknownMemberID)
	refused(t, c, Request{Do: "dance"}, errcode.UnsupportedVersion)
	refused(t, c, Request{Do: Join}, errcode.InvalidRequest)
	ask(t, c, Request{Do: Reset, Offsets: offsets(1, 40)})
	at := ask(t, c, Request{Do: Join, Member: "x", Spec: spec(), Offsets: offsets(0, 10, 1, 10)}).Generation
	got := ask(t, c, Request{Do: Heartbeat, Member: "x", Generation: at})
	if got.Reads[0].Offset != -1 || got.Reads[1].Offset != 40 {
		t.Errorf("after a reset the group begins at %+v", got.Reads)
	}
	refused(t, c, Request{Do: Delete}, errcode.NonEmptyGroup)
	ask(t, c, Request{Do: Leave, Member: "x", Generation: at})
	ask(t, c, Request{Do: Delete})
	refused(t, c, Request{Do: Describe}, errcode.GroupIDNotFound)
}

func TestRetriedJoinLeavesNoPhantomMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := coordinate(new(statelogtest.Log).Elect())
		anonymous := func(id string) int32 {
			return ask(t, c, Request{Do: Join, Member: id, Spec: spec(), Anonymous: true}).Generation
		}
		join(t, c, "named")
		anonymous("lost")
		ask(t, c, Request{Do: Heartbeat, Member: "retry", Generation: anonymous("retry")})
		anonymous("slow")
		time.Sleep(lostJoinTimeout + time.Second)
		if err := c.Maintain(); err != nil {
			t.Fatal(err)
		}
		if got := ask(t, c, Request{Do: Describe}).Groups[0].Members; len(got) != 3 || got[0].ID != "named" {
			t.Errorf("the members are %+v", got)
		}
	})
}
