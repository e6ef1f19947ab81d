package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"
)

const (
	// step is how much must be transferred within Options.StallTimeout.
	step = 256 << 10
	// lingerTime lets a client read its last responses: closing with unread data resets the connection.
	lingerTime = 250 * time.Millisecond

	recordTypeHandshake = 0x16 // the first byte of TLS, and of no frame within the size limit
)

// socket is a connection with deadlines. One goroutine reads, and one at a time writes.
type socket struct {
	raw    net.Conn
	stream net.Conn // raw, or TLS over it
	in     *bufio.Reader
	stall  time.Duration
}

// readBy sets the read deadline. The end of ctx must interrupt reads.
func (s *socket) readBy(ctx context.Context, deadline time.Time) error {
	if err := s.raw.SetReadDeadline(deadline); err != nil {
		return err
	}
	return ctx.Err() // the deadline may have replaced that of the interruption
}

func (s *socket) interrupt() { _ = s.raw.SetReadDeadline(time.Now()) } // fails only when closed

// read fills p, unless the client stalls.
func (s *socket) read(ctx context.Context, p []byte) error {
	for len(p) > 0 {
		n := min(len(p), step)
		if n > s.in.Buffered() {
			if err := s.readBy(ctx, time.Now().Add(s.stall)); err != nil {
				return err
			}
		}
		if _, err := io.ReadFull(s.in, p[:n]); err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

// send sends a frame, unless the client stalls.
func (s *socket) send(frame []Segment) error {
	var pending net.Buffers
	for _, segment := range frame {
		if len(segment.Bytes) > 0 {
			pending = append(pending, segment.Bytes)
		}
		if segment.File == nil {
			continue
		}
		if err := s.write(pending); err != nil {
			return err
		}
		pending = pending[:0]
		if _, err := segment.File.WriteTo(s.fileWriter()); err != nil {
			return err
		}
	}
	return s.write(pending)
}

// Write implements io.Writer.
func (s *socket) Write(p []byte) (int, error) {
	if err := s.write(net.Buffers{p}); err != nil {
		return 0, err
	}
	return len(p), nil
}

// write sends bytes, unless the client stalls.
func (s *socket) write(frame net.Buffers) error {
	for len(frame) > 0 {
		var part net.Buffers
		for room := step; room > 0 && len(frame) > 0; {
			n := min(room, len(frame[0]))
			part, room = append(part, frame[0][:n]), room-n
			if frame[0] = frame[0][n:]; len(frame[0]) == 0 {
				frame = frame[1:]
			}
		}
		if err := s.raw.SetWriteDeadline(time.Now().Add(s.stall)); err != nil {
			return err
		}
		if _, err := part.WriteTo(s.stream); err != nil {
			return err
		}
	}
	return nil
}

// secure selects TLS or plaintext by the client's first byte, which must be buffered. The state is nil for plaintext.
func (s *socket) secure(ctx context.Context, config *tls.Config, allowPlaintext bool) (*tls.ConnectionState, error) {
	first, err := s.in.Peek(1)
	switch {
	case err != nil:
		return nil, err
	case first[0] == recordTypeHandshake && config == nil:
		return nil, errors.New("the client uses TLS, but this listener has no certificate")
	case config == nil, first[0] != recordTypeHandshake && allowPlaintext:
		return nil, nil
	case first[0] != recordTypeHandshake:
		return nil, errors.New("this listener requires TLS; set the client's security.protocol to SSL or SASL_SSL")
	}
	ctx, cancel := context.WithTimeout(ctx, s.stall)
	defer cancel()
	secured := tls.Server(bufferedConn{s.raw, s.in}, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	s.stream, s.in = secured, bufio.NewReader(secured)
	return new(secured.ConnectionState()), nil
}

type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

// Read implements net.Conn.
func (c bufferedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// linger ends the output and discards input for a moment. Errors mean that the client is gone or slow.
func (s *socket) linger() {
	if half, ok := s.stream.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	_ = s.raw.SetReadDeadline(time.Now().Add(lingerTime))
	_, _ = io.Copy(io.Discard, s.raw)
}
