package postgres

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

func TestConfigHasNothingOfTheBroker(t *testing.T) {
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, ".pgpass"), []byte("*:*:*:*:broker\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", home)
	for _, name := range []string{"PGPASSWORD", "PGSERVICE", "PGOPTIONS", "PGSSLCERT", "PGSSLMODE", "PGTARGETSESSIONATTRS", "PGREQUIREAUTH"} {
		t.Setenv(name, "broker")
	}
	config, err := configOf(sink.Env{Spec: api.SinkSpec{Postgres: &api.PostgresDestination{URL: "postgres://ann@db.test/shop"}}})
	if err != nil {
		t.Fatal(err)
	}
	parameters := map[string]string{"application_name": "wasmill", "client_encoding": "UTF8"}
	if config.Password != "" || config.RequireAuth != "" || len(config.Fallbacks) > 0 || len(config.TLSConfig.Certificates) > 0 ||
		!maps.Equal(config.RuntimeParams, parameters) || os.Getenv("PGSERVICE") != "broker" {
		t.Errorf("%+v", config)
	}
}

func TestTLSIsVerifiedUnlessTheURLSaysOtherwise(t *testing.T) {
	const none, verified, unverified = "none", "verified", "unverified"
	for _, c := range []struct {
		host, mode string
		given      *api.ClientTLS
		want       string
	}{
		{"db.test", "", nil, verified}, {"192.0.2.1", "", nil, verified}, {"db.test", "disable", nil, none},
		{"localhost", "", nil, none}, {"::1", "", nil, none}, {"localhost", "", new(api.ClientTLS), verified},
		{"db.test", "require", nil, unverified}, {"db.test", "require", &api.ClientTLS{CA: "given"}, verified},
	} {
		config, err := tlsOf(outbound.PostgresURL{Host: c.host, SSLMode: c.mode}, c.given, nil)
		got := none
		if config != nil {
			got = map[bool]string{false: verified, true: unverified}[config.InsecureSkipVerify]
		}
		if err != nil || got != c.want || config != nil && config.ServerName != c.host {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}
