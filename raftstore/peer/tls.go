package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
)

// tlsConfig is the configuration for a new connection; nil for plaintext.
func (o *Options) tlsConfig() *tls.Config {
	if o.GetTLS != nil {
		return o.GetTLS()
	}
	return o.TLS
}

// open connects to an address and completes the TLS handshake, if there is one.
func (n *Node) open(ctx context.Context, address string) (net.Conn, error) {
	config := n.options.tlsConfig()
	conn, err := n.options.Dial(ctx, "tcp", address)
	if err != nil || config == nil {
		return conn, err
	}
	secured := tls.Client(conn, clientConfig(config, address))
	if err = secured.HandshakeContext(ctx); err == nil {
		return secured, nil
	}
	conn.Close()
	// A broker without TLS closes the connection. A rejected certificate is no reason to use plaintext.
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		return nil, fmt.Errorf("%s: TLS handshake: %w", address, err)
	}
	if !n.options.AllowPlaintext {
		return nil, fmt.Errorf("%s closed the connection during the TLS handshake; check that it has a peer certificate", address)
	}
	return n.options.Dial(ctx, "tcp", address)
}

// clientConfig fills in whose certificate is expected.
func clientConfig(config *tls.Config, address string) *tls.Config {
	if config.ServerName != "" || config.InsecureSkipVerify {
		return config
	}
	config = config.Clone()
	if host, _, err := net.SplitHostPort(address); err == nil {
		config.ServerName = host
	}
	return config
}

// secure adds TLS to an accepted connection. If plaintext is allowed too, the first byte decides.
func (n *Node) secure(conn net.Conn) (net.Conn, error) {
	config := n.options.tlsConfig()
	if config == nil {
		return conn, nil
	}
	if n.options.AllowPlaintext {
		first := make([]byte, 1)
		if _, err := io.ReadFull(conn, first); err != nil {
			return nil, err
		}
		conn = &rewoundConn{Conn: conn, reader: io.MultiReader(bytes.NewReader(first), conn)}
		if first[0] == magic[0] {
			return conn, nil
		}
	}
	return tls.Server(conn, config), nil
}

// rewoundConn returns bytes again that were already read.
type rewoundConn struct {
	net.Conn
	reader io.Reader
}

func (c *rewoundConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
