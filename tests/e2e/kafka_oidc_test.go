package e2e

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

func TestKafkaClientsWithOIDC(t *testing.T) {
	if testing.Short() {
		t.Skip("builds an identity provider; make test-full runs it")
	}
	t.Parallel()
	s := harness.NewSecurity(t)
	provider := startIdentityProvider(t, s)
	b := harness.Start(t, harness.Options{
		Security: s, Args: []string{"--oidc-issuer", provider.issuer, "--oidc-audience", "wasmill", "--oidc-ca", s.CAFile},
	})
	admin := b.Client(t)
	topic(t, admin, "orders", 1)
	must(client.NewSecurity(admin).CreateACLs(deadline(t),
		client.ACL{Principal: "Group:shop", Operation: "write", ResourceType: "topic", Name: "orders"}))(t)
	connect := func(scope string) *kgo.Client {
		c := must(kgo.NewClient(kgo.SeedBrokers(b.Kafka), kgo.DialTLSConfig(s.TLS(t)), kgo.DisableIdempotentWrite(),
			kgo.SASL(oauth.Auth{Token: provider.token(t, "alice", scope)}.AsMechanism())))(t)
		t.Cleanup(c.Close)
		return c
	}
	write := func(c *kgo.Client) error {
		return c.ProduceSync(deadline(t), &kgo.Record{Topic: "orders", Value: []byte("one")}).FirstErr()
	}
	const shop = "aud:wasmill group:shop"
	unused := connect(shop)
	if err := write(connect(shop)); err != nil {
		t.Errorf("with the group's permission: %v", err)
	}
	if err := write(connect("aud:wasmill")); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("without the group: %v", err)
	}
	if err := connect("aud:other group:shop").Ping(deadline(t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("for another audience: %v", err)
	}
	provider.post(t, "/rotate", nil).Body.Close()
	if err := write(connect(shop)); err != nil {
		t.Errorf("with the new key: %v", err)
	}
	if err := unused.Ping(deadline(t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("with the old key: %v", err)
	}
}
