package connectors_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func TestEncryptedSecrets(t *testing.T) {
	t.Parallel()
	keys := must(broker.ParseSecretKeys(strings.Repeat("ab", 32)))(t)
	w := &world{t: t, admin: t.Context(), Broker: brokertest.Start(t, broker.Options{SecretKeys: keys, AllowOutbound: []string{usual.Address}})}
	w.sinks, w.probe = broker.Connectors{Broker: w.Broker.Broker}, register(t, w.Broker)
	brokertest.MakeTopic(t, w.Broker, "in", 1)
	brokertest.MakeTopic(t, w.Broker, "out", 1)
	w.setSecret(secretValue)
	w.check(w.put(w.admin, usual))
	r := w.next()
	if r.Secrets["key"] != secretValue {
		t.Fatalf("the run has %v", r.Secrets)
	}
	store := func(with *broker.SecretKeys) {
		id := with.IDs()[0]
		must(w.Parts.Meta.Propose(t.Context(), metadata.PutSecret{Name: "key", KeyID: id, Ciphertext: with.Encrypt(id, "key", secretValue)}))(t)
	}
	store(keys)
	if err := r.Check(t.Context()); err != nil {
		t.Errorf("a new ciphertext of the same value ended the run: %v", err)
	}

	store(must(broker.ParseSecretKeys(strings.Repeat("cd", 32)))(t))
	receive(t, r.ctx.Done())
	const missing = "which this broker does not have"
	replicatest.Await(t, "the connector names the missing key", func() bool {
		local := w.Parts.Connectors.Local()[0]
		return local.State == api.ConnectorFailing && strings.Contains(local.LastError, missing)
	})
	w.want(must(w.Parts.Connectors.Open(t.Context(), api.KindSink, "s"))(t).Check(t.Context()), errcode.ConnectorStopped, missing)
	larger := usual
	larger.Batch = 20
	w.want(w.put(w.admin, larger), errcode.ConnectorStopped, missing)
	w.setSecret("the-second-password")
	if r = w.next(); r.Secrets["key"] != "the-second-password" {
		t.Errorf("the connector ran with %v", r.Secrets)
	}
}
