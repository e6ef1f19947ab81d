package wire

import (
	"bytes"
	"errors"
	"io"
	"net"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
)

// Batches responds with head followed by the batches of parts, total bytes in all. Nothing is copied, so both must stay
// valid until the call closes.
func (r *Response) Batches(contentType string, head []byte, parts []broker.FetchedPartition, total int) {
	r.http.SetStatusCode(fasthttp.StatusOK)
	r.http.Response.Header.SetContentType(contentType)
	r.http.Response.SetBodyStream(&frames{head: head, parts: parts, to: r.http.Conn()}, total)
	r.sent = int64(total)
	r.extendWriteDeadline(total)
}

// frames is the body of a binary answer. The batches go from the broker's buffers or files to the connection.
type frames struct {
	head  []byte      // what comes next
	spans io.WriterTo // what follows head; may be nil
	parts []broker.FetchedPartition
	to    net.Conn
}

var _ fasthttp.BodyWriterTo = (*frames)(nil)

// SupportsBodyWriteTo makes fasthttp call WriteTo instead of Read.
func (*frames) SupportsBodyWriteTo() bool { return true }

// WriteTo writes the whole body.
func (f *frames) WriteTo(w io.Writer) (total int64, err error) {
	if to, ok := f.to.(*conn); ok {
		to.join() // w holds back the headers until it is full
		defer func() { err = errors.Join(err, to.separate()) }()
	}
	for {
		if len(f.head) > 0 {
			n, err := w.Write(f.head)
			total += int64(n)
			f.head = f.head[n:]
			if err != nil {
				return total, err
			}
		}
		if f.spans != nil {
			n, err := f.spans.WriteTo(w)
			if total += n; err != nil {
				return total, err
			}
		}
		if !f.advance() {
			return total, nil
		}
	}
}

// Read gives the body piece by piece.
func (f *frames) Read(p []byte) (int, error) {
	for len(f.head) == 0 {
		if !f.advance() {
			return 0, io.EOF
		}
		if f.spans != nil {
			var copied bytes.Buffer
			if _, err := f.spans.WriteTo(&copied); err != nil {
				return 0, err
			}
			f.head = copied.Bytes()
		}
	}
	n := copy(p, f.head)
	f.head = f.head[n:]
	return n, nil
}

// advance takes up the next partition's batches.
func (f *frames) advance() bool {
	if len(f.parts) == 0 {
		return false
	}
	if f.head, f.spans = f.parts[0].Batches, nil; f.parts[0].Err != nil {
		f.head = nil
	} else if spans := broker.SpansOf(&f.parts[0]); spans != nil {
		f.spans = spans
	}
	f.parts = f.parts[1:]
	return true
}
