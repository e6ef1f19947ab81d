package metadata

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/secretkey"
)

// MaxSecretBytes limits the value of a secret.
const MaxSecretBytes = 16 << 10

// PutSecret creates a secret or changes its value. A change is refused while a stage references the secret, so that one
// version of a pipeline always gives the same results.
type PutSecret struct {
	Name  string `json:"name"`
	Value string `json:"value"`

	// KeyID and Ciphertext take the place of Value in an encrypted secret.
	KeyID      string `json:"key_id,omitempty"`
	Ciphertext string `json:"ciphertext,omitempty"`
	// Replaces is the Revision that the secret must have. With it, a stage may reference the secret: the proposer has
	// established that the value is the same, or that no broker can decrypt the old one.
	Replaces *uint64 `json:"replaces,omitempty"`
	// SameValue means that only the encryption changes, so the secret keeps its UpdatedAt.
	SameValue bool `json:"same_value,omitempty"`
}

// DeleteSecret deletes a secret that no stage or connector references.
type DeleteSecret struct {
	Name string `json:"name"`
}

func (c PutSecret) kind() (string, int) {
	return "put_secret", since(2, c != PutSecret{Name: c.Name, Value: c.Value})
}
func (DeleteSecret) kind() (string, int) { return "delete_secret", 1 }

func (c PutSecret) check() error {
	if err := CheckName(errcode.InvalidRequest, "secret", c.Name); err != nil {
		return err
	}
	if _, version := c.kind(); version == 1 {
		if c.Value == "" || len(c.Value) > MaxSecretBytes {
			return errcode.New(errcode.InvalidRequest, "a secret must have 1 to %d bytes", MaxSecretBytes)
		}
	} else if c.Value != "" || c.KeyID == "" || c.Ciphertext == "" || c.SameValue && c.Replaces == nil {
		return errcode.New(errcode.InvalidRequest, "the command for encrypted secret %s is inconsistent", c.Name)
	}
	return nil
}

func (c PutSecret) apply(next *Image, at time.Time) (Result, error) {
	if err := c.check(); err != nil {
		return Result{}, err
	}
	old := next.Access().Secret(c.Name)
	if old != nil && old.Value == c.Value && old.Ciphertext == c.Ciphertext {
		return Result{At: old.UpdatedAt}, nil
	}
	if c.Replaces == nil {
		if err := checkSecretUnused(next, c.Name); err != nil {
			return Result{}, err
		}
	} else if old == nil || old.Revision != *c.Replaces {
		return Result{}, errcode.New(errcode.VersionConflict, "secret %s was changed or deleted concurrently; retry", c.Name)
	}
	secret := &Secret{Name: c.Name, Value: c.Value, UpdatedAt: at, KeyID: c.KeyID, Ciphertext: c.Ciphertext}
	if c.SameValue {
		secret.UpdatedAt = old.UpdatedAt
	}
	if next.AgreedVersion() >= CustodyVersion {
		secret.Revision = next.version + 1
	}
	changed := changeAccess(next)
	changed.secrets = changed.secrets.With(c.Name, secret)
	return Result{Changed: true, Created: old == nil, At: secret.UpdatedAt}, nil
}

// Plaintext returns the value of a secret. It fails if the secret is encrypted and keys, which may be nil, lack its key.
func (s *Secret) Plaintext(keys *secretkey.Ring) (string, error) {
	if s.KeyID == "" {
		return s.Value, nil
	}
	return keys.Decrypt(s.KeyID, s.Name, s.Ciphertext)
}

func (c DeleteSecret) apply(next *Image, _ time.Time) (Result, error) {
	if next.Access().Secret(c.Name) == nil {
		return Result{}, errcode.New(errcode.NotFound, "secret %q does not exist", clip(c.Name))
	}
	if err := checkSecretUnused(next, c.Name); err != nil {
		return Result{}, err
	}
	uses := func(connector *Connector) bool { return slices.Contains(connector.Secrets, c.Name) }
	if users := (Connectors{next}).labels(uses); len(users) > 0 {
		return Result{}, errcode.New(errcode.SecretInUse, "secret %s is used by %s: delete or change those first", c.Name, listed(users)).
			With("used_by", users)
	}
	changed := changeAccess(next)
	changed.secrets = changed.secrets.Without(c.Name)
	return Result{Changed: true}, nil
}

