package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	"github.com/wasmill/wasmill/core/api"
)

// Tokens are not settings: a flag's value is visible to other users of the machine.
const (
	envAdminToken = envPrefix + "ADMIN_TOKEN"
	envJoinToken  = envPrefix + "JOIN_TOKEN"

	minTokenLength = 16
)

// The values of AllowPlaintext.
const (
	plaintextNone = "none"
	plaintextHTTP = "http"
	plaintextPeer = "peer"
	plaintextAll  = "all"
)

// mode is the value of --auth. It reads true and false as on and off.
type mode string

// Set, String and Type make it a flag.
func (m *mode) Set(s string) error {
	if on, err := strconv.ParseBool(s); err == nil {
		s = map[bool]string{true: api.AuthOn, false: api.AuthOff}[on]
	}
	*m = mode(s)
	return nil
}

func (m *mode) String() string { return string(*m) }

// Type is what help shows in the place of a value.
func (m *mode) Type() string { return "mode" }

func (c *Config) securityFlags(f *pflag.FlagSet) {
	f.StringVar(&c.TLSDir, "tls-dir", c.TLSDir, "broker directory created by 'wasmill certs'; provides defaults for "+
		"--tls-cert, --tls-key, --tls-client-ca, --join-ca, --peer-cert, --peer-key and --peer-ca")
	f.StringVar(&c.TLSCert, "tls-cert", c.TLSCert,
		"PEM file with the certificate chain of the HTTP and Kafka ports; enables TLS (default: none)")
	f.StringVar(&c.TLSKey, "tls-key", c.TLSKey, "PEM file with the private key for --tls-cert")
	f.StringVar(&c.TLSClientCA, "tls-client-ca", c.TLSClientCA,
		"PEM file with the CAs that sign client certificates, which are verified if presented (default: none)")
	f.BoolVar(&c.TLSRequireClientCert, "tls-require-client-cert", c.TLSRequireClientCert,
		"refuse HTTP and Kafka connections without a client certificate, including health probes")
	f.StringVar(&c.JoinCA, "join-ca", c.JoinCA,
		"PEM file with the CAs that sign the HTTPS certificates of the brokers in --join (default: the system's CAs)")
	f.StringVar(&c.AllowPlaintext, "allow-plaintext", c.AllowPlaintext,
		"ports that accept plaintext as well as TLS during a migration: none, http (includes Kafka), peer or all")
	f.Lookup("allow-plaintext").NoOptDefVal = plaintextAll
	f.Var((*mode)(&c.Auth), "auth", "authentication and ACLs: off, log (log denials but allow the requests) or on; "+
		"required to listen beyond loopback")
	f.Lookup("auth").NoOptDefVal = api.AuthOn
	f.StringVar(&c.AdminTokenFile, "admin-token-file", c.AdminTokenFile, "file with the superuser's token "+
		"(default: "+envAdminToken+", or a token generated into admin.token in the data directory)")
	f.StringVar(&c.SecretKeyFile, "secret-key-file", c.SecretKeyFile, "file outside the data directory with the keys "+
		"that encrypt secrets, one per line, newest first (default: "+envSecretKey+", or no encryption)")
	f.StringVar(&c.OIDCIssuer, "oidc-issuer", c.OIDCIssuer,
		"issuer URL of an OpenID Connect provider whose tokens are accepted (default: none)")
	f.StringVar(&c.OIDCAudience, "oidc-audience", c.OIDCAudience, "audience that OIDC tokens must contain")
	f.StringVar(&c.OIDCSubjectClaim, "oidc-subject-claim", c.OIDCSubjectClaim, "claim that names the user")
	f.StringVar(&c.OIDCGroupsClaim, "oidc-groups-claim", c.OIDCGroupsClaim,
		"claim that lists the user's groups; dots select nested claims, as in realm_access.roles")
	f.StringVar(&c.OIDCCA, "oidc-ca", c.OIDCCA,
		"PEM file with the CAs that sign the provider's HTTPS certificate (default: the system's CAs)")
	f.StringVar(&c.ModuleKeys, "module-keys", c.ModuleKeys,
		"PEM file with Ed25519 public keys; only modules signed by one of them can be uploaded (default: none)")
}

// applyTLSDir fills the file settings that were not given from TLSDir.
func (c *Config) applyTLSDir(given func(name string) bool) {
	if !isDirectory(c.TLSDir) {
		return
	}
	for _, f := range []struct {
		flag, file string
		value      *string
	}{
		{"tls-cert", "tls.pem", &c.TLSCert}, {"tls-key", "tls.key", &c.TLSKey},
		{"tls-client-ca", "ca.pem", &c.TLSClientCA}, {"join-ca", "ca.pem", &c.JoinCA},
		{"peer-cert", "peer.pem", &c.PeerCert}, {"peer-key", "peer.key", &c.PeerKey},
		{"peer-ca", "peer-ca.pem", &c.PeerCA},
	} {
		if !given(f.flag) {
			*f.value = filepath.Join(c.TLSDir, f.file)
		}
	}
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// PlaintextHTTP reports whether the HTTP port serves requests without TLS.
func (c Config) PlaintextHTTP() bool {
	return c.TLSCert == "" || c.AllowPlaintext == plaintextHTTP || c.AllowPlaintext == plaintextAll
}

// PlaintextPeers reports whether the peer port serves connections without a certificate.
func (c Config) PlaintextPeers() bool {
	return c.PeerCert == "" || c.AllowPlaintext == plaintextPeer || c.AllowPlaintext == plaintextAll
}

// PeerPortClosed reports whether the peer port must stay closed because it would bypass authentication.
func (c Config) PeerPortClosed() bool { return c.Auth == api.AuthOn && c.PlaintextPeers() }

// Scheme is that of the HTTP port.
func (c Config) Scheme() string {
	if c.TLSCert != "" {
		return "https"
	}
	return "http"
}

// Tokens reads the superuser's token and the token for --join. Either may be empty. Errors never contain a token.
func (c Config) Tokens() (admin, join string, err error) {
	admin, from := os.Getenv(envAdminToken), envAdminToken
	if c.AdminTokenFile != "" {
		if admin != "" {
			return "", "", fmt.Errorf("both %s and admin-token-file are set; remove one", envAdminToken)
		}
		text, err := textfile.Read(c.AdminTokenFile)
		if err != nil {
			return "", "", errors.New("admin-token-file: the file cannot be read")
		}
		admin, from = string(text), "admin-token-file"
	}
	if admin != "" || c.AdminTokenFile != "" {
		admin, err = cleanToken(from, admin)
	}
	if join = os.Getenv(envJoinToken); join != "" && err == nil {
		join, err = cleanToken(envJoinToken, join)
	}
	return admin, cmp.Or(join, admin), err
}

// HasTokens reports whether a token is set, valid or not.
func (c Config) HasTokens() bool {
	return c.AdminTokenFile+os.Getenv(envAdminToken)+os.Getenv(envJoinToken) != ""
}

func cleanToken(from, token string) (string, error) {
	token = strings.TrimSpace(token)
	if len(token) < minTokenLength || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("%s: a token must have at least %d printable ASCII characters and no spaces",
			from, minTokenLength)
	}
	return token, nil
}

