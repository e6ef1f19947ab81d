package log

import "sync"

// readCursor remembers the place of a frame that is likely to be read next. A search from the sparse index would read up to
// indexInterval bytes before it. A segment pointer identifies one description of a file: after a truncation it matches none.
type readCursor struct {
	mu    sync.Mutex // covers the fields below
	seg   *segment
	start scanStart
}

// advance returns the cursor's place if it lies after start and has not passed the wanted frame. Otherwise it returns start.
func (c *readCursor) advance(s *segment, start scanStart, notPassed func(scanStart) bool) scanStart {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seg == s && c.start.pos > start.pos && notPassed(c.start) {
		return c.start
	}
	return start
}

func (c *readCursor) set(s *segment, start scanStart) {
	c.mu.Lock()
	c.seg, c.start = s, start
	c.mu.Unlock()
}
