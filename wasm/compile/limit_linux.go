package compile

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// attributes give the child a process group of its own, and end it when this process ends, whatever ends it.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// limitMemory allows more bytes of address space: Go reserves much at its start, and the race detector far more.
func limitMemory(more uint64) error {
	// Best effort: if the cgroup runs out of memory, the kernel should kill the compiler and not the broker.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return err
	}
	var pages uint64
	if _, err := fmt.Sscan(string(text), &pages); err != nil {
		return fmt.Errorf("/proc/self/statm: %w", err)
	}
	most := pages*uint64(os.Getpagesize()) + more
	return setLimit(unix.RLIMIT_AS, most, most)
}
