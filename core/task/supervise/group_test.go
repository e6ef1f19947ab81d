package supervise

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
)

// probe is a task that returns only when the test releases it.
type probe struct {
	ctx     context.Context // nil until it runs
	release chan struct{}
}

func start(ctx context.Context, g *Group[string, *probe], key string) *probe {
	p := &probe{release: make(chan struct{})}
	g.Start(ctx, key, p, func(ctx context.Context) {
		p.ctx = ctx
		<-p.release
	})
	synctest.Wait()
	return p
}

func (p *probe) finish() {
	close(p.release)
	synctest.Wait()
}

func (p *probe) want(t *testing.T, want string) {
	t.Helper()
	got := "stopped"
	if p.ctx == nil {
		got = "waiting"
	} else if p.ctx.Err() == nil {
		got = "running"
	}
	if got != want {
		t.Errorf("the task is %s, want %s", got, want)
	}
}

// wantTasks checks the tasks of the key "a". nil stands for none.
func wantTasks(t *testing.T, g *Group[string, *probe], current, running *probe) {
	t.Helper()
	if got, ok := g.Current("a"); got != current || ok != (current != nil) {
		t.Errorf("Current returns %p, %t, want %p", got, ok, current)
	}
	if got, ok := g.Running("a"); got != running || ok != (running != nil) {
		t.Errorf("Running returns %p, %t, want %p", got, ok, running)
	}
	if got := g.AllRunning()["a"]; got != running {
		t.Errorf("AllRunning has %p, want %p", got, running)
	}
}

func TestSuccessorWaitsForAllPredecessors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group[string, *probe]
		wantTasks(t, &g, nil, nil)
		first, second, third := start(t.Context(), &g, "a"), start(t.Context(), &g, "a"), start(t.Context(), &g, "a")
		first.want(t, "stopped")
		second.want(t, "waiting")
		third.want(t, "waiting")
		wantTasks(t, &g, third, first)

		first.finish()
		second.want(t, "stopped")
		third.want(t, "waiting")
		wantTasks(t, &g, third, second)

		second.finish()
		third.want(t, "running")
		wantTasks(t, &g, third, third)
		third.finish()
	})
}

func TestReturningKeyWaitsForItsStoppedTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group[string, *probe]
		old, other := start(t.Context(), &g, "a"), start(t.Context(), &g, "b")
		g.Retain(func(key string) bool { return key == "b" })
		old.want(t, "stopped")
		other.want(t, "running")
		wantTasks(t, &g, nil, old)

		successor := start(t.Context(), &g, "a")
		successor.want(t, "waiting")
		old.finish()
		successor.want(t, "running")
		if all := g.AllRunning(); !maps.Equal(all, map[string]*probe{"a": successor, "b": other}) {
			t.Errorf("AllRunning returns %v", all)
		}
		successor.finish()
		other.finish()
	})
}

func TestFinishedTaskStaysCurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group[string, *probe]
		first := start(t.Context(), &g, "a")
		first.finish()
		wantTasks(t, &g, first, nil)

		second := start(t.Context(), &g, "a")
		second.want(t, "running")
		second.finish()
		g.Retain(func(string) bool { return false })
		if len(g.current)+len(g.queues) != 0 {
			t.Errorf("the group keeps %v and %v", g.current, g.queues)
		}
	})
}

func TestWaitIncludesStoppedTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group[string, *probe]
		ctx, cancel := context.WithCancel(t.Context())
		removed, kept := start(ctx, &g, "a"), start(ctx, &g, "b")
		g.Retain(func(key string) bool { return key == "b" })
		var returned bool
		go func() {
			g.Wait()
			returned = true
		}()
		synctest.Wait()
		kept.want(t, "running")
		cancel()
		kept.want(t, "stopped")
		kept.finish()
		if returned {
			t.Error("Wait returned while a task ran")
		}
		removed.finish()
		if !returned {
			t.Error("Wait did not return after the last task")
		}
	})
}
