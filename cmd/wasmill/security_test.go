package main

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/config"
)

func TestExposureWarnings(t *testing.T) {
	for _, c := range []struct {
		cfg     config.Config
		exposed bool
		want    []string
	}{
		{config.Config{Auth: "off"}, false, nil},
		{config.Config{Auth: "off"}, true, []string{"without authentication"}},
		{config.Config{Auth: "on", PeerCert: "f"}, false, nil},
		{config.Config{Auth: "on", PeerCert: "f"}, true, []string{"without TLS"}},
		{config.Config{Auth: "on", PeerCert: "f", TLSCert: "f"}, true, nil},
		{config.Config{Auth: "log", TLSCert: "f"}, true, []string{"not enforced", "peer port has no TLS"}},
		{config.Config{Auth: "on", PeerCert: "f", TLSCert: "f", AllowPlaintext: "http"}, true, []string{"--allow-plaintext"}},
	} {
		got := exposures(c.cfg, c.exposed, c.exposed)
		if len(got) != len(c.want) {
			t.Fatalf("got %q, want %q", got, c.want)
		}
		for i, want := range c.want {
			if !strings.Contains(got[i], want) {
				t.Errorf("got %q, want %q", got[i], want)
			}
		}
	}
}
