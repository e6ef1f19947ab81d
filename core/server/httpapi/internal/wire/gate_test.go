package wire

import (
	"encoding/base64"
	"net"
	"testing"
)

type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

func TestPasswordNeedsTLSBeyondLoopback(t *testing.T) {
	header := "Basic " + base64.StdEncoding.EncodeToString([]byte("alice:password"))
	if c := credentials(&conn{Conn: remoteConn{}}, []byte(header)); c.Password != "" || c.Fault == "" {
		t.Errorf("got %+v", c)
	}
}
