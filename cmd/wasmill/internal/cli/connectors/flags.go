package connectors

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
)

// TLSFlags configure the TLS connections from the brokers to a remote system.
type TLSFlags struct {
	enabled             bool
	caFile, certFile    string
	keySecret, hostName string
}

// Add registers the flags.
func (f *TLSFlags) Add(flags *pflag.FlagSet) {
	flags.BoolVar(&f.enabled, "remote-tls", false, "connect with TLS; implied by the other --remote flags")
	flags.StringVar(&f.caFile, "remote-ca", "", "PEM file with the CA certificates of the remote system")
	flags.StringVar(&f.certFile, "remote-cert", "", "PEM file with a client certificate for the remote system")
	flags.StringVar(&f.keySecret, "remote-key-secret", "", "secret with the PEM key of --remote-cert")
	flags.StringVar(&f.hostName, "remote-server-name", "", "name to verify in the remote certificate (default: the host)")
}

// Change applies the flags that were given to earlier settings, which may be nil. Only --remote-tls=false turns TLS off.
func (f *TLSFlags) Change(flags *pflag.FlagSet, old *api.ClientTLS) (*api.ClientTLS, error) {
	given, err := f.Config()
	if err != nil || old == nil || given == nil && flags.Changed("remote-tls") {
		return given, err
	}
	given = cmp.Or(given, new(api.ClientTLS))
	choose := func(flag, given, old string) string {
		if flags.Changed(flag) {
			return given
		}
		return old
	}
	return &api.ClientTLS{
		CA: choose("remote-ca", given.CA, old.CA), Certificate: choose("remote-cert", given.Certificate, old.Certificate),
		KeySecret:  choose("remote-key-secret", given.KeySecret, old.KeySecret),
		ServerName: choose("remote-server-name", given.ServerName, old.ServerName),
	}, nil
}

// Config returns the settings, or nil if no flag is set.
func (f *TLSFlags) Config() (*api.ClientTLS, error) {
	if *f == (TLSFlags{}) {
		return nil, nil
	}
	ca, caErr := readCertificates("remote-ca", f.caFile)
	cert, certErr := readCertificates("remote-cert", f.certFile)
	if err := cmp.Or(caErr, certErr); err != nil {
		return nil, err
	}
	return &api.ClientTLS{CA: ca, Certificate: cert, KeySecret: f.keySecret, ServerName: f.hostName}, nil
}

func readCertificates(flag, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	text, err := os.ReadFile(file)
	if err == nil && len(text) == 0 { // an empty setting would trust the system's authorities
		err = fmt.Errorf("%s is empty", file)
	}
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flag, err)
	}
	return string(text), nil
}

// KafkaFlags configure the connections from the brokers to a remote Kafka cluster.
type KafkaFlags struct {
	TLSFlags
	sasl api.KafkaSASL
}

// Add registers the flags.
func (f *KafkaFlags) Add(flags *pflag.FlagSet) {
	f.TLSFlags.Add(flags)
	flags.StringVar(&f.sasl.Mechanism, "sasl-mechanism", "", "SASL mechanism of the remote cluster: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	flags.StringVar(&f.sasl.User, "sasl-user", "", "user in the remote cluster")
	flags.StringVar(&f.sasl.PasswordSecret, "sasl-password-secret", "", "secret with the password of --sasl-user")
}

// SASL returns the credentials, or nil if no flag is set.
func (f *KafkaFlags) SASL() (*api.KafkaSASL, error) {
	sasl := f.sasl
	if sasl == (api.KafkaSASL{}) {
		return nil, nil
	}
	if sasl.Mechanism == "" || sasl.User == "" || sasl.PasswordSecret == "" {
		return nil, exit.UsageError(errors.New("SASL needs --sasl-mechanism, --sasl-user and --sasl-password-secret"),
			"Store the password with 'wasmill secret set NAME'.")
	}
	sasl.Mechanism = strings.ToUpper(sasl.Mechanism)
	return &sasl, nil
}

// Connection returns the settings for a cluster with these bootstrap addresses.
func (f *KafkaFlags) Connection(brokers []string) (c api.KafkaConnection, err error) {
	c.Brokers = brokers
	if c.SASL, err = f.SASL(); err != nil {
		return c, err
	}
	c.TLS, err = f.Config()
	return c, err
}
