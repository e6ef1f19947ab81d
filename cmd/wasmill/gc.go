package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/firstgc"
)

// How much the heap may grow before Go collects again. What lives of a broker is small, as records pass through buffers
// that are used again: at Go's own 100 percent one with 10 MB would collect dozens of times a second, which took a fifth
// of its throughput. With thousands of connections more lives, and five times as much would be wasted.
const (
	mostGCPercent  = 400
	leastGCPercent = 100
	gcHeadroom     = 96 << 20 // bytes beyond which the percentage becomes smaller
	gcStep         = 25       // setting it stops every goroutine for a moment: small changes are not worth that
)

// gcPercent is the percentage for a heap of which live bytes live.
func gcPercent(live uint64) int {
	return int(max(leastGCPercent, min(mostGCPercent, 100*gcHeadroom/max(live, 1)/gcStep*gcStep)))
}

// tuneGC adapts the percentage after every collection. It leaves the choice to GOGC where that is set.
func tuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	firstgc.Restore()
	debug.SetGCPercent(mostGCPercent)
	afterGC(mostGCPercent)
}

// afterGC sets the percentage once a collection has ended, and again after each that follows. Go has no other call for that
// than the cleanup of an object that nobody refers to.
func afterGC(percent int) {
	type unused struct{ _ [64]byte } // smaller ones may share their memory with others, which live on
	runtime.AddCleanup(new(unused), func(before int) {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		now := gcPercent(live[0].Value.Uint64())
		if now != before {
			debug.SetGCPercent(now)
		}
		afterGC(now)
	}, percent)
}
