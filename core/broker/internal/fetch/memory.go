package fetch

import (
	"sync"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/raftstore/log"
)

// maxKeptBuffer is the largest buffer that is kept for the next answer.
const maxKeptBuffer = 8 << 20

// buffers are the memory of fetch answers.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// keepBuffer gives a buffer back, unless it has become too large to keep.
func keepBuffer(buf *[]byte) {
	if cap(*buf) <= maxKeptBuffer {
		buffers.Put(buf)
	}
}

// answerMemory is a fetch's answer with the memory that it holds until it is released.
type answerMemory struct {
	response FetchResponse
	budget   *admission.Budget
	buffers  []*[]byte
	spans    []*log.Spans
	one      [1]*[]byte // for the usual answer, of one partition
}

func newAnswerMemory(budget *admission.Budget, partitions int) *answerMemory {
	m := &answerMemory{budget: budget}
	m.buffers = m.one[:0]
	m.response = FetchResponse{Partitions: make([]FetchedPartition, partitions), release: m.release}
	return m
}

// buffer is memory for one partition's batches.
func (m *answerMemory) buffer() *[]byte {
	buf := buffers.Get().(*[]byte)
	m.buffers = append(m.buffers, buf)
	return buf
}

// findSpans fills in a partition's part without reading its batches, and reports whether that was possible.
func (m *answerMemory) findSpans(c *cursor, limit int, verified bool, out *FetchedPartition) bool {
	if c.err != nil || c.through != nil {
		return false
	}
	spans, bounds := c.source().Spans(c.at, limit, verified)
	if spans == nil {
		return false
	}
	m.spans = append(m.spans, spans)
	out.spans, out.HighWatermark, out.LogStartOffset, out.NextOffset = spans, bounds.HighWatermark, bounds.LogStart, spans.Next
	return true
}

func (m *answerMemory) release() {
	for _, spans := range m.spans {
		spans.Close()
	}
	for _, buf := range m.buffers {
		keepBuffer(buf)
	}
	m.budget.Release(m.response.Held)
}

// settle brings what is held for an answer from share to what it has, and returns what is held then. What
// was not there to be read does not stay reserved while the answer waits for its reader. An answer has more
// than its share when its first batch is larger than what was asked for: the rest is taken if there is room,
// and not waited for, since whoever holds memory must not wait for more.
func settle(answers *admission.Budget, share, bytes int64) (held int64) {
	bytes = answers.Clip(bytes)
	switch more := bytes - share; {
	case more <= 0:
		answers.Release(-more)
	case !answers.TryAcquire(more):
		return share
	}
	return bytes
}

// memoryFor is what a request takes its memory from: a pipeline's part when there is one among its cursors.
func (r *Reader) memoryFor(cursors []cursor) *admission.Budget {
	for i := range cursors {
		if c := &cursors[i]; c.guests != nil && c.err == nil {
			return c.guests.Answers
		}
	}
	return r.Answers
}
