// Package recycle reuses the memory of replicated entries, which several goroutines read for unknown periods.
//
// Each reader holds a reference. A reference that is never released is harmless: the garbage collector then frees the
// buffer. Error paths rely on that, and release nothing.
package recycle

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"weak"
)

// Smaller buffers are cheap to allocate, and larger ones are rare.
const minBits, maxBits = 11, 22

// triedClasses lets an entry take an idle buffer of up to three times its size, because sizes drift with the load.
const triedClasses = 3

// pools has two size classes for each power of two. Their elements are weak pointers: idle buffers would otherwise count as live
// memory, and the heap would grow to twice the sum of the peaks of all classes.
var pools [2 * (maxBits - minBits)]sync.Pool

// Buffer counts the references to reusable memory. A nil Buffer stands for memory that is not reused. Safe for concurrent use.
type Buffer struct {
	data       []byte
	pool       *sync.Pool
	self       *weak.Pointer[Buffer]
	references atomic.Int32
}

// Get returns n bytes of arbitrary content, and one reference to them.
func Get(n int) ([]byte, *Buffer) {
	if n <= 1<<minBits || n > 1<<maxBits {
		return make([]byte, n), nil
	}
	shift := bits.Len(uint(n-1)) - 2
	steps := (n-1)>>shift + 1 // 3 or 4
	class := 2*(shift+1-minBits) + steps - 3
	var b *Buffer
	for c := class; b == nil && c < min(class+triedClasses, len(pools)); c++ {
		b = takeIdle(&pools[c])
	}
	if b == nil {
		b = &Buffer{data: make([]byte, steps<<shift), pool: &pools[class]}
		b.self = new(weak.Make(b))
	}
	b.references.Store(1)
	return b.data[:n:n], b
}

func takeIdle(pool *sync.Pool) *Buffer {
	for {
		idle, ok := pool.Get().(*weak.Pointer[Buffer])
		if !ok {
			return nil
		}
		if b := idle.Value(); b != nil {
			return b
		}
	}
}

// Retain adds a reference. An existing one must stay valid during the call.
func (b *Buffer) Retain() {
	if b != nil && b.references.Add(1) <= 1 {
		panic("recycle: a released buffer was retained")
	}
}

// Release ends a reference. After the last one, the memory may be overwritten.
func (b *Buffer) Release() {
	if b == nil {
		return
	}
	switch left := b.references.Add(-1); {
	case left < 0:
		panic("recycle: a buffer was released too often")
	case left == 0:
		spoil(b.data)
		b.pool.Put(b.self)
	}
}

// Size returns the memory that a reference keeps in use, or 0 for a nil Buffer.
func (b *Buffer) Size() int {
	if b == nil {
		return 0
	}
	return len(b.data)
}

// References returns the current number of references.
func (b *Buffer) References() int { return int(b.references.Load()) }

// Buffers has one reference to each of its elements.
type Buffers []*Buffer

// Add takes over a reference.
func (all *Buffers) Add(b *Buffer) {
	if b != nil {
		*all = append(*all, b)
	}
}

// Retain adds a reference to each buffer.
func (all Buffers) Retain() {
	for _, b := range all {
		b.Retain()
	}
}

// Release ends a reference to each buffer.
func (all Buffers) Release() {
	for _, b := range all {
		b.Release()
	}
}
