package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"os"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// maxMessageBytes bounds a message from the server. The longest are errors that quote a value.
const maxMessageBytes = 32 << 20

// blankConfig has nothing of the broker's own PostgreSQL settings, on which no user may act. pgx accepts only a
// configuration that it has parsed, and its parser always reads the variables PG*, so they are hidden during the one call.
// The string keeps it from reading ~/.pgpass and the certificates in ~/.postgresql.
var blankConfig = sync.OnceValues(func() (_ *pgconn.Config, err error) {
	for _, variable := range os.Environ() {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			if err := os.Unsetenv(name); err != nil {
				return nil, err
			}
			defer func() { err = errors.Join(err, os.Setenv(name, value)) }()
		}
	}
	return pgconn.ParseConfig("host=blank user=blank password=blank sslmode=disable sslrootcert='' sslcert='' sslkey=''")
})

func configOf(env sink.Env) (*pgconn.Config, error) {
	d := env.Spec.Postgres
	u, urlErr := outbound.ParsePostgres(d.URL)
	blank, blankErr := blankConfig()
	if err := cmp.Or(urlErr, blankErr); err != nil {
		return nil, err
	}
	config := blank.Copy()
	config.Host, config.Port, config.User, config.Database = u.Host, u.Port, u.User, u.Database
	config.Password, config.ChannelBinding = env.Secrets[d.PasswordSecret], cmp.Or(u.ChannelBinding, config.ChannelBinding)
	config.RuntimeParams = map[string]string{"application_name": "wasmill", "client_encoding": "UTF8"}
	config.MaxProtocolMessageBodyLen = maxMessageBytes
	// The dialer resolves the name, because the allow list applies to it.
	config.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	config.DialFunc = env.Dialer.DialContext
	var err error
	config.TLSConfig, err = tlsOf(u, d.TLS, env.Secrets)
	return config, err
}

// tlsOf never permits a fallback to plain text, which an attacker on the network could force.
func tlsOf(u outbound.PostgresURL, given *api.ClientTLS, secrets outbound.Secrets) (*tls.Config, error) {
	if u.SSLMode == outbound.SSLDisable || u.SSLMode == "" && given == nil && u.IsLoopback() {
		return nil, nil
	}
	settings := cmp.Or(given, new(api.ClientTLS))
	config, err := outbound.TLSConfig(settings, secrets)
	if err != nil {
		return nil, err
	}
	config.ServerName = cmp.Or(config.ServerName, u.Host)
	config.InsecureSkipVerify = u.SSLMode == outbound.SSLRequire && settings.CA == "" && settings.ServerName == "" // as in libpq
	return config, nil
}
