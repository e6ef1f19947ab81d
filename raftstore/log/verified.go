package log

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// verifiedFor is how long batches count as intact after they were written or their checksums were verified.
const verifiedFor = 10 * time.Second

// verifiedRange is a segment's range of offsets whose pages in the page cache are known to be intact. The range ends
// when the file changes other than by an append, when its pages leave the cache, and after verifiedFor.
//
// There is one range, and a read before it replaces it. The readahead of that read may have reloaded evicted pages of
// the range from the disk. Safe for concurrent use.
type verifiedRange struct {
	wanted atomic.Bool // a reader has asked for the range, so appends maintain it

	mu          sync.Mutex
	first, next int64     // guarded by mu
	changed     int64     // guarded by mu; the file's vfs.ChangeTime
	expires     time.Time // guarded by mu
}

// beforeWrite returns the value for afterWrite. It is 0 if the append is not tracked: a small one starts no range.
func (v *verifiedRange) beforeWrite(f vfs.File, size int64) int64 {
	if !v.wanted.Load() || size < spanBytesPerRead && !v.current() {
		return 0
	}
	return vfs.ChangeTime(f)
}

func (v *verifiedRange) current() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return time.Now().Before(v.expires)
}

// afterWrite adds the offsets of an append.
func (v *verifiedRange) afterWrite(f vfs.File, before, first, next int64) {
	if before != 0 {
		v.add(first, next, before, vfs.ChangeTime(f))
	}
}

// add adds offsets that were written or verified. before and after are the file's change times; for a read, both are
// the time from before the read.
func (v *verifiedRange) add(first, next, before, after int64) {
	if after == 0 || first >= next {
		return
	}
	now := time.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	switch current := now.Before(v.expires); {
	case current && before == v.changed && v.first <= first && first <= v.next:
		v.next, v.changed = max(v.next, next), after
	case current && after < v.changed && next >= v.first: // an append has overtaken this read
	default:
		v.first, v.next, v.changed, v.expires = first, next, after, now.Add(verifiedFor)
	}
}

// end returns the offset after the intact batches that start with the one at offset, or offset if there are none. It
// vouches only for the bytes of the file between the positions from and to.
func (v *verifiedRange) end(f vfs.File, offset, from, to int64) int64 {
	v.wanted.Store(true)
	v.mu.Lock()
	first, next, changed, expires := v.first, v.next, v.changed, v.expires
	v.mu.Unlock()
	if offset < first || offset >= next || !time.Now().Before(expires) || vfs.ChangeTime(f) != changed {
		return offset
	}
	if !vfs.Cached(f, from, to) {
		v.clear()
		return offset
	}
	return next
}

func (v *verifiedRange) clear() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expires = time.Time{}
}
