//go:build !unix

package wire

import (
	"net"
	"os"
)

// socketClosed is not known on these systems: requests go on when their client has left.
func socketClosed(net.Conn) bool { return false }

// readNow never has data on these systems.
func readNow(net.Conn, []byte) (int, error) { return 0, os.ErrDeadlineExceeded }
