package outbound

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

func TestInvalidSASLSettings(t *testing.T) {
	extension := func(name, value string) *api.KafkaOAuth {
		client := api.OAuth2{ClientID: "ann", ClientSecret: "s", TokenURL: "http://a.test"}
		return &api.KafkaOAuth{OAuth2: client, Extensions: map[string]string{name: value}}
	}
	for says, sasl := range map[string]api.KafkaSASL{
		"sasl.user is missing":            {Mechanism: api.SASLPlain, PasswordSecret: "p"},
		"sasl.password_secret is missing": {Mechanism: api.SASLScramSHA256, User: "ann"},
		"sasl.oauth is missing":           {Mechanism: api.SASLOAuthBearer},
		"sasl.aws is missing":             {Mechanism: api.SASLAWSMSKIAM},
		"sasl.oauth does not apply":       {Mechanism: api.SASLPlain, OAuth: extension("a", "b")},
		"sasl.user does not apply":        {Mechanism: api.SASLOAuthBearer, OAuth: extension("a", "b"), User: "ann"},
		"sasl.oauth.client_id is missing": {Mechanism: api.SASLOAuthBearer, OAuth: &api.KafkaOAuth{}},
		"consist of letters":              {Mechanism: api.SASLOAuthBearer, OAuth: extension("extension_logicalCluster", "b")},
		"must not be auth":                {Mechanism: api.SASLOAuthBearer, OAuth: extension("auth", "b")},
		"printable":                       {Mechanism: api.SASLOAuthBearer, OAuth: extension("a", "b\x01")},
		"and secret_key_secret":           {Mechanism: api.SASLAWSMSKIAM, AWS: &api.KafkaAWS{AccessKeyID: "id"}},
		"sasl.aws needs":                  {Mechanism: api.SASLAWSMSKIAM, AWS: &api.KafkaAWS{AccessKeyID: "id", BrokerIdentity: true}},
	} {
		if err := CheckKafka(api.KafkaConnection{Brokers: []string{"a.test:1"}, SASL: &sasl}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}
