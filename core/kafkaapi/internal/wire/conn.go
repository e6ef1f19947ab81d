package wire

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
)

const (
	maxInFlight   = 16       // pipelined requests of one connection
	maxSmallFrame = 64 << 10 // before authentication
	maxFrame      = 100 << 20
	maxAgent      = 256
)

// conn is one connection. One goroutine reads requests; each request has another that handles it and then writes its
// response after the previous one.
type conn struct {
	server  *Server
	socket  net.Conn
	in      *bufio.Reader
	session *Session
	address string
	id      string

	waits    context.Context // ends when the client disconnects or the server begins to shut down
	endWaits context.CancelFunc
	slots    chan struct{} // semaphore of requests in flight

	// Only the reading goroutine uses these.
	last      chan struct{} // closed when the latest request is done
	pipelined bool          // the latest request lets the next one overlap
	requests  uint64
}

func (c *conn) serve() {
	c.last = make(chan struct{})
	close(c.last)
	err := guarded(func() error {
		for {
			if err := c.next(); err != nil {
				return err
			}
		}
	})
	c.endWaits()
	<-c.last
	c.fail(err)
	c.session.close()
}

// fail closes the connection.
func (c *conn) fail(err error) {
	if p, ok := errors.AsType[*panicError](err); ok {
		c.server.Logger.Error("Kafka request panicked", "remote", c.address, "panic", p.cause, "stack", string(p.stack))
	} else if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		c.server.Logger.Info("closing a Kafka connection", "remote", c.address, "reason", err)
	}
	c.endWaits()
	_ = c.socket.Close() // nothing is left to report to
}

func (c *conn) caller(parent context.Context, agent string) context.Context {
	return broker.CalledBy(parent, broker.Caller{
		Address: c.address, Agent: agent[:min(len(agent), maxAgent)], Identity: c.session.Identity(),
		RequestID: c.id + strconv.FormatUint(c.requests, 10),
	})
}

// next reads a request and starts its handler.
func (c *conn) next() error {
	if _, err := c.in.Peek(1); err != nil {
		return err
	}
	if !c.pipelined {
		<-c.last
	}
	c.requests++
	var head [sizeBytes + prefixBytes]byte
	if _, err := io.ReadFull(c.in, head[:sizeBytes]); err != nil {
		return err
	}
	size := int64(binary.BigEndian.Uint32(head[:]))
	if raw := c.session.takeRaw(); raw != nil {
		return c.exchangeRaw(raw, size)
	}
	if size < prefixBytes || size > maxFrame {
		return fmt.Errorf("%w: a frame of %d bytes", errMalformed, size)
	}
	if _, err := io.ReadFull(c.in, head[sizeBytes:]); err != nil {
		return err
	}
	prefix := kbin.Reader{Src: head[sizeBytes:]}
	key := kmsg.Key(prefix.Int16())
	r := &Request{Session: c.session, Version: prefix.Int16(), correlation: prefix.Int32()}
	a := c.server.apis[key]
	if a == nil || key != kmsg.ApiVersions && (r.Version < a.Min || r.Version > a.Max) {
		return fmt.Errorf("unsupported request: %s (key %d) v%d", key.Name(), key, r.Version)
	}
	if !a.pipelined {
		<-c.last
	}
	if err := c.server.gate(c.caller(c.waits, ""), c.session, key); err != nil {
		return err
	}
	frame := make([]byte, size-prefixBytes)
	if _, err := io.ReadFull(c.in, frame); err != nil {
		return err
	}
	if r.Version < a.Min || r.Version > a.Max {
		r.Version = 0
		c.start(a, r, unsupportedVersions)
		return nil
	}
	q, err := decode(key, r, frame)
	if err != nil {
		return err
	}
	c.start(a, r, a.begin(r, q))
	return nil
}

func (c *conn) exchangeRaw(handler RawHandler, size int64) error {
	if size > maxSmallFrame {
		return fmt.Errorf("%w: a SASL token of %d bytes", errMalformed, size)
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.in, frame); err != nil {
		return err
	}
	answer, err := handler(c.caller(c.waits, ""), frame)
	if err != nil {
		return err
	}
	return c.write(net.Buffers{kbin.AppendBytes(nil, answer)})
}

func (c *conn) start(a *API, r *Request, finish Finish) {
	c.slots <- struct{}{}
	parent := c.server.calls
	if a.Waits {
		parent = c.waits
	}
	ctx := c.caller(parent, r.ClientID)
	previous, done := c.last, make(chan struct{})
	c.last, c.pipelined = done, a.pipelined
	go func() {
		defer close(done)
		err := guarded(func() error {
			resp, err := finish(ctx)
			<-previous
			if resp != nil {
				frame, _ := encode(r, resp)
				err = errors.Join(err, c.write(frame))
			}
			return err
		})
		if err != nil {
			c.fail(err)
		}
		for _, release := range r.releases {
			release()
		}
		<-previous
		<-c.slots
	}()
}

func (c *conn) write(frame net.Buffers) error {
	if err := c.socket.SetWriteDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	_, err := frame.WriteTo(c.socket)
	return err
}
