package outbound

import (
	"strings"
	"testing"
)

func TestParsePostgres(t *testing.T) {
	for text, want := range map[string]PostgresURL{
		"postgres://ann@db.test": {Host: "db.test", Port: 5432, User: "ann", Database: "ann"},
		"postgresql://a%40b@[::1]:6543/my%20shop?sslmode=require&channel_binding=require": {
			Host: "::1", Port: 6543, User: "a@b", Database: "my shop", SSLMode: SSLRequire, ChannelBinding: "require",
		},
	} {
		if got, err := ParsePostgres(text); err != nil || got != want {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for text, reason := range map[string]string{
		"host=db.test password=hunter2":                  "must have the form",
		"postgres://db.test/hunter2":                     "must have the form",
		"postgres://ann:hunter2#@db.test":                "must have the form",
		"postgres://ann:hunter2@db.test":                 "must not contain a password",
		"postgres://ann@db.test?password=hunter2":        "must not contain a password",
		"postgres://ann@db.test?host=other.test":         "only the parameters",
		"postgres://ann@db.test?sslkey=hunter2":          "only the parameters",
		"postgres://ann@db.test?sslmode=prefer":          "sslmode must be",
		"postgres://ann@db.test?a=1;password=hunter2":    "sslmode must be",
		"postgres://ann@db.test?channel_binding=hunter2": "channel_binding must be",
		"postgres://ann@a.test,b.test/shop":              "one host",
		"postgres://ann@/shop":                           "one host",
	} {
		if _, err := ParsePostgres(text); err == nil || !strings.Contains(err.Error(), reason) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v; want %q", text, err, reason)
		}
	}
}
