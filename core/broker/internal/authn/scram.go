package authn

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"slices"
	"strings"

	"github.com/xdg-go/scram"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	minIterations = 4096 // as in Kafka
	maxSaltBytes  = 1024
)

// Exchange is the server side of one SCRAM login (RFC 5802). It is not safe for concurrent use.
type Exchange struct {
	logins       *Authenticator
	conversation *scram.ServerConversation
	revision     uint64 // of the user; 0 if it has no credential for the mechanism
	begun        bool

	// For verifyProof: the credential and the first two messages.
	hash           scram.HashGeneratorFcn
	stored         metadata.Credential
	hello, greeted string
}

// Begin starts a login with SCRAM-SHA-256 or SCRAM-SHA-512.
func (a *Authenticator) Begin(mechanism string) (*Exchange, error) {
	hash := mechanisms[mechanism]
	if hash == nil {
		return nil, errcode.New(errcode.InvalidRequest, "mechanism %.40q is unknown", mechanism)
	}
	e := &Exchange{logins: a, hash: hash}
	server, err := hash.NewServer(func(name string) (scram.StoredCredentials, error) {
		c := e.credential(mechanism, name)
		e.stored = c
		return scram.StoredCredentials{
			KeyFactors: scram.KeyFactors{Salt: string(c.Salt), Iters: c.Iterations},
			StoredKey:  c.StoredKey, ServerKey: c.ServerKey,
		}, nil
	})
	if err != nil {
		return nil, err
	}
	e.conversation = server.NewConversation()
	return e, nil
}

// credential makes one up for an unknown user. Its salt looks real and is the same at all brokers. It is keyed with the
// cluster id, which only authenticated callers see.
func (e *Exchange) credential(mechanism, name string) metadata.Credential {
	image := e.logins.Image()
	u := image.Access().User(name)
	if c, ok := credentialFor(u, mechanism); ok {
		e.revision = u.Revision
		return c
	}
	mac := hmac.New(sha256.New, []byte(image.ClusterID()))
	mac.Write([]byte(mechanism + " " + name))
	salt := base32.StdEncoding.EncodeToString(mac.Sum(nil))[:26] // like rand.Text
	return metadata.Credential{Salt: []byte(salt), Iterations: scramIterations}
}

// Step answers a message of the client. The identity is nil until the login has succeeded. An error ends the exchange,
// and is audited. ctx must carry the caller.
func (e *Exchange) Step(ctx context.Context, message []byte) (reply []byte, id *auth.Identity, err error) {
	var text string
	if e.begun {
		text, id, err = e.finish(ctx, string(message))
	} else {
		e.begun = true
		text, err = e.conversation.Step(string(message))
		e.hello, e.greeted = string(message), text
		if other := e.conversation.AuthzID(); err != nil || other != "" && other != e.conversation.Username() {
			err = failed("the SCRAM message is malformed, or asks for channel binding or another identity")
		}
	}
	if err != nil {
		return nil, nil, e.logins.audit(ctx, e.conversation.Username(), err)
	}
	return []byte(text), id, nil
}

// finish checks the proof within the limits that apply to passwords.
func (e *Exchange) finish(ctx context.Context, proof string) (string, *auth.Identity, error) {
	a, name, host := e.logins, e.conversation.Username(), hostOf(ctx)
	p, user := &a.passwords, HashToken(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.byAddress.check(host, user); err != nil {
		return "", nil, err
	}
	limited := p.byUser.check(user, host)
	if limited != nil && !p.proven[host+user] {
		return "", nil, limited
	}
	reply, err := e.conversation.Step(proof)
	valid := err == nil && e.conversation.Valid()
	if !valid {
		reply, valid = e.verifyRepeatedNonce(proof)
	}
	if !valid || e.revision == 0 {
		if !e.provesReplacedPassword(proof) {
			p.byAddress.fail(host, user)
			if limited == nil {
				p.byUser.fail(user, host)
			}
		}
		return "", nil, a.unlessStale(wrongPassword())
	}
	p.proven.add(host + user)
	id := &auth.Identity{Principal: auth.UserPrefix + name, Method: auth.MethodPassword, UserRevision: e.revision}
	return reply, id, Valid(id, a.Image())
}

// provesReplacedPassword reports whether a final message was made with one of the user's recent passwords.
func (e *Exchange) provesReplacedPassword(final string) bool {
	signed, proof, _ := strings.Cut(final, ",p=")
	return slices.ContainsFunc(e.logins.history.of(e.conversation.Username()), func(u *metadata.User) bool {
		c, ok := credentialFor(u, e.stored.Mechanism)
		if ok {
			_, ok = e.verifyProof(c, signed, proof)
		}
		return ok
	})
}

// SaltedPassword is a password that a client has hashed for one SCRAM mechanism.
type SaltedPassword struct {
	Mechanism  string
	Iterations int
	Salt, Hash []byte
}

// CredentialOf derives the keys that RFC 5802 stores. The SCRAM library derives them only from a plain password.
func CredentialOf(p SaltedPassword) (metadata.Credential, error) {
	hash := mechanisms[p.Mechanism]
	if hash == nil || p.Iterations < minIterations || p.Iterations > scramIterations ||
		len(p.Salt) == 0 || len(p.Salt) > maxSaltBytes || len(p.Hash) != hash().Size() {
		return metadata.Credential{}, errcode.New(errcode.InvalidRequest,
			"a credential needs a SCRAM mechanism, %d to %d iterations, a salt and a salted password", minIterations,
			scramIterations)
	}
	key := func(label string) []byte {
		mac := hmac.New(hash, p.Hash)
		mac.Write([]byte(label))
		return mac.Sum(nil)
	}
	stored := hash()
	stored.Write(key("Client Key"))
	return metadata.Credential{
		Mechanism: p.Mechanism, Salt: slices.Clone(p.Salt), Iterations: p.Iterations,
		StoredKey: stored.Sum(nil), ServerKey: key("Server Key"),
	}, nil
}
