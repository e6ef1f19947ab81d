package admission

import (
	"context"
	"testing"
	"testing/synctest"
)

// eachLimit visits round and odd limits from the smallest on.
func eachLimit(visit func(limit int64)) {
	for limit := int64(MinLimit); limit < 1<<40; limit += limit / 50 {
		visit(limit)
	}
	for limit := int64(MinLimit); limit < 1<<40; limit *= 2 {
		visit(limit)
	}
}

func TestDefaultSizesFitTheLimit(t *testing.T) {
	eachLimit(func(limit int64) {
		for _, s := range []Settings{{Limit: limit}, {Limit: limit, Machine: 1 << 42}, {Limit: limit + 80*mib, Tiered: true}} {
			p := NewPlan(s)
			var heap, reported int64
			for _, c := range p.Consumers() {
				if !c.OffHeap {
					heap += p.Counted(c.Name)
				}
				if p.Size(c.Name) <= 0 && c.Name != TableCache && c.Name != TableIndex {
					t.Errorf("%+v: %s has no memory", s, c.Name)
				}
			}
			c, err := NewPlanned(p)
			if err != nil {
				t.Fatal(err)
			}
			for _, u := range c.AllUsage() {
				reported += u.Limit
			}
			if p.Total() > s.Limit || heap > p.HeapLimit() || reported != p.Total() {
				t.Errorf("%+v: total %d, reported %d, heap %d of %d", s, p.Total(), reported, heap, p.HeapLimit())
			}
		}
	})
}

func TestALimitKeepsTheSizesThatDecideWhatIsAccepted(t *testing.T) {
	eachLimit(func(limit int64) {
		p := NewPlan(Settings{Limit: limit})
		for name, released := range map[string]int64{
			Requests: min(limit/4, 512*mib), SchemasOversized: min(limit/4, 512*mib), Compiler: min(limit/4, 6<<30),
			WasmMemory: min(limit/32*5, 1<<30), WasmCode: min(limit/16, 1<<30),
		} {
			if p.Size(name) < released&^(mib-1) {
				t.Errorf("limit %d: %s has %d bytes, want %d", limit, name, p.Size(name), released)
			}
		}
	})
}

func TestStateGrowsWithTheMachine(t *testing.T) {
	for _, c := range []struct{ machine, limit, state int64 }{{0, 0, 256}, {1024, 0, 256}, {16384, 0, 2048}, {16384, 2048, 75}, {65536, 1 << 20, 8192}} {
		p := NewPlan(Settings{Machine: c.machine * mib, Limit: c.limit * mib})
		if p.Size(State) != c.state*mib || p.Size(Tables) > p.Size(State)/2+mib {
			t.Errorf("%+v MiB: the state has %d MiB, and the tables %d", c, p.Size(State)/mib, p.Size(Tables)/mib)
		}
	}
}

func TestTieredStorageReservesNothingWithoutAStore(t *testing.T) {
	plain, tiered := NewPlan(Settings{Limit: 512 * mib}), NewPlan(Settings{Limit: 512 * mib, Tiered: true})
	if plain.Size(TierUploads)+plain.Size(TierCache) != 0 || plain.Size(Sinks) <= tiered.Size(Sinks) {
		t.Errorf("without a store %v, with one %v", plain.sizes, tiered.sizes)
	}
}

func TestExplicitSizesChangeOnlyTheirFollowers(t *testing.T) {
	was := NewPlan(Settings{Limit: 512 * mib})
	now := NewPlan(Settings{Limit: 512 * mib, Sizes: map[string]int64{Requests: 256 * mib}})
	for _, c := range now.Consumers() {
		want := was.Size(c.Name)
		if c.Name == Requests || c.Follows == Requests {
			want *= 2
		}
		if now.Size(c.Name) != want {
			t.Errorf("%s has %d bytes, want %d", c.Name, now.Size(c.Name), want)
		}
	}
	if now.Counted(SchemasOversized) != 128*mib {
		t.Errorf("the part of an oversized operation beyond the compiler's memory counts as %d", now.Counted(SchemasOversized))
	}
}

func TestQueueFollowsItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewQueue(10)
		if err := b.Acquire(t.Context(), 15); err != nil {
			t.Fatalf("a sole holder: %v", err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for range 2 {
			go func() { _ = b.Acquire(ctx, 5) }()
		}
		for _, step := range []struct{ limit, inUse int64 }{{10, 15}, {20, 20}, {1, 20}} {
			b.SetLimit(step.limit)
			synctest.Wait()
			if b.InUse() != step.inUse || !b.HasWaiters() {
				t.Fatalf("limit %d: %d bytes are in use, want %d and a waiter", step.limit, b.InUse(), step.inUse)
			}
		}
		b.Release(20)
		synctest.Wait()
		if b.InUse() != 5 || b.HasWaiters() {
			t.Errorf("%d bytes are in use, want those of the last waiter", b.InUse())
		}
	})
}
