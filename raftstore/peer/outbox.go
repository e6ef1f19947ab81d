package peer

import (
	"net"
	"runtime"
	"sync"
	"time"
)

const (
	frameBytes  = 256 << 10 // the most of one message before another one gets its turn
	batchBytes  = 1 << 20   // at which no more frames are added to a write
	copiedBytes = 4 << 10   // parts up to this size are copied together: a vector of many small ones costs more
	scratchSize = 64 << 10
	// crowdedFor is the number of writes that let other senders go first, after a write has had several messages.
	crowdedFor = 4
	// writeTimeout is how long one write, of little more than batchBytes, may take.
	writeTimeout = 10 * time.Second
)

// message is what an outbox sends. Its parts are not copied, unless they are small, and must not change until the
// message is sent or withdrawn.
type message struct {
	header header // without size and total
	parts  [][]byte
	// sent is called when the message was handed to the operating system, or never will be, but not if it is withdrawn.
	// It must not block. May be nil.
	sent func()

	// stream is what the message must stay in order with: see turns. nil for nothing.
	stream any
	next   *message // behind this one in the stream

	total, rest int // bytes, and those that are not in a write yet
	begun       bool
	complete    bool // all of it is, or was, in a write
	inWrite     bool // a part of it is in the write that goes on
}

// outbox sends the messages of one connection, from one goroutine, and many with one system call. Safe for
// concurrent use.
type outbox struct {
	conn net.Conn

	mu      sync.Mutex // covers the fields below, and those of messages
	changed sync.Cond  // at every change of them that somebody may wait for
	urgent  []*message // sent before queue; they have no parts
	queue   turns
	writing []*message // those of the write that goes on
	closed  bool
}

func newOutbox(conn net.Conn) *outbox {
	o := &outbox{conn: conn}
	o.changed.L = &o.mu
	return o
}

// send reports whether the message will be sent, unless the connection fails.
func (o *outbox) send(m *message) bool {
	for _, p := range m.parts {
		m.total += len(p)
	}
	m.rest = m.total
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return false
	}
	if m.header.kind >= kindCancel {
		o.urgent = append(o.urgent, m)
	} else {
		o.queue.add(m)
	}
	o.changed.Broadcast()
	return true
}

// withdraw takes a message back if it is not sent as a whole. The outbox does not read its parts any more when it
// returns.
func (o *outbox) withdraw(m *message) (begun, complete bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for m.inWrite {
		o.changed.Wait()
	}
	if !m.complete {
		o.queue.remove(m)
	}
	return m.begun, m.complete
}

// isComplete reports whether the other end may have all of a message.
func (o *outbox) isComplete(m *message) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return m.complete
}

// run sends until the connection fails or the outbox is closed.
func (o *outbox) run() error {
	w := write{scratch: make([]byte, 0, scratchSize)}
	defer o.end()
	for o.fill(&w) {
		if err := o.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		rest := w.buffers // WriteTo consumes it
		if _, err := rest.WriteTo(o.conn); err != nil {
			return err
		}
		o.written(&w)
	}
	return nil
}

// close ends run, after the write that goes on.
func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	o.changed.Broadcast()
}

// end lets go of everything that is not sent.
func (o *outbox) end() {
	o.mu.Lock()
	o.closed = true
	left := o.queue.all() // has those of writing that are not complete
	for _, m := range o.writing {
		if m.inWrite = false; m.complete {
			left = append(left, m)
		}
	}
	o.urgent, o.queue, o.writing = nil, turns{}, nil
	o.changed.Broadcast()
	o.mu.Unlock()
	release(left)
}

func release(messages []*message) {
	for _, m := range messages {
		if m.sent != nil {
			m.sent()
		}
	}
}

// written ends a write that has succeeded.
func (o *outbox) written(w *write) {
	o.mu.Lock()
	complete := w.complete[:0]
	for _, m := range o.writing {
		if m.inWrite = false; m.complete {
			complete = append(complete, m)
		}
	}
	clear(o.writing)
	o.writing = o.writing[:0]
	o.changed.Broadcast()
	o.mu.Unlock()
	release(complete)
	clear(complete)
	w.complete = complete
}

// fill waits for messages and takes frames of them for the next write. It is false when the outbox is closed.
func (o *outbox) fill(w *write) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.urgent)+len(o.queue.heads) == 0 && !o.closed {
		o.changed.Wait()
	}
	if w.crowded > 0 && w.bytes < frameBytes {
		// The partitions of one request send at about the same time, but the first has woken this goroutine ahead of the others.
		o.mu.Unlock()
		runtime.Gosched()
		o.mu.Lock()
	}
	if o.closed {
		return false
	}
	w.reset()
	for len(o.urgent) > 0 && w.hasRoom() {
		w.add(o.urgent[0], 0)
		o.urgent = o.urgent[1:]
	}
	for len(o.queue.heads) > 0 && w.hasRoom() {
		m := o.queue.heads[0]
		w.add(m, min(m.rest, frameBytes))
		if !m.inWrite {
			m.inWrite = true
			o.writing = append(o.writing, m)
		}
		o.queue.pass()
	}
	if w.crowded = max(w.crowded-1, 0); len(o.writing) > 1 {
		w.crowded = crowdedFor
	}
	w.flush()
	return true
}

// write is a vector of frames: large parts as they are, everything else copied together into scratch.
type write struct {
	buffers  net.Buffers
	scratch  []byte
	copied   int // bytes of scratch that are in buffers
	bytes    int
	crowded  int        // see crowdedFor; reset keeps it
	complete []*message // of the last write; kept for its memory
}

func (w *write) reset() {
	clear(w.buffers)
	w.buffers, w.scratch, w.copied, w.bytes = w.buffers[:0], w.scratch[:0], 0, 0
}

// hasRoom reports whether there is room for a frame. A part that does not fit into scratch goes as it is.
func (w *write) hasRoom() bool {
	return w.bytes < batchBytes && cap(w.scratch)-len(w.scratch) >= headerSize
}

// add takes the next n bytes of a message.
func (w *write) add(m *message, n int) {
	h := m.header
	h.size, h.total = uint32(n), uint32(m.total)
	w.scratch = h.append(w.scratch)
	w.bytes += headerSize + n
	m.begun = true
	m.rest -= n
	m.complete = m.rest == 0
	for n > 0 {
		part := m.parts[0]
		if len(part) > n {
			part, m.parts[0] = part[:n], part[n:]
		} else {
			m.parts = m.parts[1:]
		}
		n -= len(part)
		if len(part) <= copiedBytes && len(part) <= cap(w.scratch)-len(w.scratch) {
			w.scratch = append(w.scratch, part...)
			continue
		}
		w.flush()
		w.buffers = append(w.buffers, part)
	}
}

// flush puts what was copied into the vector.
func (w *write) flush() {
	if len(w.scratch) > w.copied {
		w.buffers = append(w.buffers, w.scratch[w.copied:])
		w.copied = len(w.scratch)
	}
}
