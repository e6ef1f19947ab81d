// Package wakeups lets tests see whether a call wakes a thread to poll the network, which it does by starting a goroutine.
package wakeups

import "runtime/metrics"

// During counts the goroutines that the process starts during a call.
func During(call func()) uint64 {
	created := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
	metrics.Read(created)
	before := created[0].Value.Uint64()
	call()
	metrics.Read(created)
	return created[0].Value.Uint64() - before
}
