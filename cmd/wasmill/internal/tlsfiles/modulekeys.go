package tlsfiles

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
)

// ReadModuleKeys returns the Ed25519 public keys in a PEM file, or none for an empty path.
func ReadModuleKeys(path string) ([]ed25519.PublicKey, error) {
	f, err := file{setting: "module-keys", path: path}.read()
	if err != nil || path == "" {
		return nil, err
	}
	if bytes.Contains(f.text, []byte("PRIVATE KEY-----")) {
		return nil, f.errorf("the file contains a private key; give brokers only the public keys")
	}
	blocks, err := f.blocks("PUBLIC KEY")
	if err != nil {
		return nil, err
	}
	keys := make([]ed25519.PublicKey, len(blocks))
	for i, der := range blocks {
		parsed, err := x509.ParsePKIXPublicKey(der)
		if err != nil {
			return nil, f.errorf("key %d: %w", i+1, err)
		}
		var ok bool
		if keys[i], ok = parsed.(ed25519.PublicKey); !ok {
			return nil, f.errorf("key %d is not an Ed25519 key", i+1)
		}
	}
	return keys, nil
}
