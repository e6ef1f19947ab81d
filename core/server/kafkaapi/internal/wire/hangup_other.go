//go:build !linux

package wire

// hungUp reports whether the client is known to have closed the connection behind unread requests.
func (s *socket) hungUp() bool { return false }
