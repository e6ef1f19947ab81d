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
// of its throughput. With thousands of connections more lives, and five times as much would be wasted. A large heap is
// mostly the state of derivations, which has no pointers and costs a collection nothing.
const (
	mostGCPercent  = 400
	leastGCPercent = 25
	gcHeadroom     = 96 << 20 // bytes beyond which the percentage becomes smaller
	gcStep         = 25       // setting it stops every goroutine for a moment: small changes are not worth that
)

// gcPercent is the percentage for a heap of which live bytes live. The heap may also grow by the bytes that a collection scans.
func gcPercent(live, scanned uint64) int {
	headroom := max(gcHeadroom, min(scanned, live))
	return int(max(leastGCPercent, min(mostGCPercent, 100*headroom/max(live, 1)/gcStep*gcStep)))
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
		sizes := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(sizes)
		now := gcPercent(sizes[0].Value.Uint64(), sizes[1].Value.Uint64())
		if now != before {
			debug.SetGCPercent(now)
		}
		afterGC(now)
	}, percent)
}
