package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// file is the content of the file that a setting names.
type file struct {
	setting, path string
	text          []byte
}

func (f file) errorf(format string, args ...any) error {
	return fmt.Errorf("%s (--%s): %w", f.path, f.setting, fmt.Errorf(format, args...))
}

// read returns f with its current content. A setting without a path has none.
func (f file) read() (_ file, err error) {
	if f.path == "" {
		return f, nil
	}
	if f.text, err = textfile.Read(f.path); err != nil {
		return f, fmt.Errorf("--%s: %w", f.setting, err)
	}
	return f, nil
}

// blocks returns the PEM blocks of a type. Unlike the standard library, it refuses a file with a damaged block, so
// that a half-written chain or bundle is not used.
func (f file) blocks(kind string) ([][]byte, error) {
	var found [][]byte
	missing := bytes.Count(f.text, []byte("-----BEGIN"))
	for block, rest := pem.Decode(f.text); block != nil; block, rest = pem.Decode(rest) {
		missing--
		if block.Type == kind {
			found = append(found, block.Bytes)
		}
	}
	switch {
	case missing > 0:
		return nil, f.errorf("a PEM block is incomplete or damaged")
	case len(found) == 0:
		return nil, f.errorf("there is no PEM block of type %s", kind)
	}
	return found, nil
}

func (f file) certificates() ([]*x509.Certificate, error) {
	blocks, err := f.blocks("CERTIFICATE")
	if err != nil {
		return nil, err
	}
	certificates := make([]*x509.Certificate, len(blocks))
	for i, der := range blocks {
		if certificates[i], err = x509.ParseCertificate(der); err != nil {
			return nil, f.errorf("%w", err)
		}
	}
	return certificates, nil
}

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool
}

// ReadCA returns the certificates in the PEM file that a setting names. An empty path gives nil: the system's CAs.
func ReadCA(setting, path string) (*x509.CertPool, error) {
	f, err := file{setting: setting, path: path}.read()
	if err != nil || path == "" {
		return nil, err
	}
	certificates, err := f.certificates()
	if err != nil {
		return nil, err
	}
	return poolOf(certificates), nil
}

// identity is a parsed certificate chain, its key, and the CAs that verify the other end. It is immutable.
type identity struct {
	cert, key, ca file

	pair        tls.Certificate
	chain       []*x509.Certificate // leaf first
	authorities []*x509.Certificate
	pool        *x509.CertPool // nil without a CA file
	config      *tls.Config
}

func (id *identity) parse() (err error) {
	if id.chain, err = id.cert.certificates(); err != nil {
		return err
	}
	if id.pair, err = tls.X509KeyPair(id.cert.text, id.key.text); err != nil {
		return id.key.errorf("not usable with %s: %w", id.cert.path, err)
	}
	if id.ca.path == "" {
		return nil
	}
	id.authorities, err = id.ca.certificates()
	id.pool = poolOf(id.authorities)
	return err
}

func (id *identity) sameFiles(other *identity) bool {
	return bytes.Equal(id.cert.text, other.cert.text) && bytes.Equal(id.key.text, other.key.text) &&
		bytes.Equal(id.ca.text, other.ca.text)
}

// checkValidity fails if the certificate has expired or is not valid yet.
func (id *identity) checkValidity() error {
	if leaf, now := id.chain[0], time.Now(); now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return id.cert.errorf("the certificate is valid only from %s to %s",
			leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339))
	}
	return nil
}

// verify checks that a chain, leaf first, leads to one of the identity's CAs and allows a usage.
func (id *identity) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: id.pool, Intermediates: poolOf(chain[1:]), KeyUsages: []x509.ExtKeyUsage{usage},
	})
	return err
}

// acceptsClient reports whether the identity's CAs accept a chain as a client certificate. id may be nil.
func (id *identity) acceptsClient(chain []*x509.Certificate) bool {
	return id != nil && id.pool != nil && id.verify(chain, x509.ExtKeyUsageClientAuth) == nil
}
