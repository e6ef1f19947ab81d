package peertest

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// Linux, macOS and Windows assign none of these ports to outgoing connections or to listeners on port 0.
const firstPort, portPairs = 20000, 5000

// FreeAddress returns a loopback address whose port, and the next one, stay available until the test ends, even while
// its broker is down. A UDP socket on the same port reserves the pair against tests in other processes.
func FreeAddress(t testing.TB) string {
	t.Helper()
	for range portPairs {
		port := firstPort + 2*rand.IntN(portPairs)
		reservation, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", loopback(port))
		if err != nil {
			continue
		}
		if canListen(t, port) && canListen(t, port+1) {
			t.Cleanup(func() { _ = reservation.Close() })
			return loopback(port)
		}
		_ = reservation.Close()
	}
	t.Fatalf("no free pair of ports from %d", firstPort)
	return ""
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func canListen(t testing.TB, port int) bool {
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", loopback(port))
	return err == nil && ln.Close() == nil
}
