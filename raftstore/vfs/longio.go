package vfs

// longIOBytes is the size from which a transfer takes much longer than waking a thread.
const longIOBytes = 256 << 10

// BeforeTransfer is called before a request reads so many bytes; see wakePoller.
func BeforeTransfer(bytes int64) {
	if bytes >= longIOBytes {
		wakePoller()
	}
}

// BeforeSend is called before a request passes the bytes between two positions of a file to sendfile; see wakePoller.
// Unlike a read, sendfile cannot be asked not to wait for the disk.
func BeforeSend(f File, from, to int64) {
	if to-from >= longIOBytes || !Cached(f, from, to) {
		wakePoller()
		return
	}
	// Cached also counts the pages that a readahead is still filling. A read wakes the poller before it waits for them.
	_, _ = f.ReadAt(make([]byte, 1), to-1) // sendfile reports errors
}

// wakePoller precedes a system call that can take long.
//
// The thread that finds a ready socket runs its goroutine itself, and the Go runtime wakes no other thread to poll the
// network. While that thread waits for the disk, all other connections would wait for up to 10 ms, even on idle CPUs.
// A new goroutine wakes a thread if a CPU is idle, and that thread then polls. Yielding would do the same, but on busy CPUs
// it would also put the caller behind all runnable goroutines.
func wakePoller() { go func() {}() }
