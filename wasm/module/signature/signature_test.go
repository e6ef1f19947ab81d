package signature

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func testKey(n byte) (ed25519.PrivateKey, []ed25519.PublicKey) {
	key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, ed25519.SeedSize))
	return key, []ed25519.PublicKey{key.Public().(ed25519.PublicKey)}
}

func sign(t testing.TB, wasm []byte, keys ...byte) []byte {
	t.Helper()
	for _, n := range keys {
		key, _ := testKey(n)
		var err error
		if wasm, err = Sign(wasm, key); err != nil {
			t.Fatal(err)
		}
	}
	return wasm
}

func TestGolden(t *testing.T) {
	const want = "0061736d010000000073117761736d696c6c2e7369676e617475726501" +
		"8a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c" +
		"e6e70885755c696599d46eaa35ae7e3c2316f3fb32db6d4ce42bc302c04c274c" +
		"13349e90ea91bcd407ed777aa5cb4a5b71e11ae31acd34aeeb0f9d5afb26860f"
	if got := hex.EncodeToString(sign(t, []byte("\x00asm\x01\x00\x00\x00"), 1)); got != want {
		t.Errorf("the signed module is now %s", got)
	}
}

func TestVerify(t *testing.T) {
	_, trusted := testKey(1)
	plain := wasmtest.Identity()
	signed := sign(t, plain, 1)
	for name, c := range map[string]struct {
		wasm []byte
		want error
	}{
		"signed":           {signed, nil},
		"two keys":         {sign(t, plain, 2, 1), nil},
		"unsigned":         {plain, ErrUnsigned},
		"other key":        {sign(t, plain, 2), ErrUntrusted},
		"other module":     {slices.Concat(wasmtest.FilterKey(), signed[len(plain):]), ErrMismatch},
		"appended section": {slices.Concat(signed, []byte{11, 1, 0}), ErrMismatch},
	} {
		if err := Verify(c.wasm, trusted); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	for i := range signed {
		changed := bytes.Clone(signed)
		if changed[i] ^= 1; Verify(changed, trusted) == nil || Verify(signed[:i], trusted) == nil {
			t.Errorf("a module that is changed or cut at byte %d is accepted", i)
		}
	}
	if !bytes.Equal(sign(t, signed, 1), signed) {
		t.Error("signing twice changes the module, so every push would create a version")
	}
	ninth, _ := testKey(9)
	if _, err := Sign(sign(t, plain, 1, 2, 3, 4, 5, 6, 7, 8), ninth); err == nil {
		t.Error("a module takes more than MaxSignatures")
	}
}

// FuzzVerify: only the signed module verifies, and whatever can be signed verifies afterwards.
func FuzzVerify(f *testing.F) {
	_, trusted := testKey(1)
	other, others := testKey(2)
	plain := wasmtest.Identity()
	f.Add(plain)
	f.Add(sign(f, plain, 3, 1))
	f.Fuzz(func(t *testing.T, wasm []byte) {
		if body, _, _ := split(wasm); Verify(wasm, trusted) == nil && !bytes.Equal(body, plain) {
			t.Error("another module is accepted")
		}
		if signed, err := Sign(wasm, other); err == nil {
			if err := Verify(signed, others); err != nil {
				t.Error(err)
			}
		}
	})
}
