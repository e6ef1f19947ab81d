// Package signature signs WebAssembly modules with Ed25519 and verifies them. A signature is a custom section at the end
// of the module, so a signed module is still an ordinary one. sdk/spec/abi-v1.md describes the format.
package signature

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/wasm/module"
)

// MaxSignatures limits the signatures of a module.
const MaxSignatures = 8

const (
	sectionName = "wasmill.signature"
	version     = 1
	domain      = "wasmill module signature v1\x00" // keeps the key's other signatures from being taken for these
	payloadSize = 1 + ed25519.PublicKeySize + ed25519.SignatureSize
)

// Verify returns these errors, wrapped, for a module that is well-formed.
var (
	ErrUnsigned  = errors.New("it is not signed")
	ErrUntrusted = errors.New("it is not signed by a trusted key")
	ErrMismatch  = errors.New("its signature does not match its contents")
)

// entry is one signature. Its fields alias the module.
type entry struct {
	key   ed25519.PublicKey
	value []byte
}

// Sign returns a copy of a module with a signature by key. Signatures by other keys are kept.
func Sign(wasm []byte, key ed25519.PrivateKey) ([]byte, error) {
	body, entries, err := split(wasm)
	if err != nil {
		return nil, err
	}
	own := entry{key.Public().(ed25519.PublicKey), ed25519.Sign(key, message(body))}
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.key.Equal(own.key) }); i >= 0 {
		entries[i] = own
	} else if entries = append(entries, own); len(entries) > MaxSignatures {
		return nil, fmt.Errorf("the module already has %d signatures; sign an unsigned copy", MaxSignatures)
	}
	signed := bytes.Clone(body)
	for _, e := range entries {
		content := slices.Concat([]byte{byte(len(sectionName))}, []byte(sectionName), []byte{version}, e.key, e.value)
		signed = append(module.AppendU32(append(signed, module.SectionCustom), uint32(len(content))), content...)
	}
	return signed, nil
}

// Verify succeeds if a module has a valid signature by one of the trusted keys. It reads only the section framing, so it
// is safe before validation.
func Verify(wasm []byte, trusted []ed25519.PublicKey) error {
	body, entries, err := split(wasm)
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		return ErrUnsigned
	}
	signed, failure := message(body), ErrUntrusted
	for _, e := range entries {
		if !slices.ContainsFunc(trusted, func(key ed25519.PublicKey) bool { return key.Equal(e.key) }) {
			continue
		}
		if ed25519.Verify(e.key, signed, e.value) {
			return nil
		}
		failure = ErrMismatch
	}
	return failure
}

// Unsigned returns the part of a module that precedes its signatures.
func Unsigned(wasm []byte) ([]byte, error) {
	body, _, err := split(wasm)
	return body, err
}

func message(body []byte) []byte {
	sum := sha256.Sum256(body)
	return append([]byte(domain), sum[:]...)
}

// split separates a module from the signatures at its end.
func split(wasm []byte) (body []byte, entries []entry, err error) {
	r, err := module.Open(wasm)
	if err != nil {
		return nil, nil, err
	}
	end := r.Offset()
	for r.Left() > 0 {
		id, section := r.Byte(), r.Sized()
		if err := r.Err(); err != nil {
			return nil, nil, err
		}
		if id != module.SectionCustom || string(section.Name()) != sectionName {
			if len(entries) > 0 {
				return nil, nil, fmt.Errorf("%w: a section follows the signature", ErrMismatch)
			}
			end = r.Offset()
			continue
		}
		payload := section.Rest()
		if len(payload) != payloadSize || payload[0] != version {
			return nil, nil, errors.New("its signature has an unknown format")
		}
		if len(entries) == MaxSignatures {
			return nil, nil, fmt.Errorf("it has more than %d signatures", MaxSignatures)
		}
		entries = append(entries, entry{payload[1 : 1+ed25519.PublicKeySize], payload[1+ed25519.PublicKeySize:]})
	}
	return wasm[:end], entries, nil
}
