package groups

import (
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// deposable is a leader that can learn that it was replaced.
type deposable struct {
	*statelogtest.Leader
	deposed atomic.Bool
}

func (d *deposable) Lead() (replica.Leadership, error) {
	if d.deposed.Load() {
		return 0, errcode.New(errcode.NotLeaderOrFollower, "deposed")
	}
	return d.Leader.Lead()
}

func TestFullBudgetRefusesOnlyNewState(t *testing.T) {
	log, budget := new(statelogtest.Log), statebudget.New(16<<10)
	leader := &deposable{Leader: log.Elect()}
	c := New(leader, two{}, slog.New(slog.DiscardHandler))
	c.UseBudget(budget)
	join(t, c, "x")
	for _, r := range []*Request{{Do: Join, Member: "x", Spec: spec()}, {Do: Reset, Offsets: offsets(0, 1)}} {
		r.Group = "second"
		if _, err := c.Serve(t.Context(), r); !errcode.Is(err, errcode.Overloaded) {
			t.Errorf("%s of a new group: %v", r.Do, err)
		}
	}

	next, tiny := coordinate(log.Elect()), statebudget.New(1)
	next.UseBudget(tiny)
	ask(t, next, Request{Do: Commit, Member: "x", Generation: join(t, next, "x"), Offsets: offsets(0, 5)})
	if tiny.Used() != budget.Used() {
		t.Errorf("%d bytes after the replay, %d before", tiny.Used(), budget.Used())
	}
	for i := 1; i < guaranteedMembers; i++ {
		join(t, next, fmt.Sprint(i))
	}
	refused(t, next, Request{Do: Join, Member: "extra", Spec: spec()}, errcode.Overloaded)
	leader.deposed.Store(true)
	if c.Unload(); budget.Used() != 0 {
		t.Errorf("the former leader holds %d bytes", budget.Used())
	}
}

// uniform gives every topic the same number of partitions.
type uniform int32

func (n uniform) Topic(string) groupstate.Topic {
	return groupstate.Topic{ID: 1, Partitions: int32(n)}
}
func (uniform) Rack(groupstate.Partition) string { return "" }

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestBudgetCoversTheHeap(t *testing.T) {
	for partitions, groups := range map[uniform]int{1: 200, 30: 100, 200: 20, 1000: 5} {
		log, budget := new(statelogtest.Log), statebudget.New(0)
		leader := &deposable{Leader: log.Elect()}
		c := New(leader, partitions, slog.New(slog.DiscardHandler))
		c.UseBudget(budget)
		var all []Offset
		for number := range int64(partitions) {
			all = append(all, offsets(number, 1)...)
		}
		for i := range groups {
			ask(t, c, Request{Do: Join, Group: fmt.Sprint(i), Member: "x", Spec: spec(), Offsets: all})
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
