package metadata

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// MaxSecretBytes limits the value of a secret.
const MaxSecretBytes = 16 << 10

// PutSecret creates a secret or changes its value. A change is refused while a stage references the secret, so that one
// version of a pipeline always gives the same results.
type PutSecret struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// DeleteSecret deletes a secret that no stage or connector references.
type DeleteSecret struct {
	Name string `json:"name"`
}

func (PutSecret) kind() (string, int)    { return "put_secret", 1 }
func (DeleteSecret) kind() (string, int) { return "delete_secret", 1 }

func (c PutSecret) apply(next *Image, at time.Time) (Result, error) {
	if err := CheckName(errcode.InvalidRequest, "secret", c.Name); err != nil {
		return Result{}, err
	}
	if c.Value == "" || len(c.Value) > MaxSecretBytes {
		return Result{}, errcode.New(errcode.InvalidRequest, "a secret must have 1 to %d bytes", MaxSecretBytes)
	}
	old := next.Access().Secret(c.Name)
	if old != nil && old.Value == c.Value {
		return Result{At: old.UpdatedAt}, nil
	}
	if err := checkSecretUnused(next, c.Name); err != nil {
		return Result{}, err
	}
	changed := changeAccess(next)
	changed.secrets = changed.secrets.With(c.Name, &Secret{c.Name, c.Value, at})
	return Result{Changed: true, Created: old == nil, At: at}, nil
}

func (c DeleteSecret) apply(next *Image, _ time.Time) (Result, error) {
	if _, err := next.Access().mustSecret(errcode.NotFound, c.Name); err != nil {
		return Result{}, err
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

func (a *Access) mustSecret(code errcode.Code, name string) (*Secret, error) {
	if s := a.Secret(name); s != nil {
		return s, nil
	}
	return nil, errcode.New(code, "secret %q does not exist", clip(name))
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

// ExpandSecrets returns a stage's configuration with each reference to one of s.Secrets replaced by the value, as a
// JSON string. It also returns the values.
func (a *Access) ExpandSecrets(s Stage) (config json.RawMessage, values []string, err error) {
	if len(s.Secrets) == 0 {
		return s.Config, nil, nil
	}
	encoded := map[string][]byte{}
	for _, name := range s.Secrets {
		secret, err := a.mustSecret(errcode.InvalidPipeline, name)
		if err != nil {
			return nil, nil, err
		}
		if encoded[name], err = marshal(secret.Value); err != nil {
			return nil, nil, err
		}
		values = append(values, secret.Value)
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
