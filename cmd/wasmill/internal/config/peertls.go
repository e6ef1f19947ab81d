package config

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
)

// PeerTLS is how brokers make sure of each other, nil if they do not: both ends of a connection show a certificate of the
// same authority. The certificate is read for every connection, so that it can be renewed.
func (c Config) PeerTLS() (*tls.Config, error) {
	if c.PeerCert == "" {
		return nil, nil
	}
	certificate := func() (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(c.PeerCert, c.PeerKey)
		if err != nil {
			return nil, fmt.Errorf("peer certificate (--peer-cert, --peer-key): %w", err)
		}
		return &pair, nil
	}
	if _, err := certificate(); err != nil {
		return nil, err
	}
	text, err := os.ReadFile(c.PeerCA)
	if err != nil {
		return nil, fmt.Errorf("peer CA certificates (--peer-ca): %w", err)
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s (--peer-ca) contains no PEM certificate", c.PeerCA)
	}
	return &tls.Config{
		MinVersion:           tls.VersionTLS13,
		GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return certificate() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate() },
		RootCAs:              authorities,
		ClientCAs:            authorities,
		ClientAuth:           tls.RequireAndVerifyClientCert,
	}, nil
}
