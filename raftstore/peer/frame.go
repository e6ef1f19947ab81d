package peer

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// MaxPayload is the most bytes that a call, or its answer, may have: the largest module, and what is said about it.
const MaxPayload = 80 << 20

// kind says what a message is.
type kind uint8

const (
	kindCall    kind = 1 + iota
	kindAnswer       // of a handler
	kindFailure      // a handler's error, as JSON
	kindRefusal      // the call was not carried out; a text says why
	kindCancel       // nobody waits for the answer any more, or the rest of the call is not sent
	kindPing
	kindPong
	lastKind = kindPong
)

// header is that of a frame, which has a message or a part of one. The parts of a message come in order; frames of
// others may be between them.
type header struct {
	size    uint32 // payload bytes that follow
	total   uint32 // payload bytes of the message
	id      uint64 // of the call
	kind    kind
	service uint8 // of a call; else 0
}

const headerSize = 4 + 4 + 8 + 1 + 1

func (h header) append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(b, h.size)
	b = binary.LittleEndian.AppendUint32(b, h.total)
	b = binary.LittleEndian.AppendUint64(b, h.id)
	return append(b, byte(h.kind), h.service)
}

func decodeHeader(b []byte) header {
	return header{
		size: binary.LittleEndian.Uint32(b), total: binary.LittleEndian.Uint32(b[4:]),
		id: binary.LittleEndian.Uint64(b[8:]), kind: kind(b[16]), service: b[17],
	}
}

func (h header) check() error {
	switch {
	case h.kind == 0 || h.kind > lastKind:
		return fmt.Errorf("frame of unknown kind %d", h.kind)
	case h.total > MaxPayload:
		return fmt.Errorf("message of %d bytes, the limit is %d", h.total, MaxPayload)
	case h.size > h.total || h.size == 0 && h.total > 0:
		return fmt.Errorf("frame of %d bytes in a message of %d", h.size, h.total)
	case h.kind >= kindCancel && h.total > 0:
		return fmt.Errorf("message of kind %d with %d bytes", h.kind, h.total)
	}
	return nil
}

// inbox reads the messages of a connection.
type inbox struct {
	r *bufio.Reader
	// admit decides whether a message may come, before there is memory for it. An error ends the connection.
	admit   func(header) error
	partial map[uint64]*incoming // by id
	pooled  *[256]atomic.Bool    // by service; nil if no calls arrive
}

// incoming is a message that is being read, or has been read.
type incoming struct {
	header  header // of its first frame
	payload []byte
	buffer  *recycle.Buffer // of payload
	got     int
}

// readBuffer is for headers and small messages. What is in it is copied once more.
const readBuffer = 16 << 10

func newInbox(r io.Reader, admit func(header) error) *inbox {
	return &inbox{r: bufio.NewReaderSize(r, readBuffer), admit: admit, partial: map[uint64]*incoming{}}
}

// next returns the next message that is complete. It belongs to the caller.
func (in *inbox) next() (*incoming, error) {
	for {
		var b [headerSize]byte
		if _, err := io.ReadFull(in.r, b[:]); err != nil {
			return nil, err
		}
		h := decodeHeader(b[:])
		if err := h.check(); err != nil {
			return nil, err
		}
		p, err := in.message(h)
		if err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(in.r, p.payload[p.got:p.got+int(h.size)]); err != nil {
			return nil, err
		}
		if p.got += int(h.size); p.got == len(p.payload) {
			delete(in.partial, h.id)
			return p, nil
		}
	}
}

// message is what a frame is a part of.
func (in *inbox) message(h header) (*incoming, error) {
	if h.kind >= kindCancel {
		return &incoming{header: h}, nil
	}
	p := in.partial[h.id]
	if p == nil {
		if err := in.admit(h); err != nil {
			return nil, err
		}
		if p = (&incoming{header: h}); in.pooled != nil && in.pooled[h.service].Load() {
			p.payload, p.buffer = recycle.Get(int(h.total))
		} else {
			p.payload = make([]byte, h.total)
		}
		if h.size < h.total {
			in.partial[h.id] = p
		}
		return p, nil
	}
	if h.kind != p.header.kind || h.service != p.header.service || h.total != p.header.total || int(h.size) > len(p.payload)-p.got {
		return nil, fmt.Errorf("frame %+v does not continue its message %+v", h, p.header)
	}
	return p, nil
}

// drop forgets a message that is not complete, and reports whether there was one, and its size.
func (in *inbox) drop(id uint64) (size int, dropped bool) {
	p := in.partial[id]
	if p == nil {
		return 0, false
	}
	delete(in.partial, id)
	return len(p.payload), true
}
