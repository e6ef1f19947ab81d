package firstgc

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func currentPercent() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// startAt gives the collector a known pace for the duration of a test.
func startAt(t *testing.T, pace int, gogc string) {
	t.Setenv("GOGC", gogc)
	Restore()
	before := debug.SetGCPercent(pace)
	t.Cleanup(func() { debug.SetGCPercent(before) })
}

func TestCollectionRestoresThePace(t *testing.T) {
	startAt(t, 100, "")
	postpone()
	for currentPercent() != 100 {
		runtime.GC()
	}
}

func TestLaterPaceIsKept(t *testing.T) {
	startAt(t, 100, "")
	restore := postpone()
	restore()
	debug.SetGCPercent(250)
	restore() // as the first collection does
	if got := currentPercent(); got != 250 {
		t.Errorf("the pace is %d percent, want 250", got)
	}
}

func TestGOGCIsRespected(t *testing.T) {
	startAt(t, 50, "50")
	defer postpone()()
	if got := currentPercent(); got != 50 {
		t.Errorf("the pace is %d percent, want 50", got)
	}
}
