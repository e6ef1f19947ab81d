package engine

import (
	"strings"
	"testing"
)

func TestSecretsAreMaskedInEverySpelling(t *testing.T) {
	s := newSecrets([]string{"", "pin", `a"b<c`, "pin-and-more", "first line\nsecond line"})
	for text, want := range map[string]string{
		"nothing here":                    "nothing here",
		"pin, pin-and-more":               "[secret], [secret]",
		`a"b<c a\"b<c a\"b\u003cc`:        "[secret] [secret] [secret]",
		`{"k":"first line\nsecond line"}`: `{"k":"[secret]"}`,
		"> second line":                   "> [secret]",
	} {
		if got := s.mask(text, maxMessage); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestTruncatedSecretIsRemoved(t *testing.T) {
	const value = "sk_live_0123456789"
	s := newSecrets([]string{value})
	for kept := range len(value) {
		padding := strings.Repeat(".", maxMessage-kept)
		got := s.mask(padding+value[:kept], maxMessage)
		if strings.Trim(got, ".") != "" {
			t.Errorf("%d bytes of the value: %q is left", kept, strings.Trim(got, "."))
		}
		// A wrong guess must look the same as a right one.
		if wrong := s.mask(padding+strings.Repeat("x", kept), maxMessage); wrong != got {
			t.Errorf("%d bytes of the value can be told from other bytes", kept)
		}
	}
	if guess := "bad value " + value[:12]; s.mask(guess, maxMessage) != guess {
		t.Error("a message confirms a guessed prefix")
	}
	if got := s.maskFragments(`invalid key "sk_live_012"...`); got != `invalid key "[secret]"...` {
		t.Errorf("a fragment at startup became %q", got)
	}
}
