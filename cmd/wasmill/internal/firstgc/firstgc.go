// Package firstgc postpones the first garbage collection of a process until its heap has 16 MiB. Libraries allocate 7 MiB
// while they initialize, and collecting that would take a quarter of the CPU time of a short command.
//
// Go initializes a package after its imports, so this one must import little in order to precede those libraries.
package firstgc

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
)

// percent scales the heap size of the first collection, which is 4 MiB at 100.
const percent = 400

var restore = postpone()

// Restore returns the collector to its default pace, which the first collection also does. Call it before setting another pace.
func Restore() { restore() }

func postpone() (restore func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	before := debug.SetGCPercent(percent)
	restore = sync.OnceFunc(func() { debug.SetGCPercent(before) })
	runtime.AddCleanup(new([64]byte), func(f func()) { f() }, restore) // a smaller object may share memory with a live one
	return restore
}