func (c Config) validateTLS(fault func(name, format string, args ...any)) {
	switch {
	case c.TLSDir == "":
	case !isDirectory(c.TLSDir):
		fault("tls-dir", "%q is not a directory; use a broker's directory, such as certs/brokers/localhost", c.TLSDir)
	case isDirectory(filepath.Join(c.TLSDir, "brokers")):
		fault("tls-dir", "%q holds the CAs; use one of the directories in %s", c.TLSDir, filepath.Join(c.TLSDir, "brokers"))
	}
	if c.TLSCert+c.TLSKey+c.TLSClientCA != "" {
		for _, f := range [][2]string{{"tls-cert", c.TLSCert}, {"tls-key", c.TLSKey}} {
			if f[1] == "" {
				fault(f[0], "must be set; TLS on the HTTP port needs both tls-cert and tls-key")
			}
		}
	}
	for _, f := range [][2]string{
		{"tls-cert", c.TLSCert}, {"tls-key", c.TLSKey}, {"tls-client-ca", c.TLSClientCA}, {"join-ca", c.JoinCA},
		{"oidc-ca", c.OIDCCA}, {"module-keys", c.ModuleKeys},
	} {
		if _, err := os.Stat(f[1]); f[1] != "" && err != nil {
			fault(f[0], "%q is not a readable file", f[1])
		}
	}
	if !slices.Contains([]string{plaintextNone, plaintextHTTP, plaintextPeer, plaintextAll}, c.AllowPlaintext) {
		fault("allow-plaintext", "%q is not none, http, peer or all", c.AllowPlaintext)
	}
	if c.TLSRequireClientCert && (c.TLSClientCA == "" || c.PlaintextHTTP()) {
		fault("tls-require-client-cert", "needs tls-client-ca, and cannot be combined with plaintext on the HTTP port")
	}
	if u, err := url.Parse(c.Advertise); err == nil && u.Scheme == "http" && !c.PlaintextHTTP() {
		fault("advertise", "the HTTP port requires TLS; use https://%s", u.Host)
	}
}

func (c Config) validateAuth(fault func(name, format string, args ...any)) {
	if !slices.Contains([]string{api.AuthOff, api.AuthLog, api.AuthOn}, c.Auth) {
		fault("auth", "%q is not off, log or on", c.Auth)
	}
	switch {
	case !c.PeerPortClosed():
	case c.PeerCert != "":
		fault("allow-plaintext", "plaintext on the peer port would bypass auth=on; use auth=log until all brokers "+
			"have peer certificates, then set allow-plaintext to http or none")
	case c.Join != "":
		fault("auth", "a cluster with auth=on requires mutual TLS between brokers; create certificates with "+
			"'wasmill certs', and set tls-dir, or peer-cert, peer-key and peer-ca")
	}
	if _, err := os.Stat(c.AdminTokenFile); c.AdminTokenFile != "" && err != nil {
		fault("admin-token-file", "must be the path of a readable file") // the value may be the token by mistake
	}
	if host, _, err := net.SplitHostPort(c.Pprof); err == nil && c.Auth != api.AuthOff && !isLoopback(host) {
		fault("pprof", "profiles have no authentication; with auth, use a loopback address such as 127.0.0.1:6060")
	}
	c.validateOIDC(fault)
	c.validateSecretKeyFile(fault)
}

func (c Config) validateOIDC(fault func(name, format string, args ...any)) {
	if c.OIDCIssuer+c.OIDCAudience+c.OIDCCA == "" {
		return
	}
	u, err := url.Parse(c.OIDCIssuer)
	switch {
	case err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" ||
		u.Scheme != "https" && (u.Scheme != "http" || !isLoopback(u.Hostname())):
		fault("oidc-issuer", "%q is not an https URL; use the issuer as it appears in the iss claim of tokens",
			withoutUser(c.OIDCIssuer))
	case c.Auth == api.AuthOff:
		fault("oidc-issuer", "has no effect without authentication; set auth to on or log")
	}
	for _, f := range [][2]string{{"oidc-audience", c.OIDCAudience}, {"oidc-subject-claim", c.OIDCSubjectClaim}} {
		if f[1] == "" {
			fault(f[0], "must be set with oidc-issuer")
		}
	}
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