func checkSecretUnused(i *Image, name string) error {
	users := labelsOf(i.users(func(u user) bool {
		return slices.ContainsFunc(u.stages, func(s Stage) bool { return slices.Contains(s.Secrets, name) })
	}))
	if len(users) == 0 {
		return nil
	}
	return errcode.New(errcode.SecretInUse,
		"secret %s is used by %s; to rotate it, create a secret with another name and reference that one",
		name, strings.Join(users, ", ")).With("used_by", users)
}

// MissingSecret is the error for a setting that references an unknown secret. It omits the name, because a user may have
// given the secret's value in its place.
func MissingSecret(code errcode.Code, setting string) error {
	return errcode.New(code, "%s names a secret that does not exist; store the value as a secret first, and give the name of that secret", setting)
}

// secretRef matches {"$secret":"NAME"} in JSON. It cannot match inside a string, where quotes are escaped.
var secretRef = regexp.MustCompile(`\{\s*"\$secret"\s*:\s*"([^"\\]*)"\s*\}`)

var secretKey = regexp.MustCompile(`[{,]\s*"\$secret"\s*:`)

// SecretRefs lists the names of the secrets that a stage configuration references, sorted.
func SecretRefs(config json.RawMessage) []string {
	var names []string
	for _, match := range secretRef.FindAllSubmatch(config, -1) {
		names = append(names, string(match[1]))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ExpandSecretsWith returns a stage's configuration with each reference to one of s.Secrets replaced by the value, as a
// JSON string. It also returns the values. The error is MODULE_UNAVAILABLE if the keys cannot decrypt a secret.
func (a *Access) ExpandSecretsWith(s Stage, keys *secretkey.Ring) (config json.RawMessage, values []string, err error) {
	return a.expandSecrets(s, func(secret *Secret) (string, error) { return secret.Plaintext(keys) })
}

// checkSecrets is the state machine's check of a stage. Its result must not depend on a broker's keys, so an encrypted
// secret counts as empty; the proposer has loaded the stage with the real values.
func (a *Access) checkSecrets(s Stage) error {
	_, _, err := a.expandSecrets(s, func(secret *Secret) (string, error) { return secret.Value, nil })
	return err
}

func (a *Access) expandSecrets(s Stage, valueOf func(*Secret) (string, error)) (config json.RawMessage, values []string, err error) {
	if len(s.Secrets) == 0 {
		return s.Config, nil, nil
	}
	encoded := map[string][]byte{}
	for _, name := range s.Secrets {
		secret := a.Secret(name)
		if secret == nil {
			return nil, nil, MissingSecret(errcode.InvalidPipeline, "a $secret in the configuration")
		}
		value, err := valueOf(secret)
		if err != nil {
			return nil, nil, errcode.New(errcode.ModuleUnavailable, "%w", err)
		}
		if encoded[name], err = marshal(value); err != nil {
			return nil, nil, err
		}
		values = append(values, value)
	}
	grown := 0
	config = secretRef.ReplaceAllFunc(s.Config, func(ref []byte) []byte {
		value, listed := encoded[string(secretRef.FindSubmatch(ref)[1])]
		if grown += len(value); !listed || grown > MaxCommandBytes {
			return ref
		}
		return value
	})
	if grown > MaxCommandBytes {
		return nil, nil, errcode.New(errcode.InvalidPipeline, "its secrets expand to more than %d bytes", MaxCommandBytes)
	}
	return config, values, nil
}

// CheckSecretRefs refuses a configuration with a "$secret" key that is not a reference. The module would receive that
// object instead of the value.
func CheckSecretRefs(config json.RawMessage) error {
	if secretKey.Match(secretRef.ReplaceAll(config, nil)) {
		return errcode.New(errcode.InvalidPipeline, `a secret reference must have the form {"$secret": "NAME"}`)
	}
	return nil
}
