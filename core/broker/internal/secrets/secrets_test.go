package secrets_test

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

var oldKey, newKey = strings.Repeat("01", 32), strings.Repeat("02", 32)

func ring(t *testing.T, keys ...string) *broker.SecretKeys {
	t.Helper()
	r, err := broker.ParseSecretKeys(strings.Join(keys, ","))
	if err != nil && len(keys) > 0 {
		t.Fatal(err)
	}
	return r
}

type cluster struct {
	t       *testing.T
	brokers []*brokertest.Broker
	options []broker.Options
}

func start(t *testing.T, n int, keys ...string) *cluster {
	t.Parallel()
	c := &cluster{t, make([]*brokertest.Broker, n), make([]broker.Options, n)}
	for i := range n {
		c.brokers[i], c.options[i] = brokertest.MemberAt(t, c.brokers[0], func(o *broker.Options) { o.SecretKeys = ring(t, keys...) })
	}
	brokertest.BrokersOf(t, c.brokers[0], func(all []api.Broker) bool {
		return n != 3 || !slices.ContainsFunc(all, func(b api.Broker) bool { return b.Metadata == api.MetadataLearner })
	})
	return c
}

func (c *cluster) restart(i int, keys ...string) {
	brokertest.CloseBroker(c.t, c.brokers[i])
	c.options[i].SecretKeys = ring(c.t, keys...)
	c.brokers[i] = brokertest.OpenMember(c.t, brokertest.ListenAgain(c.t, c.options[i]))
	replicatest.Await(c.t, "the broker has the metadata", c.brokers[i].Parts.Fresh.IsCurrent)
}

// put sets a secret at one broker, and retries during elections.
func (c *cluster) put(i int, name, value string) (secret *api.Secret, err error) {
	replicatest.Await(c.t, "the secret is set or refused", func() bool {
		secret, _, err = c.brokers[i].Security().PutSecret(c.t.Context(), name, api.SecretSpec{Value: value})
		return err == nil || !errcode.From(err).Retriable()
	})
	return secret, err
}

// set requires that a secret is stored with a key; "" for none.
func (c *cluster) set(i int, name, value, key string) *api.Secret {
	c.t.Helper()
	secret, err := c.put(i, name, value)
	if err != nil || secret.KeyID != c.idOf(key) {
		c.t.Fatalf("secret %s is %+v, %v; want the key %q", name, secret, err, c.idOf(key))
	}
	return secret
}

