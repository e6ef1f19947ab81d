package wire

import "github.com/wasmill/wasmill/core/guard/admission"

// uncountedText is the response buffer that counts as connection overhead. It lets readers of small records make
// progress while the budget is full.
const uncountedText = 64 << 10

// TextMemory grows a call's response buffer for records rendered as JSON, and acquires the memory before allocating
// it. When there is none, the response ends after the records that fit.
type TextMemory struct {
	out      *Buffer           // the response buffer
	maxBytes int               // of a JSON response
	budget   *admission.Budget // the budget for responses, or the streams' part of it
	held     int64
	covered  int  // bytes of the response that are accounted for
	records  int  // rendered so far
	refused  bool // a record was left out for lack of memory
}

// Expect makes room for n more bytes, if the budget has plenty, to save growing in steps.
func (m *TextMemory) Expect(dst []byte, n int) []byte {
	if size := min(len(dst)+n, m.maxBytes); size > m.covered && m.budget.Fits(4*int64(size)) {
		dst, _ = m.grow(dst, size)
	}
	return dst
}

// Admit makes room in dst for a record of about n bytes, or reports that the response must end before it.
func (m *TextMemory) Admit(dst []byte, n int) (_ []byte, ok bool) {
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
func (m *TextMemory) grow(dst []byte, size int) ([]byte, bool) {
	size = classSize(classOf(size))
	if size > uncountedText {
		need, spare := min(int64(size), m.budget.Limit()/2), int64(0)
		if m.records > 0 {
			if need < int64(size) || size >= 2*m.maxBytes {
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
	out, spare := m.out, newBuffer(size)
	out.B, spare.B = append(spare.B, dst...), out.B
	spare.free()
	return out.B, true
}

// Refused reports whether a record was left out for lack of memory.
func (m *TextMemory) Refused() bool { return m.refused }

// Starved reports that there were records, but no memory for even the first.
func (m *TextMemory) Starved() bool { return m.refused && m.records == 0 }

// settle returns how many of n response bytes are not yet accounted for. It refuses a starved response.
func (m *TextMemory) settle(n int) (int, error) {
	if m.Starved() {
		return 0, m.budget.Refusal(nil)
	}
	covered := min(n, m.covered)
	m.covered -= covered
	return n - covered, nil
}

// Release returns the memory to the budget. The buffer must be freed too.
func (m *TextMemory) Release() {
	if m.held > 0 {
		m.budget.Release(m.held)
	}
	*m = TextMemory{out: m.out, maxBytes: m.maxBytes, budget: m.budget}
}
