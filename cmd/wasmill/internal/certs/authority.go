package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const (
	day         = 24 * time.Hour
	maxDays     = 3650 // the lifetime of a CA
	clockMargin = time.Hour
)

// keyPair is a certificate and its private key, in PEM.
type keyPair struct{ cert, key []byte }

// authority is a CA that can sign.
type authority struct {
	keyPair
	signer  tls.Certificate
	created bool // it is not on the disk yet
}

// openAuthority reads the CA in NAME.pem and NAME.key, or creates one in memory if neither exists.
func openAuthority(dir, name, title string) (*authority, error) {
	var a authority
	var certErr, keyErr, err error
	base := filepath.Join(dir, name)
	a.cert, certErr = os.ReadFile(base + ".pem")
	a.key, keyErr = os.ReadFile(base + ".key")
	if a.created = errors.Is(certErr, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist); a.created {
		a.keyPair, err = sign(nil, &x509.Certificate{
			Subject:  pkix.Name{CommonName: title + " " + rand.Text()[:8]}, // distinct during a rotation
			NotAfter: time.Now().Add(maxDays * day),
			IsCA:     true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		})
	} else {
		err = errors.Join(certErr, keyErr)
	}
	if err == nil {
		a.signer, err = tls.X509KeyPair(a.cert, a.key)
	}
	switch {
	case err != nil:
	case !a.signer.Leaf.IsCA:
		err = errors.New("the certificate is not a CA")
	case time.Now().After(a.signer.Leaf.NotAfter):
		err = errors.New("the certificate has expired")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot use the CA in %[1]s.pem and %[1]s.key: %w; restore both files, "+
			"or choose a new directory with --dir", base, err)
	}
	return &a, nil
}

// issue signs a leaf certificate, which expires with the CA at the latest.
func (a *authority) issue(leaf x509.Certificate, days int) (keyPair, error) {
	leaf.KeyUsage = x509.KeyUsageDigitalSignature
	if leaf.NotAfter = time.Now().Add(time.Duration(days) * day); leaf.NotAfter.After(a.signer.Leaf.NotAfter) {
		leaf.NotAfter = a.signer.Leaf.NotAfter
	}
	return sign(&a.signer, &leaf)
}

// sign generates a key and its certificate, which is self-signed if issuer is nil.
func sign(issuer *tls.Certificate, template *x509.Certificate) (keyPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return keyPair{}, err
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	template.NotBefore, template.BasicConstraintsValid = time.Now().Add(-clockMargin), true
	cert, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return keyPair{}, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	return keyPair{
		cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}, err
}
