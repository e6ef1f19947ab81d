package objectstore

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

func TestKernelBuffersLittleOfAnUpload(t *testing.T) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	sender := must(tcpDialer.DialContext(t.Context(), "tcp", listener.Addr().String()))(t)
	defer sender.Close()
	receiver := must(listener.Accept())(t).(*net.TCPConn) // never reads
	defer receiver.Close()
	check(t, receiver.SetReadBuffer(64<<10))
	check(t, sender.SetWriteDeadline(time.Now().Add(200*time.Millisecond))) // a slow machine only writes less
	if n, err := sender.Write(make([]byte, 16<<20)); n > 1<<20 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the kernel accepted %d bytes that nobody reads: %v", n, err)
	}
}
