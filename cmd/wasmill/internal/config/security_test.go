package config

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// brokerDir has the files that --tls-dir expects. Validation does not read them.
func brokerDir(t *testing.T) string {
	dir := t.TempDir()
	for _, name := range []string{"tls.pem", "tls.key", "ca.pem", "peer.pem", "peer.key", "peer-ca.pem"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAuthValues(t *testing.T) {
	if c, err := load(t, "", "--auth"); err != nil || c.Auth != "on" {
		t.Errorf("--auth: %q, %v", c.Auth, err)
	}
	for text, want := range map[string]string{"on": "on", "true": "on", "log": "log", "off": "off", "false": "off", "yes": "", "": ""} {
		check := func(from string, c Config, err error) {
			if (err != nil) != (want == "") || err == nil && c.Auth != want {
				t.Errorf("%q as %s: %q, %v", text, from, c.Auth, err)
			}
		}
		t.Run(text, func(t *testing.T) {
			c, err := load(t, "", "--auth="+text)
			check("flag", c, err)
			c, err = load(t, "auth: "+text)
			check("key", c, err)
			t.Setenv("WASMILL_AUTH", text)
			c, err = load(t, "")
			check("variable", c, err)
		})
	}
}

func TestSecurityFaults(t *testing.T) {
	dir := brokerDir(t)
	for args, want := range map[string]string{ // the setting at fault, or none
		"--auth":                            "",
		"--auth=log --join a:1":             "",
		"--auth --join a:1":                 "auth",
		"DIR --auth --join a:1":             "",
		"DIR --auth --allow-plaintext":      "allow-plaintext",
		"DIR --auth --allow-plaintext=peer": "allow-plaintext",
		"DIR --auth --allow-plaintext=http": "",
		"DIR --auth=log --allow-plaintext":  "",

		"DIR --tls-require-client-cert":                   "",
		"DIR --tls-require-client-cert --allow-plaintext": "tls-require-client-cert",
		"DIR --tls-require-client-cert --tls-client-ca=":  "tls-require-client-cert",
		"DIR --tls-key=":                               "tls-key",
		"DIR --peer-ca=":                               "peer-ca",
		"DIR --advertise http://a:1":                   "advertise",
		"DIR --advertise http://a:1 --allow-plaintext": "",

		"--pprof :6060":                    "",
		"--pprof :6060 --auth":             "pprof",
		"--pprof 10.0.0.1:6060 --auth=log": "pprof",
		"--pprof [::1]:6060 --auth":        "",

		"--auth --oidc-issuer https://a --oidc-audience b":        "",
		"--auth --oidc-issuer http://localhost --oidc-audience b": "",
		"--auth --oidc-issuer http://a --oidc-audience b":         "oidc-issuer",
		"--auth --oidc-audience b":                                "oidc-issuer",
		"--auth --oidc-issuer https://a":                          "oidc-audience",
		"--oidc-issuer https://a --oidc-audience b":               "oidc-issuer",
	} {
		_, err := load(t, "", strings.Fields(strings.Replace(args, "DIR", "--tls-dir "+dir, 1))...)
		if (err != nil) != (want != "") || err != nil && !strings.HasPrefix(err.Error(), want+": ") {
			t.Errorf("%s: %v, want a fault of %q", args, err, want)
		}
	}
}

func TestAdvertisedSchemeFollowsTheMigration(t *testing.T) {
	for plaintext, want := range map[string]string{"all": "http://", "http": "http://", "peer": "https://", "none": "https://"} {
		c, err := load(t, "tls-require-client-cert: false", "--tls-dir", brokerDir(t), "--allow-plaintext="+plaintext)
		if got := c.Advertised(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, ""); err != nil || got != want+"127.0.0.1:1" {
			t.Errorf("%s: %s, %v", plaintext, got, err)
		}
	}
}

func TestTokens(t *testing.T) {
	const first, second, invalid = "secret-0123456789", "secret-9876543210", "invalid"
	for _, c := range []struct{ admin, file, join, wantAdmin, wantJoin string }{
		{},
		{admin: first, wantAdmin: first, wantJoin: first},
		{file: first + "\n", join: second, wantAdmin: first, wantJoin: second},
		{admin: first, file: second, wantAdmin: invalid},
		{admin: "secret", wantAdmin: invalid},
		{admin: first + " " + second, wantAdmin: invalid},
		{file: "\n", wantAdmin: invalid},
		{join: "secret", wantAdmin: invalid},
	} {
		t.Setenv(envAdminToken, c.admin)
		t.Setenv(envJoinToken, c.join)
		cfg := Default()
		if c.file != "" {
			cfg.AdminTokenFile = filepath.Join(t.TempDir(), "token")
			if err := os.WriteFile(cfg.AdminTokenFile, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		admin, join, err := cfg.Tokens()
		if c.wantAdmin == invalid {
			if err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("%+v: %v", c, err)
			}
		} else if err != nil || admin != c.wantAdmin || join != c.wantJoin {
			t.Errorf("%+v: %q, %q, %v", c, admin, join, err)
		}
	}
}
