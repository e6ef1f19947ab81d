package compile

import (
	"context"
	"fmt"
	"os"
	"runtime/metrics"
	"time"
)

// Within returns a Process.Fill whose processes together use at most totalBytes of memory. Two run at a time if
// each can have 1 GiB; otherwise one.
func Within(totalBytes int64) func(context.Context, Job) error {
	processes := min(max(totalBytes>>30, 1), 2)
	each := totalBytes / processes
	p := Process{Limits: Limits{ResidentBytes: each, MemoryBytes: max(each, DefaultLimits().MemoryBytes)}}
	running := make(chan struct{}, processes)
	return func(ctx context.Context, job Job) error {
		select {
		case running <- struct{}{}:
		case <-ctx.Done():
			return fmt.Errorf("compile: %w", ctx.Err())
		}
		defer func() { <-running }()
		return p.Fill(ctx, job)
	}
}

// watchMemory ends the child process when it uses more than limit bytes. RLIMIT_AS cannot enforce a small limit,
// because Go and the C library reserve address space in steps of 64 MiB.
func watchMemory(limit int64) {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	for range time.Tick(5 * time.Millisecond) {
		metrics.Read(samples)
		if samples[0].Value.Uint64()-samples[1].Value.Uint64() > uint64(limit) {
			fmt.Fprintf(os.Stderr, "out of memory: compiling it needs more than %d MiB; "+
				"use a smaller module or raise the broker's --compile-memory-bytes\n", limit>>20)
			os.Exit(exitLimit) //nolint:forbidigo // nothing else runs in this process
		}
	}
}
