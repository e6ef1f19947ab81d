package objectstore

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
)

// tcpDialer has the library's settings, and limits unsent data.
var tcpDialer = net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second, Control: limitUnsent}

func dialTCP(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := tcpDialer.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return bulkConn{c}, nil
}

// bulkConn writes request bodies without TLS in pieces of bulkBytes. net/http would write 32 KiB at a time.
type bulkConn struct{ net.Conn }

const bulkBytes = 256 << 10

var bulkBuffers = sync.Pool{New: func() any { return new([bulkBytes]byte) }}

func (c bulkConn) ReadFrom(body io.Reader) (int64, error) {
	buffer := bulkBuffers.Get().(*[bulkBytes]byte)
	defer bulkBuffers.Put(buffer)
	return io.CopyBuffer(struct{ io.Writer }{c.Conn}, body, buffer[:]) // the connection's own ReadFrom would ignore the buffer
}

// progressTransport reports responses, and the transfer of request and response bodies, as progress.
type progressTransport struct{ inner http.RoundTripper }

func newTransport(secure bool, o S3Options) (http.RoundTripper, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	if t.DialContext = dialTCP; o.Dial != nil {
		t.DialContext, t.Proxy = o.Dial, nil
	}
	if o.TLS != nil {
		t.TLSClientConfig = o.TLS.Clone()
	}
	// Store.Timeout decides. After a timeout of its own, the library would send the body again, which counts as progress.
	t.ResponseHeaderTimeout = 0
	return progressTransport{t}, nil
}

func (t progressTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	if request.Body != nil && request.Body != http.NoBody {
		request = request.WithContext(ctx) // a copy, because a transport must not modify its argument
		request.Body = watchBody(ctx, request.Body)
	}
	response, err := t.inner.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	reportProgress(ctx)
	response.Body = watchBody(ctx, response.Body)
	return response, nil
}

func watchBody(ctx context.Context, body io.ReadCloser) io.ReadCloser {
	return struct {
		io.Reader
		io.Closer
	}{watch(ctx, body), body}
}
