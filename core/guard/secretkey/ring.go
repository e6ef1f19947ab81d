// Package secretkey encrypts the values of secrets with keys that the operator keeps outside the data directory.
//
// A key is 32 random bytes. HKDF-SHA-256 derives its id and its AES-256 key, so the id reveals nothing about the AES key.
// A ciphertext is the Base64 form of:
//
//	offset  size  field
//	0       12    random nonce
//	12      n     the value, encrypted with AES-256-GCM; the secret's name is the additional data
//	12+n    16    authentication tag
package secretkey

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

const (
	keyBytes = 32
	idBytes  = 8
)

// Ring is a broker's keys, of which the first is preferred for encryption. A nil Ring has no keys. It is immutable.
type Ring struct {
	ids     []string
	ciphers map[string]cipher.AEAD // by id
}

// Parse reads keys in Base64 or hexadecimal, separated by white space or commas. "#" begins a comment. Errors never
// quote the text.
func Parse(text string) (*Ring, error) {
	var fields []string
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields = append(fields, strings.FieldsFunc(line, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })...)
	}
	if len(fields) == 0 {
		return nil, errors.New("it contains no key")
	}
	r := &Ring{ciphers: map[string]cipher.AEAD{}}
	for n, field := range fields {
		if err := r.add(field); err != nil {
			return nil, fmt.Errorf("key %d: %w", n+1, err)
		}
	}
	return r, nil
}

func (r *Ring) add(text string) error {
	key, err := hex.DecodeString(text)
	if err != nil {
		key, err = base64.StdEncoding.DecodeString(text)
	}
	if err != nil || len(key) != keyBytes {
		return fmt.Errorf("it is not %d bytes in Base64 or hexadecimal", keyBytes)
	}
	rawID, idErr := hkdf.Key(sha256.New, key, nil, "wasmill secret key id", idBytes)
	aesKey, err := hkdf.Key(sha256.New, key, nil, "wasmill secret AES-256-GCM", keyBytes)
	if err := errors.Join(idErr, err); err != nil {
		return err
	}
	block, err := aes.NewCipher(aesKey)
	if err != nil {
		return err
	}
	id := hex.EncodeToString(rawID)
	if !r.Has(id) {
		r.ids = append(r.ids, id)
	}
	r.ciphers[id], err = cipher.NewGCMWithRandomNonce(block)
	return err
}

// IDs lists the ids of the keys in their configured order.
func (r *Ring) IDs() []string {
	if r == nil {
		return nil
	}
	return slices.Clone(r.ids)
}

// Has reports whether the ring has the key with this id.
func (r *Ring) Has(keyID string) bool { return r != nil && r.ciphers[keyID] != nil }

// Encrypt encrypts the value of a secret. keyID must be one of IDs.
func (r *Ring) Encrypt(keyID, name, value string) (ciphertext string) {
	return base64.StdEncoding.EncodeToString(r.ciphers[keyID].Seal(nil, nil, []byte(value), []byte(name)))
}

// Decrypt returns the value that Encrypt was given for this name.
func (r *Ring) Decrypt(keyID, name, ciphertext string) (value string, _ error) {
	if !r.Has(keyID) {
		return "", fmt.Errorf("secret %s is encrypted with key %s, which this broker does not have; "+
			"restart the broker with that key, or set the secret again if the key is lost", name, keyID)
	}
	raw, err := base64.StdEncoding.DecodeString(ciphertext)
	if err == nil {
		raw, err = r.ciphers[keyID].Open(nil, nil, raw, []byte(name))
	}
	if err != nil {
		return "", fmt.Errorf("the ciphertext of secret %s is damaged; set the secret again: %w", name, err)
	}
	return string(raw), nil
}
