package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"testing"
)

func TestHeapGrowsWithinReason(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 10 << 20: 400, 24 << 20: 400, 48 << 20: 200, 96 << 20: 100, 1 << 40: 100} {
		if got := gcPercent(live, live); got != want {
			t.Errorf("%d percent with %d MiB that live, want %d", got, live>>20, want)
		}
	}
	for scanned, want := range map[uint64]int{0: 25, 100 << 20: 25, 600 << 20: 50, 2 << 30: 100} {
		if got := gcPercent(1<<30, scanned); got != want {
			t.Errorf("%d percent if a collection scans %d MiB of 1 GiB, want %d", got, scanned>>20, want)
		}
	}
}

// TestInitializationCollectsNothing fails if package firstgc is initialized too late, or packages allocate too much.
func TestInitializationCollectsNothing(t *testing.T) {
	cmd := program(t, "version")
	cmd.Env = append(cmd.Env, "GOGC=", "GOMEMLIMIT=", "GODEBUG=gctrace=1")
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "gc 1 @") {
		t.Errorf("%v; GODEBUG=inittrace=1 shows what each package allocates:\n%s", err, out)
	}
}

// TestCollectionsAdaptTheHeap holds much memory and waits for the collector to be told.
func TestCollectionsAdaptTheHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	before := debug.SetGCPercent(mostGCPercent)
	defer debug.SetGCPercent(before)
	tuneGC()
	held := make([]byte, 2*gcHeadroom)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for metrics.Read(percent); percent[0].Value.Uint64() != leastGCPercent; metrics.Read(percent) {
		runtime.GC()
	}
	runtime.KeepAlive(held)
}
