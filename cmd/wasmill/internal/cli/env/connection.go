package env

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const ConnectionHelp = `Commands connect to --server, WASMILL_SERVER, the servers of the context, or ` +
	client.DefaultServer + `.
They authenticate with --token-file, WASMILL_TOKEN, a client certificate, or the token that 'wasmill login'
stored in the context. Flags override variables, and variables override the context. With --context, the
variables are ignored. A stored token is sent only to the servers of its context.`

// Connection holds the flags that choose a cluster and the credentials for it.
type Connection struct {
	Server, Context, TokenFile string
	ca, ClientCert, clientKey  string

	Prefix string // of the flags, and in upper case of the variables: "to-" for the destination of copy
	local  bool   // the broker is a child process: variables and contexts do not apply
}

func (c *Connection) Register(f *pflag.FlagSet, of string) {
	add := func(p *string, name, help string) {
		f.StringVar(p, c.Prefix+name, "", help+of+" ("+c.variable(name)+")")
	}
	add(&c.Context, "context", "stored context to use")
	add(&c.TokenFile, "token-file", "file with a bearer token")
	add(&c.ca, "ca", "PEM file with the CA certificates to trust")
	add(&c.ClientCert, "client-cert", "PEM file with a client certificate")
	add(&c.clientKey, "client-key", "PEM file with the client certificate's key")
}

func (c *Connection) variable(flag string) string {
	return "WASMILL_" + strings.ToUpper(strings.ReplaceAll(c.Prefix+flag, "-", "_"))
}

// Target is a connection after variables and the context have been applied.
type Target struct {
	SavedContext
	Name      string // of the context, if the servers belong to it
	TokenFile string // replaces Token
}

// Resolve applies variables and the context. If create is set, the named context may be missing.
func (c *Connection) Resolve(getenv func(string) string, create bool) (Target, error) {
	t, err := c.SavedTarget(getenv, cmp.Or(c.Context, getenv(c.variable("context"))), create)
	if err != nil {
		return t, err
	}
	if c.local || c.Context != "" && t.Servers != nil {
		getenv = func(string) string { return "" }
	}
	env := func(flag string) string { return getenv(c.variable(flag)) }
	list := cmp.Or(c.Server, env("server"))
	if servers := NormalizeServers(cmp.Or(list, client.DefaultServer)); list != "" || len(t.Servers) == 0 {
		if !t.Covers(servers) {
			t = Target{}
		}
		t.Servers = servers
	}
	t.CA = cmp.Or(c.ca, env("ca"), t.CA)
	if cert := cmp.Or(c.ClientCert, env("client-cert")); cert != "" {
		if path, _ := filepath.Abs(cert); path != t.ClientCert {
			t.ClientCert, t.ClientKey, t.Token = cert, "", "" // the stored token would hide this certificate's identity
		}
	}
	t.ClientKey = cmp.Or(c.clientKey, env("client-key"), t.ClientKey)
	t.Token, t.TokenFile = cmp.Or(env("token"), t.Token), c.TokenFile
	if env("token") == "" {
		t.TokenFile = cmp.Or(c.TokenFile, env("token-file"))
	}
	return t, nil
}

// SavedTarget returns the named context, or the current one if name is empty.
func (c *Connection) SavedTarget(getenv func(string) string, name string, create bool) (t Target, err error) {
	if c.local {
		return t, nil
	}
	saved, err := FindContextFile(getenv).Load()
	switch {
	case name == "" && errors.Is(err, fs.ErrPermission): // HOME belongs to another user, as under sudo
		return t, nil
	case err != nil:
		return t, err
	case name == "" || create:
		t.Name = cmp.Or(name, saved.Current)
		t.SavedContext = saved.Contexts[t.Name]
		return t, nil
	}
	t.Name = name
	t.SavedContext, err = saved.Get(name)
	return t, err
}

// Options returns the client options for the target.
func (t Target) Options(a *Env) (o client.Options, err error) {
	o = client.Options{
		Server: t.Servers[0], Others: t.Servers[1:], Timeout: a.Timeout, UserAgent: "wasmill/" + a.Version,
	}
	if t.TokenFile == "" {
		o.Token = t.Token
	} else if o.TokenSource, err = tokenFileSource(t.TokenFile); err != nil {
		return o, exit.UsageError(err, "Check --token-file and WASMILL_TOKEN_FILE.")
	}
	if o.TLS, err = t.TLSConfig(); err != nil {
		return o, exit.UsageError(err, "Check --ca, --client-cert, --client-key and the context.")
	}
	return o, nil
}

// tokenFileSource reads a regular file whenever a token is needed, so that the token can be rotated. It reads other
// files, such as pipes, once.
func tokenFileSource(name string) (func(context.Context) (string, error), error) {
	read := func(context.Context) (string, error) {
		token, err := ReadSecretFile(name)
		return string(textfile.Decode([]byte(token))), err
	}
	first, err := read(context.Background())
	if err != nil {
		return nil, fmt.Errorf("read the token: %w", err)
	}
	if strings.TrimSpace(first) == "" {
		return nil, fmt.Errorf("the token file %s is empty", name)
	}
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		read = func(context.Context) (string, error) { return first, nil }
	}
	return read, nil
}

func (t Target) TLSConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.CA != "" {
		text, err := textfile.Read(t.CA)
		if err != nil {
			return nil, fmt.Errorf("read the CA certificates: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s contains no PEM certificate", t.CA)
		}
	}
	if t.ClientCert != "" || t.ClientKey != "" {
		chain, chainErr := textfile.Read(t.ClientCert)
		key, keyErr := textfile.Read(cmp.Or(t.ClientKey, t.ClientCert))
		cert, err := tls.X509KeyPair(chain, key)
		if err := cmp.Or(chainErr, keyErr, err); err != nil {
			return nil, fmt.Errorf("load the client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{cert}
	}
	return config, nil
}

// newClient is client.New with errors for the command line.
func newClient(o client.Options) (*client.Client, error) {
	c, err := client.New(o)
	switch {
	case errors.Is(err, client.ErrServerAddress):
		return nil, exit.UsageError(err, "Specify --server http://HOST:PORT, or set WASMILL_SERVER.")
	case err != nil:
		return nil, exit.UsageError(err, "")
	}
	return c, nil
}

// WithOptions runs f with a client that is closed afterwards.
func WithOptions(o client.Options, f func(*client.Client) error) error {
	c, err := newClient(o)
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}

// WithoutCredentials removes the variables that hold or locate credentials from an environment.
func WithoutCredentials(environ []string) []string {
	return slices.DeleteFunc(environ, func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return strings.HasPrefix(name, "WASMILL_") && (strings.Contains(name, "_TOKEN") ||
			strings.HasSuffix(name, "_CLIENT_CERT") || strings.HasSuffix(name, "_CLIENT_KEY"))
	})
}
