// Package env holds what the commands of one invocation share: the standard streams, the connection to a cluster and
// the output mode.
package env

import (
	"errors"
	"io"
	"time"

	"github.com/spf13/pflag"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Streams are what a command reads and writes, and how it learns its surroundings.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
}

// Env is the state that the commands of one invocation share.
type Env struct {
	Streams
	Connection
	Version string
	JSON    bool          // --json
	Timeout time.Duration // --timeout, of one call
	noColor bool          // --no-color

	currentMetadata bool // see Current
}

// AddFlags registers the flags that every command has.
func (a *Env) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&a.Server, "server", "", "broker address, or comma-separated addresses in one cluster (WASMILL_SERVER)")
	f.Lookup("server").DefValue = client.DefaultServer
	a.Register(f, "")
	f.BoolVar(&a.JSON, "json", false, "write JSON for scripts")
	f.DurationVar(&a.Timeout, "timeout", 30*time.Second, "timeout for each request to the broker")
	f.BoolVar(&a.noColor, "no-color", false, "no colours (NO_COLOR)")
}

// UseTemporary directs all later calls to a temporary broker, ignoring flags, variables and contexts.
func (a *Env) UseTemporary(b *BrokerProcess) {
	a.Connection = Connection{Server: b.url, TokenFile: b.tokenFile, local: true}
}

// ClientOptions returns the options for the chosen cluster and credentials.
func (a *Env) ClientOptions() (client.Options, error) {
	t, err := a.Resolve(a.Getenv, false)
	if err != nil {
		return client.Options{}, err
	}
	return t.Options(a)
}

// Current returns a copy of a whose clients set client.Options.CurrentMetadata.
func (a *Env) Current() *Env {
	current := *a
	current.currentMetadata = true
	return &current
}

// client connects to the chosen server.
func (a *Env) client() (*client.Client, error) {
	o, err := a.ClientOptions()
	if err != nil {
		return nil, err
	}
	o.CurrentMetadata = a.currentMetadata
	return newClient(o)
}

// WithClient runs f with a client that is closed afterwards.
func (a *Env) WithClient(f func(*client.Client) error) error {
	c, err := a.client()
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}
