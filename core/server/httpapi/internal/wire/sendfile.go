package wire

import (
	"io"
	"net"
	"os"
)

// A client sends this header and value if it verifies the checksum of every batch.
const (
	headerVerify = "Wasmill-Verify"
	verifyCRC32C = "crc32c"
)

// TakesSpans reports whether a fetch of whole batches may leave them in their files: the client verifies them and the
// kernel can send them. TLS needs a copy in any case.
func (c *Call) TakesSpans() (plain bool) {
	if to, ok := c.HTTP.Conn().(*conn); ok && string(c.HTTP.Request.Header.Peek(headerVerify)) == verifyCRC32C {
		_, plain = to.Conn.(*net.TCPConn)
	}
	return plain
}

// ReadFrom implements io.ReaderFrom, through which fasthttp passes a part of a file to sendfile.
func (c *conn) ReadFrom(r io.Reader) (total int64, err error) {
	socket, plain := c.Conn.(*net.TCPConn)
	if !plain || !isFilePart(r) {
		return io.Copy(struct{ io.Writer }{c}, r)
	}
	if err := c.separate(); err != nil {
		return 0, err
	}
	for {
		n, err := socket.ReadFrom(r)
		if total += n; err == nil || !c.writes.tooEarly(err, c.Conn.SetWriteDeadline) {
			return total, err
		}
	}
}

func isFilePart(r io.Reader) (is bool) {
	if part, ok := r.(*io.LimitedReader); ok {
		_, is = part.R.(*os.File)
	}
	return is
}
