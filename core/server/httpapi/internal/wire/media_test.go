package wire

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
)

func TestNegotiate(t *testing.T) {
	offers := []string{MediaJSON, MediaBatches, MediaSSE}
	for accept, want := range map[string]string{
		"":                                    MediaJSON,
		"*/*":                                 MediaJSON,
		"text/*":                              MediaSSE,
		"application/*":                       MediaJSON,
		"TEXT/Event-Stream":                   MediaSSE,
		"application/json;q=0.5, " + MediaSSE: MediaSSE,
		"application/json;q=0, */*":           MediaBatches,
		"text/html, */*;q=0.1":                MediaJSON,
		"application/json;q=0.1,application/*;q=0.9": MediaBatches,
		"application/json;q=x":                       MediaJSON,
	} {
		if got, err := negotiate([]byte(accept), offers); err != nil || got != want {
			t.Errorf("%q gives %q (%v), want %q", accept, got, err, want)
		}
	}
	for _, accept := range []string{"image/png", "application/json;q=0", ",", "text", "*/*;q=0"} {
		if got, err := negotiate([]byte(accept), offers); !errcode.Is(err, errcode.NotAcceptable) {
			t.Errorf("%q gives %q (%v)", accept, got, err)
		}
	}
}
