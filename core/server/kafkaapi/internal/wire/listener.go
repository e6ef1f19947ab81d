package wire

import (
	"crypto/tls"
	"slices"
	"strings"
)

// Listener is what differs between the ports of a Server. Authentication, ACLs and all limits apply to every port.
type Listener struct {
	// Name selects the addresses that clients are given for the brokers; "" is the default listener.
	Name           string
	TLS            *tls.Config // nil for plaintext
	AllowPlaintext bool        // besides TLS
	// Methods are the accepted authentication methods in lower case; nil for all.
	Methods []string
}

// Accepts reports whether clients may authenticate with a method, in any case.
func (l Listener) Accepts(method string) bool {
	return l.Methods == nil || slices.Contains(l.Methods, strings.ToLower(method))
}
