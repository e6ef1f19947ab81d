//go:build unix

package compile

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// niceness lets requests go before compilations where the processors are busy.
const niceness = 5

// limit holds this process to l from now on.
func limit(l Limits) error {
	signal.Ignore(unix.SIGXFSZ) // a write fails instead
	spent := make(chan os.Signal, 1)
	signal.Notify(spent, unix.SIGXCPU)
	go func() {
		<-spent
		fmt.Fprintf(os.Stderr, "it takes more than %v of CPU time to compile\n", l.CPU)
		os.Exit(exitLimit) //nolint:forbidigo // nothing else runs in this process
	}()
	// Best effort: a seccomp filter may forbid the call, and the priority may be lower already.
	_ = unix.Setpriority(unix.PRIO_PGRP, 0, niceness) // of every thread: the group is this process
	seconds := uint64(max(l.CPU/time.Second, 1))
	return errors.Join(
		setLimit(unix.RLIMIT_CPU, seconds, seconds+5),
		setLimit(unix.RLIMIT_FSIZE, uint64(l.CodeBytes), uint64(l.CodeBytes)),
		setLimit(unix.RLIMIT_CORE, 0, 0),
		limitMemory(uint64(l.MemoryBytes)),
	)
}

func setLimit(resource int, soft, hard uint64) error {
	var now unix.Rlimit
	if err := unix.Getrlimit(resource, &now); err != nil {
		return err
	}
	return unix.Setrlimit(resource, &unix.Rlimit{Cur: min(soft, now.Max), Max: min(hard, now.Max)})
}

func tooLarge(err error) bool { return errors.Is(err, unix.EFBIG) }
