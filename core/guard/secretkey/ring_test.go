package secretkey

import (
	"slices"
	"strings"
	"testing"
)

// The id and the ciphertext were computed with the crypto module of Node.js.
const (
	keyBase64  = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
	keyHex     = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
	keyID      = "921059df02c17c97"
	ciphertext = "BwcHBwcHBwcHBwcHkHJ0IOrjMxQkg7EDMD1PovKpcu3KYzI="
)

func parse(t testing.TB, text string) *Ring {
	t.Helper()
	r, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestGolden(t *testing.T) {
	for _, key := range []string{keyBase64, keyHex} {
		if value, err := parse(t, key).Decrypt(keyID, "token", ciphertext); value != "a value" || err != nil {
			t.Errorf("with %s: %q, %v", key, value, err)
		}
	}
}

func TestParse(t *testing.T) {
	other := strings.Repeat("ab", keyBytes)
	want := []string{parse(t, other).IDs()[0], keyID}
	for _, text := range []string{other + "," + keyBase64, "# new\r\n" + other + " # today\r\n\r\n" + keyHex + "\n" + keyBase64} {
		if got := parse(t, text).IDs(); !slices.Equal(got, want) {
			t.Errorf("%q has the keys %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"", "# only a comment", "password", keyHex[:32], keyHex + "00", keyHex + "\npassword"} {
		if _, err := Parse(text); err == nil || strings.Contains(err.Error(), "password") || strings.Contains(err.Error(), keyHex[:8]) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestCiphertextIsBoundToKeyAndName(t *testing.T) {
	r := parse(t, keyHex+","+strings.Repeat("ab", keyBytes))
	fresh := r.Encrypt(keyID, "token", "a value")
	if value, err := r.Decrypt(keyID, "token", fresh); value != "a value" || err != nil || fresh == r.Encrypt(keyID, "token", "a value") {
		t.Errorf("%q, %v, or the nonce repeats", value, err)
	}
	for _, c := range []struct {
		ring              *Ring
		keyID, name, want string
	}{{r, keyID, "other", "damaged"}, {r, r.IDs()[1], "token", "damaged"}, {r, "00", "token", "key 00"}, {nil, keyID, "token", keyID}} {
		if value, err := c.ring.Decrypt(c.keyID, c.name, fresh); value != "" || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("key %s, name %s: %q, %v", c.keyID, c.name, value, err)
		}
	}
}

func FuzzDecrypt(f *testing.F) {
	for _, seed := range []string{"", "AAAA", "!", ciphertext, ciphertext[4:], "A" + ciphertext[1:]} {
		f.Add(seed)
	}
	r := parse(f, keyHex)
	f.Fuzz(func(t *testing.T, text string) {
		if value, err := r.Decrypt(keyID, "token", text); err == nil && value != "a value" {
			t.Errorf("%q decrypts to %q", text, value)
		}
	})
}
