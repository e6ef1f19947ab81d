package tier

import (
	"bytes"
	"context"
	"testing"
)

func TestOnlyReleasedBuffersAreReused(t *testing.T) {
	const size = BlockBytes + 1
	c := newCache(t.Context(), 2*(BlockBytes+bufferStep))
	t.Cleanup(c.wait)
	get := func(n byte) lease {
		for {
			l, again, err := c.get(cacheKey{position: int64(n)}, size, false, func(_ context.Context, buffer []byte) (content, error) {
				return content{block: append(buffer, bytes.Repeat([]byte{n}, size)...)}, nil
			})
			if check(t, err); again == nil {
				return l
			}
			<-again
		}
	}
	held, released := get(1), get(2)
	released.release()
	get(3).release() // evicts the held block
	if reused := get(4); &reused.block[0] != &released.block[0] {
		t.Error("the released buffer was not reused")
	}
	if n := bytes.Count(held.block, []byte{1}); n != size {
		t.Errorf("%d bytes of the held block were overwritten", size-n)
	}
}
