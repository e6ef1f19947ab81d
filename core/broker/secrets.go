package broker

import (
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/secrets"
	"github.com/wasmill/wasmill/core/guard/secretkey"
)

// SecretKeys are the keys that encrypt secrets in the metadata.
type SecretKeys = secretkey.Ring

// ParseSecretKeys reads keys of 32 bytes in Base64 or hexadecimal, newest first, separated by white space or commas.
// "#" begins a comment. Errors never quote the text.
func ParseSecretKeys(text string) (*SecretKeys, error) { return secretkey.Parse(text) }

func (a *assembly) composeSecrets() {
	a.loader.SecretKeys = a.opts.SecretKeys
	a.security.secrets = &secrets.Service{
		ID: a.id, Keys: a.opts.SecretKeys, Peers: a.member.Peers, Meta: a.meta, Fresh: a.fresh, Changes: a.changes,
		Logger: a.logger,
	}
	a.loader.GenerateSecret = a.security.secrets.Generate
}

func (a *assembly) startSecrets() {
	if a.member.Peers != nil {
		a.member.Peers.Handle(remote.ServiceSecretKeys, a.security.secrets.Answer)
	}
	a.tasks.Go(func() { a.security.secrets.Run(a.ctx) })
}
