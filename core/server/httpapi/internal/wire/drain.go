package wire

import (
	"io"
	"net"
	"time"
)

// Limits of drain.
const (
	lingerBytes = 1 << 30 // the largest body limit: nginx reads no response while it can send
	lingerTime  = time.Second
)

// drain prepares the connection of a refused request for closing. Closing a socket with unread data resets it, which
// can discard the response, so drain ends the output and discards the input. Errors mean that the client is gone or slow.
func drain(c net.Conn) {
	_ = closeWrite(c)
	_ = c.SetReadDeadline(time.Now().Add(lingerTime))
	_, _ = io.CopyN(io.Discard, c, lingerBytes)
}

// closeWrite tells the client that no more data follows, if the connection supports that.
func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
