package resource

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/stream/builtin"
)

// placeholderSecret is the value of every secret on a temporary broker.
const placeholderSecret = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// MakeTemporary marks the broker of a trial run. It must not generate a secret, or no test could expect a hashed key.
func (c *Cluster) MakeTemporary(ctx context.Context) error {
	c.Temporary = true
	_, err := c.security.PutSecret(ctx, builtin.GeneratedSecret, builtin.TestSecret)
	return err
}

// secret is known only by its name. Manifests reference secrets, but never declare, export or delete them.
type secret struct {
	Resource
	name string
}

func listSecrets(ctx context.Context, c *Cluster) (list []Resource, err error) {
	secrets, err := c.security.Secrets(ctx)
	for _, s := range secrets {
		list = append(list, &secret{name: s.Name})
	}
	return list, err
}

func (s *secret) Key() string   { return s.name }
func (s *secret) Needs() []Need { return nil }

func (s *secret) Put(ctx context.Context, c *Cluster, _ Resource) error {
	if !c.Temporary {
		return errors.New("a manifest cannot set a secret")
	}
	_, err := c.security.PutSecret(ctx, s.name, placeholderSecret)
	return err
}
