package peer

import (
	"bytes"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// TestRepeatedResetIsLoggedOnce: the other end resets every connection, as a broker without TLS does to one with it.
func TestRepeatedResetIsLoggedOnce(t *testing.T) {
	var listeners [2]*net.TCPListener
	for i := range listeners {
		ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		listeners[i] = ln
	}
	var log bytes.Buffer
	n, err := Start(Options{
		ID: "1", Cluster: func() string { return "c" }, Listener: listeners[0], Patience: maxPatience,
		Address: func(raft.ServerID) (string, error) { return listeners[1].Addr().String(), nil },
		Logger:  slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	n.SetPeers([]raft.ServerID{"2"})
	for range 4 {
		conn, err := listeners[1].Accept()
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Read(make([]byte, 1)) // closing with the rest unread resets
		conn.Close()
	}
	if err := n.Close(); err != nil || strings.Count(log.String(), "\n") != 1 {
		t.Errorf("%v\n%s", err, &log)
	}
}
