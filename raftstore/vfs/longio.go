package vfs

import "runtime"

// longIOBytes is the size from which a transfer takes much longer than waking a thread.
const longIOBytes = 256 << 10

// BeforeTransfer is called before a request reads or sends so many bytes.
//
// The thread that finds a ready socket runs its goroutine itself, and the Go runtime wakes no other thread to poll the
// network. While that thread waits for the disk, all other connections would wait for up to 10 ms, even on idle CPUs.
// Yielding wakes a thread, which then polls.
func BeforeTransfer(bytes int64) {
	if bytes >= longIOBytes {
		runtime.Gosched()
	}
}
