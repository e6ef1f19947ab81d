package backup

import "context"

const (
	bufferCount = 2 * Parallelism
	// bufferBytes holds a chunk, unless its last entry is large.
	bufferBytes = 7 << 20
)

// buffers bounds the chunks in memory. A buffer is not returned after an error that ends the whole command.
type buffers chan []byte

func newBuffers() buffers {
	b := make(buffers, bufferCount)
	for range bufferCount {
		b <- nil
	}
	return b
}

func (b buffers) take(ctx context.Context) ([]byte, error) {
	select {
	case buffer := <-b:
		if buffer == nil {
			buffer = make([]byte, 0, bufferBytes)
		}
		return buffer, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (b buffers) put(buffer []byte) { b <- buffer[:0] }
