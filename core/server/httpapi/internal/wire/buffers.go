package wire

import (
	"io"
	"math/bits"
	"sync"
)

// Buffers come in powers of two from 4 KiB on. A buffer that outgrew the largest class is left to
// the garbage collector.
const (
	minClassBits = 12
	maxClassBits = 26
	classes      = maxClassBits - minClassBits + 1
)

// Buffer is a pooled byte slice. It has one owner at a time, who calls free once.
type Buffer struct {
	B []byte
}

var bufferPools [classes]sync.Pool

// classOf is the smallest class that holds n bytes; it may be beyond the last one that is pooled.
func classOf(n int) int {
	if n <= 1<<minClassBits {
		return 0
	}
	return bits.Len(uint(n-1)) - minClassBits
}

func classSize(class int) int { return 1 << (class + minClassBits) }

// newBuffer gives an empty buffer with room for n bytes.
func newBuffer(n int) *Buffer {
	class := classOf(n)
	if class < classes {
		if v, ok := bufferPools[class].Get().(*Buffer); ok {
			return v
		}
	}
	return &Buffer{B: make([]byte, 0, classSize(class))}
}

// free gives the buffer back; its bytes must not be used afterwards.
func (b *Buffer) free() {
	// The largest class that the capacity fills: append may have grown it to any size.
	class := bits.Len(uint(cap(b.B))) - 1 - minClassBits
	if class < 0 || class >= classes {
		return
	}
	b.B = b.B[:0]
	bufferPools[class].Put(b)
}

// BufferSize returns the memory that a buffer for n bytes occupies.
func BufferSize(n int) int { return classSize(classOf(n)) }

// bufferWriter lets a buffer be written to.
type bufferWriter Buffer

var _ io.Writer = (*bufferWriter)(nil)

func (w *bufferWriter) Write(p []byte) (int, error) {
	w.B = append(w.B, p...)
	return len(p), nil
}
