package state

import "math/bits"

const (
	// Each doubling of the size has 1<<classBits classes, so that a block wastes at most a quarter of its size.
	classBits = 2
	// Capacities are multiples of 1<<unitBits.
	unitBits = 4

	minChunkBytes, maxChunkBytes = 1 << 10, 64 << 10
)

// block is a key or a value in an arena. The zero block is an absent value.
type block struct{ chunk, offset, size uint32 }

func (b block) present() bool { return b.size > 0 }

// arena holds keys and values in a few large allocations, which the garbage collector does not scan. It reuses released blocks,
// and never shrinks.
type arena struct {
	chunks [][]byte
	rest   block     // the unused end of a chunk
	free   [][]block // by class
	held   int       // the size of all chunks
	used   int       // the capacity of the blocks that are not released
}

// classOf returns the smallest class that has room for a size, and its capacity.
func classOf(size int) (class, capacity int) {
	shift := max(bits.Len(uint(size-1))-1-classBits, unitBits)
	steps := (size-1)>>shift + 1
	return (shift-unitBits)<<classBits + steps, steps << shift
}

// bytes returns nil for an absent value.
func (a *arena) bytes(b block) []byte {
	if !b.present() {
		return nil
	}
	return a.chunks[b.chunk][b.offset:][:b.size:b.size]
}

// add returns a block with the bytes of head and body.
func (a *arena) add(head, body []byte) block {
	size := len(head) + len(body)
	if size == 0 {
		return block{}
	}
	b := a.take(size)
	b.size = uint32(size)
	to := a.bytes(b)
	copy(to[copy(to, head):], body)
	return b
}

func (a *arena) take(size int) block {
	class, capacity := classOf(size)
	a.used += capacity
	if class < len(a.free) && len(a.free[class]) > 0 {
		list := a.free[class]
		a.free[class] = list[:len(list)-1]
		return list[len(list)-1]
	}
	if int(a.rest.size) < capacity {
		shared := min(max(a.held/4, minChunkBytes), maxChunkBytes)
		if capacity > shared/4 {
			return a.addChunk(capacity)
		}
		a.rest = a.addChunk(shared)
	}
	b := a.rest
	a.rest.offset, a.rest.size = b.offset+uint32(capacity), b.size-uint32(capacity)
	return b
}

func (a *arena) addChunk(size int) block {
	a.chunks, a.held = append(a.chunks, make([]byte, size)), a.held+size
	return block{chunk: uint32(len(a.chunks) - 1), size: uint32(size)}
}

// release lets add reuse a block.
func (a *arena) release(b block) {
	if !b.present() {
		return
	}
	class, capacity := classOf(int(b.size))
	for len(a.free) <= class {
		a.free = append(a.free, nil)
	}
	a.free[class], a.used = append(a.free[class], b), a.used-capacity
}
