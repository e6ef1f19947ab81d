package httpapi

import (
	"github.com/wasmill/wasmill/core/admission"
	"github.com/wasmill/wasmill/core/record"
)

// uncountedText is the response buffer that counts as connection overhead. It lets readers of small records make
// progress while the budget is full.
const uncountedText = 64 << 10

// textMemory grows a call's response buffer for records rendered as JSON, and acquires the memory before allocating
// it. When there is none, the response ends after the records that fit.
type textMemory struct {
	call    *call
	budget  *admission.Budget // the budget for responses, or the streams' part of it
	held    int64
	covered int  // bytes of the response that are accounted for
	records int  // rendered so far
	refused bool // a record was left out for lack of memory
}

// textSize estimates the JSON form of a record. Escapes can make it longer; the excess is counted afterwards.
func textSize(r *record.Record) int {
	const perRecord, perHeader = 192, 32
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += perHeader + len(h.Key) + len(h.Value)
	}
	return perRecord + n + n/3
}

// expect makes room for n more bytes, if the budget has plenty, to save growing in steps.
func (m *textMemory) expect(dst []byte, n int) []byte {
	if size := min(len(dst)+n, m.call.s.opts.MaxJSONBytes); size > m.covered && m.budget.Fits(4*int64(size)) {
		dst, _ = m.grow(dst, size)
	}
	return dst
}

// admit makes room in dst for a record of about n bytes, or reports that the response must end before it.
func (m *textMemory) admit(dst []byte, n int) (_ []byte, ok bool) {
	if size := len(dst) + n; size > m.covered {
		if dst, ok = m.grow(dst, size); !ok {
			m.refused = true
			return dst, false
		}
	}
	m.records++
	return dst, true
}

// grow moves dst, the contents of the call's buffer, to a buffer of at least size bytes. Only the first record may
// exceed the limits, so that every record can be read.
func (m *textMemory) grow(dst []byte, size int) ([]byte, bool) {
	size = classSize(classOf(size))
	if size > uncountedText {
		need, spare := min(int64(size), m.budget.Limit()/2), int64(0)
		if m.records > 0 {
			if need < int64(size) || size >= 2*m.call.s.opts.MaxJSONBytes {
				return dst, false
			}
			spare = need
		}
		if need > m.held && !m.budget.Overdraw(need-m.held, spare) {
			return dst, false
		}
		m.held = max(m.held, need)
	}
	m.covered = size
	if size <= cap(dst) {
		return dst, true
	}
	out, spare := m.call.out, newBuffer(size)
	out.b, spare.b = append(spare.b, dst...), out.b
	spare.free()
	return out.b, true
}

// starved reports that there were records, but no memory for even the first.
func (m *textMemory) starved() bool { return m.refused && m.records == 0 }

// settle returns how many of n response bytes are not yet accounted for. It refuses a starved response.
func (m *textMemory) settle(n int) (int, error) {
	if m.starved() {
		return 0, m.budget.Refusal(nil)
	}
	covered := min(n, m.covered)
	m.covered -= covered
	return n - covered, nil
}

// release returns the memory to the budget. The buffer must be freed too.
func (m *textMemory) release() {
	if m.held > 0 {
		m.budget.Release(m.held)
	}
	*m = textMemory{call: m.call, budget: m.budget}
}
