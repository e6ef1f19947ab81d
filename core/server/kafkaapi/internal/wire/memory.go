package wire

import (
	"context"
	"math/bits"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// freeBytes is what a request that is not pipelined may take outside the budget, so that heartbeats pass when
	// producers fill it.
	freeBytes = 16 << 10
	// elementBytes estimates a decoded array element and its part of the response.
	elementBytes = 256
	// memoryWait is how long a request waits for memory before its connection is closed.
	memoryWait = 15 * time.Second

	// A frame above 1<<alwaysPooledBits is pooled only if the budget holds four: the pools are outside it.
	alwaysPooledBits, maxPooledBits = 24, 26
)

// framePools has a pool of *[]byte for each power of two.
var framePools [maxPooledBits + 1]sync.Pool

// frameMemory is a request's frame and its share of the budget.
type frameMemory struct {
	budget *admission.Budget
	// overdraft is a semaphore that lets one frame of the server grow beyond the budget. Otherwise partly read frames
	// could fill it and wait for each other.
	overdraft chan struct{}
	overdrawn bool
	pipelined bool                // only these frames are pooled: other handlers may keep a part
	waiting   func(time.Duration) // is told for how long a pipelined frame has waited; may be nil
	data      []byte
	pooled    *[]byte
	held      int64
}

// hold raises the share to n bytes. The protocol has no way to refuse an unread request, so it waits.
func (m *frameMemory) hold(ctx context.Context, n int) error {
	more := m.budget.Clip(int64(n)) - m.held
	if more <= 0 || m.overdrawn || !m.pipelined && n <= freeBytes {
		return nil
	}
	began := time.Now()
	for retry := backoff.New(time.Millisecond, 50*time.Millisecond); !m.budget.TryAcquire(more); {
		if m.held > 0 {
			select {
			case m.overdraft <- struct{}{}:
				m.overdrawn = true
				return nil
			default:
			}
		}
		if m.pipelined && m.waiting != nil {
			m.waiting(time.Since(began))
		}
		if !retry.Wait(ctx.Done()) || time.Since(began) > memoryWait {
			return m.budget.Refusal(ctx.Err())
		}
	}
	m.held += more
	return nil
}

// classOf returns the pool for a frame of n bytes.
func (m *frameMemory) classOf(n int) (class int, pooled bool) {
	class = bits.Len(uint(n - 1))
	return class, m.pipelined && class <= maxPooledBits && (class <= alwaysPooledBits || 4<<class <= m.budget.Limit())
}

// recentSize returns the size of a frame, or a fading part of the earlier value: pipelined requests are large and small by turns.
func recentSize(size, earlier int, after time.Duration) int {
	if after > earnedFor {
		return size
	}
	return max(size, earlier-earlier/8)
}

// begin returns the first part of a frame that comes some time after an earlier one. A part above firstPart never waits for memory.
func (m *frameMemory) begin(size, earlier int, after time.Duration) int {
	part := min(size, earlier*earnedGrowth)
	if part <= firstPart || after > earnedFor {
		return firstPart
	}
	share := int64(part)
	if class, pooled := m.classOf(part); pooled {
		share = 1 << class
	}
	if share = m.budget.Clip(share); !m.budget.TryAcquire(share) {
		return firstPart
	}
	m.held = share
	return part
}

// grow extends the frame to n bytes.
func (m *frameMemory) grow(ctx context.Context, n int) error {
	class, pooled := m.classOf(n)
	if !pooled {
		err := m.hold(ctx, n)
		if err == nil {
			m.replace(make([]byte, n), nil)
		}
		return err
	}
	if err := m.hold(ctx, 1<<class); err != nil {
		return err
	}
	buf, ok := framePools[class].Get().(*[]byte)
	if !ok {
		buf = new(make([]byte, 1<<class))
	}
	m.replace((*buf)[:n], buf)
	return nil
}

func (m *frameMemory) replace(data []byte, pooled *[]byte) {
	copy(data, m.data)
	if m.pooled != nil {
		framePools[bits.Len(uint(len(*m.pooled)-1))].Put(m.pooled)
	}
	m.data, m.pooled = data, pooled
}

// release is idempotent.
func (m *frameMemory) release() {
	m.replace(nil, nil)
	m.budget.Release(m.held)
	if m.overdrawn {
		<-m.overdraft
	}
	m.held, m.overdrawn = 0, false
}
