package main

import (
	"log/slog"
	"net"
	"os"
)

// notifySystemd tells a service manager that started the broker with Type=notify what it does now. Without one
// nothing happens.
func notifySystemd(logger *slog.Logger, state string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		_, err = conn.Write([]byte(state))
		_ = conn.Close() // the datagram is sent
	}
	if err != nil {
		logger.Warn("cannot notify the service manager", "state", state, "error", err)
	}
}
