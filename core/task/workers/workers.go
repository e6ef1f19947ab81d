// Package workers runs the parts of a request side by side, with few goroutines.
package workers

import (
	"sync"
	"sync/atomic"
)

// Each calls f for 0 to n-1, starting in order and at most limit at a time. The caller's goroutine is one of the workers.
func Each(n, limit int, f func(i int)) {
	if n == 1 {
		f(0)
		return
	}
	var next atomic.Int64
	work := func() {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			f(i)
		}
	}
	var others sync.WaitGroup
	defer others.Wait()
	for range min(n, limit) - 1 {
		others.Go(func() {
			GrowStack()
			work()
		})
	}
	work()
}

// GrowStack gives a new goroutine the stack that an append needs. Go would otherwise double it several times, and walk all
// frames each time.
//
//go:noinline
func GrowStack() {
	var frame [12 << 10]byte
	keep(frame[:])
}

//go:noinline
func keep([]byte) {}
