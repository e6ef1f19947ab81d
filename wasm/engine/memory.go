package engine

import (
	"fmt"

	"github.com/tetratelabs/wazero/experimental"
)

// memory is the linear memory of one instance: address space for the limit is reserved at once, pages
// become usable as the module grows. Growing therefore neither copies nor moves, and pages that are never
// touched take no memory.
type memory struct {
	limit   uint64
	take    func(n int64) bool // of what all instances may have
	grown   func(delta int64)
	mapping []byte
	size    uint64
	beside  int64 // what the instance takes of the host's memory
	err     error // why the reservation failed
	refused bool  // take had no more, although the limit allowed it
	atLimit bool  // the current call has asked for more than the limit
}

var _ experimental.MemoryAllocator = (*memory)(nil)

// Allocate implements experimental.MemoryAllocator. wazero calls it once per instance.
func (m *memory) Allocate(_, max uint64) experimental.LinearMemory {
	m.limit = min(m.limit, max)
	if m.limit > 0 {
		m.mapping, m.err = reserve(int(m.limit))
	}
	return m
}

// Reallocate implements experimental.LinearMemory; nil refuses to grow.
func (m *memory) Reallocate(size uint64) []byte {
	if size > uint64(len(m.mapping)) {
		m.atLimit = true
		return nil
	}
	if size > m.size {
		if !m.take(int64(size - m.size)) {
			m.refused = true
			return nil
		}
		if err := commit(m.mapping[:size]); err != nil {
			m.take(-int64(size - m.size))
			m.err = fmt.Errorf("commit %d bytes: %w", size, err)
			return nil
		}
		m.grown(int64(size - m.size))
		m.size = size
	}
	return m.mapping[:size:size]
}

// denied reports whether the host withheld memory that the instance's own limit allows. A module may handle that by
// rejecting or dropping a record, so its result must not be used.
func (m *memory) denied() bool { return m.refused || m.err != nil }

// takeBeside sets how much the instance takes beside its linear memory; false when there is no room for it.
func (m *memory) takeBeside(n int64) bool {
	more := n - m.beside
	if more != 0 && !m.take(more) {
		m.refused = true
		return false
	}
	m.grown(more)
	m.beside = n
	return true
}

// Free implements experimental.LinearMemory.
func (m *memory) Free() {
	m.takeBeside(0)
	if m.mapping == nil {
		return
	}
	m.take(-int64(m.size))
	m.grown(-int64(m.size))
	m.err = unreserve(m.mapping)
	m.mapping, m.size = nil, 0
}