func (c *cluster) refuse(i int, value string, code errcode.Code, text string) {
	c.t.Helper()
	if _, err := c.put(i, "refused", value); !errcode.Is(err, code) || !strings.Contains(err.Error(), text) {
		c.t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func (c *cluster) idOf(key string) string {
	if key == "" {
		return ""
	}
	return ring(c.t, key).IDs()[0]
}

// await waits until the first broker has heard from n brokers, and describes a state whose reason contains a text.
func (c *cluster) await(n int, state, reason string) (e *api.SecretEncryption) {
	c.t.Helper()
	replicatest.Await(c.t, "encryption is "+state+" "+reason, func() bool {
		e, _ = c.brokers[0].Security().SecretEncryption(c.t.Context())
		return len(e.Brokers) == n && e.State == state && strings.Contains(e.Reason, reason)
	})
	return e
}

func (c *cluster) stored(name string) *metadata.Secret {
	return c.brokers[0].Parts.Meta.Image().Access().Secret(name)
}

func (c *cluster) filesWith(text string) (names []string) {
	for _, o := range c.options {
		// Files disappear during the walk.
		_ = filepath.WalkDir(filepath.Join(o.DataDir, "metadata"), func(name string, _ fs.DirEntry, _ error) error {
			if content, _ := os.ReadFile(name); bytes.Contains(content, []byte(text)) {
				names = append(names, name)
			}
			return nil
		})
	}
	return names
}

func TestRollingRestartsEncryptAndRotate(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	const value = "a-value-to-search-for"
	c := start(t, 3)
	first := c.set(0, "token", value, "")
	c.await(3, api.EncryptionOff, "")
	if len(c.filesWith(value)) == 0 {
		t.Fatal("without a key, the secret is not on the disk")
	}

	c.restart(0, oldKey)
	c.restart(1, oldKey)
	if e := c.await(3, api.EncryptionPending, "broker 3 has no key"); e.Unencrypted != 1 {
		t.Errorf("before the last broker has the key: %+v", e)
	}
	c.refuse(0, "v", errcode.InvalidRequest, "broker 3 has no key")
	c.refuse(2, "v", errcode.InvalidRequest, "broker 3 has no key")
	c.restart(2, oldKey)
	c.await(3, api.EncryptionOn, "")
	if names := c.filesWith(value); len(names) > 0 {
		t.Errorf("the plaintext is still in %v", names)
	}
	oldCiphertext := c.stored("token").Ciphertext

	c.restart(0, newKey, oldKey)
	c.restart(1, newKey, oldKey)
	c.await(3, api.EncryptionPending, "restart all brokers with the same keys")
	c.set(0, "during", "v", oldKey)
	brokertest.CloseBroker(t, c.brokers[2])
	c.set(1, "while-down", "v", oldKey)
	if c.await(2, api.EncryptionPending, "broker 3 does not respond"); c.stored("token").Ciphertext != oldCiphertext {
		t.Error("a secret was re-encrypted before the last broker had the key")
	}
	c.restart(2, newKey, oldKey)
	if e := c.await(3, api.EncryptionOn, ""); e.KeyID != c.idOf(newKey) || !slices.Equal(e.UnusedKeyIDs, []string{c.idOf(oldKey)}) {
		t.Errorf("after the rotation: %+v", e)
	}
	if names := c.filesWith(oldCiphertext); len(names) > 0 {
		t.Errorf("the old ciphertext is still in %v", names)
	}
	s := c.stored("token")
	if got, err := s.Plaintext(ring(t, newKey)); got != value || !s.UpdatedAt.Equal(first.UpdatedAt) {
		t.Errorf("the secret is %q, %v, updated at %v", got, err, s.UpdatedAt)
	}
}

func TestPutWithAKey(t *testing.T) {
	c := start(t, 1, oldKey)
	c.refuse(0, "", errcode.InvalidRequest, "1 to")
	c.refuse(0, strings.Repeat("v", metadata.MaxSecretBytes+1), errcode.InvalidRequest, "1 to")
	c.set(0, "token", "a-value-to-search-for", oldKey)
	if names := c.filesWith("a-value-to-search-for"); len(names) > 0 {
		t.Errorf("the plaintext reached %v", names)
	}
	before := c.stored("token")
	if c.set(0, "token", "a-value-to-search-for", oldKey); c.stored("token") != before {
		t.Error("setting the same value changed the secret")
	}
	c.restart(0)
	c.refuse(0, "v", errcode.InvalidRequest, "broker 1 has no key")
}

// freezeToken sets the secret token under oldKey, and makes a pipeline use it.
func (c *cluster) freezeToken() {
	c.t.Helper()
	brokertest.MakeTopic(c.t, c.brokers[0], "orders", 1)
	c.set(0, "token", "one", oldKey)
	stage := brokertest.Commands(c.t, c.brokers[0])
	stage.Config = []byte(`{"key":{"$secret":"token"}}`)
	brokertest.SetPipeline(c.t, c.brokers[0], "orders", stage)
}

// A key that only one broker lacks is not lost, and a value that other brokers use must not change.
func TestFrozenSecretAndMissingKey(t *testing.T) {
	c := start(t, 2, oldKey)
	c.freezeToken()
	c.set(0, "token", "one", oldKey)

	c.restart(1, newKey)
	c.await(2, api.EncryptionPending, "restart all brokers with the same keys")
	c.refuse(0, "v", errcode.InvalidRequest, "no key in common")
	c.restart(0, oldKey, newKey)
	e := c.await(2, api.EncryptionPending, "restart all brokers with the same keys")
	if len(e.Brokers[0].MissingKeyIDs) > 0 || !slices.Equal(e.Brokers[1].MissingKeyIDs, []string{c.idOf(oldKey)}) {
		t.Errorf("the brokers are %+v", e.Brokers)
	}
	for i := range c.brokers {
		if _, err := c.put(i, "token", "two"); !errcode.Is(err, errcode.SecretInUse) {
			t.Errorf("broker %d changed a secret in use: %v", i+1, err)
		}
	}
	c.restart(0, newKey)
	c.await(2, api.EncryptionPending, "no broker has key "+c.idOf(oldKey))
	c.set(1, "token", "two", newKey)
}

// A broker that does not respond may or may not have the key, so neither a change nor a final refusal is right.
func TestFrozenSecretWhoseKeyMayBeLost(t *testing.T) {
	c := start(t, 3, oldKey)
	c.freezeToken()
	for i := range c.brokers {
		c.restart(i, newKey)
	}
	c.await(3, api.EncryptionPending, "no broker has key "+c.idOf(oldKey))
	brokertest.CloseBroker(t, c.brokers[2])
	replicatest.Await(t, "the refusal names the broker", func() bool {
		_, _, err := c.brokers[0].Security().PutSecret(t.Context(), "token", api.SecretSpec{Value: "two"})
		if err == nil || !errcode.From(err).Retriable() {
			t.Fatalf("got %v, want a retriable error", err)
		}
		return strings.Contains(err.Error(), "broker 3 does not respond")
	})
}
