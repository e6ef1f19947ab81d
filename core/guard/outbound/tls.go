package outbound

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// CheckTLS validates the TLS settings of a definition, which may be nil.
func CheckTLS(t *api.ClientTLS) error {
	if t == nil {
		return nil
	}
	if (t.Certificate == "") != (t.KeySecret == "") {
		return invalid("tls.certificate and tls.key_secret must be set together")
	}
	if err := checkCertificates("tls.ca", t.CA); err != nil {
		return err
	}
	return checkCertificates("tls.certificate", t.Certificate)
}

func checkCertificates(field, text string) error {
	if strings.Contains(text, "PRIVATE KEY") {
		return invalid("%s contains a private key; store the key in a secret, and name it in tls.key_secret", field)
	}
	for rest := []byte(text); len(rest) > 0; {
		block, after := pem.Decode(rest)
		if block == nil && len(rest) < len(text) {
			return nil
		}
		if block == nil {
			return invalid("%s must contain certificates in PEM format", field)
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return invalid("%s contains an invalid certificate: %w", field, err)
		}
		rest = after
	}
	return nil
}

// TLSConfig returns the configuration for settings that CheckTLS accepts; nil for nil.
func TLSConfig(t *api.ClientTLS, s Secrets) (*tls.Config, error) {
	if t == nil {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(t.CA))
	}
	if t.Certificate != "" {
		pair, err := tls.X509KeyPair([]byte(t.Certificate), []byte(s[t.KeySecret]))
		if err != nil {
			return nil, invalid("secret %s is not the PEM private key of tls.certificate", t.KeySecret)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}
