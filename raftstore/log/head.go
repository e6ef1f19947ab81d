package log

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// head is the writable end of a log: the active segment and the write lock.
type head struct {
	failure
	kept atomic.Int64 // see allocator.KeepRoom

	// mu covers the fields below and the right to write to the active segment. StoreLogs holds it during its write and
	// sync, so that entries reach the disk in order. State of other types that must change together with the active
	// segment is under mu too. In all of them, a method whose name ends in Locked requires mu.
	mu      sync.Mutex
	closed  bool
	active  *segment     // nil while the log has no segment; the log holds a reference to it
	file    vfs.File     // of the active segment
	padding padding      // of the active segment
	pending *segmentTail // of the active segment, with frames that readers do not see yet; nil if none

	// tasks counts the background work that Close waits for. It is added to under mu, and only while the log is open.
	tasks sync.WaitGroup
}

// usableLocked returns why nothing may be written, or nil.
func (h *head) usableLocked() error {
	if h.closed {
		return ErrClosed
	}
	return h.Failed()
}

// writtenLocked returns the active segment's tail including frames that are not published.
func (h *head) writtenLocked() *segmentTail {
	if h.pending != nil {
		return h.pending
	}
	return h.active.tail.Load()
}

// resumeLocked makes a segment that has entries the active one. The log's reference to it exists already.
func (h *head) resumeLocked(s *segment, file vfs.File) {
	h.active, h.file, h.padding = s, file, paddingFrom(s.tail.Load().size)
}

// releaseLocked ends the log's reference to the active segment, if there is one.
func (h *head) releaseLocked() {
	if h.active != nil {
		h.active.release()
		h.active, h.file = nil, nil
	}
}

// failure records the error that stopped a log. It needs no lock.
type failure struct {
	cause  atomic.Pointer[error]  // set once
	report func(cause, err error) // called for the first failure; err wraps ErrFailed and cause
}

// Failed returns the error that stopped the log, which wraps ErrFailed, or nil.
func (f *failure) Failed() error {
	if err := f.cause.Load(); err != nil {
		return *err
	}
	return nil
}

// fail stops the log for good and returns the error to report, which is that of the first failure. It is
// called with head.mu held or without.
func (f *failure) fail(cause error) error {
	err := fmt.Errorf("%w: %w", ErrFailed, cause)
	if !f.cause.CompareAndSwap(nil, &err) {
		return f.Failed()
	}
	f.report(cause, err)
	return err
}

// startUncertain handles a failed replacement of the start file. A lack of space means that nothing happened.
// After any other error it is unknown which of the two files a crash would leave: the log fails.
func (f *failure) startUncertain(err error) error {
	if full := diskFull(err); errors.Is(full, ErrDiskFull) {
		return full
	}
	return f.fail(err)
}
