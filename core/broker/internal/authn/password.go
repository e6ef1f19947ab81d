package authn

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"unicode/utf8"

	"github.com/xdg-go/scram"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

const (
	minPasswordLength = 8 // characters
	maxPasswordBytes  = 1024
	minKeptSaltBytes  = 16
	// scramIterations is the highest count that Kafka accepts.
	scramIterations = 16384
	scramSHA256     = "SCRAM-SHA-256"
	scramSHA512     = "SCRAM-SHA-512"
)

var mechanisms = map[string]scram.HashGeneratorFcn{scramSHA256: scram.SHA256, scramSHA512: scram.SHA512}

// RenewCredentials derives the SCRAM credentials of a password, first those for SCRAM-SHA-256. It keeps the salts of the
// user, which may be nil: a proof of the replaced password can be recognized only if the client has used the same salt.
func RenewCredentials(u *metadata.User, password string) ([]metadata.Credential, error) {
	if utf8.RuneCountInString(password) < minPasswordLength || len(password) > maxPasswordBytes {
		return nil, errcode.New(errcode.InvalidRequest, "a password must have at least %d characters and at most %d bytes",
			minPasswordLength, maxPasswordBytes)
	}
	var all []metadata.Credential
	for _, mechanism := range []string{scramSHA256, scramSHA512} {
		c := metadata.Credential{Mechanism: mechanism, Salt: []byte(rand.Text()), Iterations: scramIterations}
		if old, ok := credentialFor(u, mechanism); ok && len(old.Salt) >= minKeptSaltBytes {
			c.Salt = old.Salt
		}
		if err := deriveKeys(&c, password); err != nil {
			return nil, errcode.New(errcode.InvalidRequest, "the password is not usable: %w", err)
		}
		all = append(all, c)
	}
	return all, nil
}

// credentialFor returns the credential of a user, which may be nil, for a mechanism.
func credentialFor(u *metadata.User, mechanism string) (metadata.Credential, bool) {
	if u != nil {
		for _, c := range u.Credentials {
			if c.Mechanism == mechanism {
				return c, true
			}
		}
	}
	return metadata.Credential{}, false
}

// deriveKeys fills in the keys of c. As in Kafka, the password is not normalized with SASLprep.
func deriveKeys(c *metadata.Credential, password string) error {
	client, err := mechanisms[c.Mechanism].NewClientUnprepped("", password, "")
	if err != nil {
		return err
	}
	keys, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: string(c.Salt), Iters: c.Iterations})
	c.StoredKey, c.ServerKey = keys.StoredKey, keys.ServerKey
	return err
}

// passwords verifies passwords. The zero value is ready and safe for concurrent use.
type passwords struct {
	// mu limits key derivation to one CPU, and keeps concurrent guesses within the limit of attempts.
	mu sync.Mutex
	// accepted has a salted digest of each user's last correct password. It spares that password the key derivation,
	// and exempts it from the limit per user, so that guesses from other addresses do not lock the user out.
	accepted map[string][]byte
	// proven has the pairs of address and user that have logged in with SCRAM. It exempts them in the same way.
	proven set
	// wrong has the salted digests of wrong passwords. A client that repeats one is not guessing.
	wrong set

	byAddress, byUser attempts
}

// set forgets its members when it is full.
type set map[string]bool

func (s *set) add(member string) {
	if *s == nil || len(*s) >= recentEntries {
		*s = set{}
	}
	(*s)[member] = true
}

func wrongPassword() error { return failed("the user name or password is wrong") }

func (p *passwords) verify(access *metadata.Access, c Credentials, host string) (*auth.Identity, error) {
	// An unknown user takes as long as a wrong password.
	stored := metadata.Credential{Mechanism: scramSHA256, Salt: []byte("no such user"), Iterations: scramIterations}
	id := &auth.Identity{Principal: auth.UserPrefix + c.Username, Method: auth.MethodPassword}
	if u := access.User(c.Username); u != nil && len(u.Credentials) > 0 {
		stored, id.UserRevision = u.Credentials[0], u.Revision
	}
	user := HashToken(c.Username)
	mac := hmac.New(sha256.New, stored.StoredKey) // not the salt, which a new password can keep
	mac.Write([]byte(user + c.Password))
	digest := mac.Sum(nil)

	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.byAddress.check(host, user); err != nil { // before the caches, which would confirm guesses at any rate
		return nil, err
	}
	if hmac.Equal(p.accepted[c.Username], digest) {
		return id, nil
	}
	if p.wrong[string(digest)] {
		return nil, wrongPassword()
	}
	if err := p.byUser.check(user, host); err != nil {
		p.byAddress.fail(host, user)
		return nil, err
	}
	presented := stored
	if deriveKeys(&presented, c.Password) != nil || !hmac.Equal(presented.StoredKey, stored.StoredKey) {
		p.byAddress.fail(host, user)
		p.byUser.fail(user, host)
		p.wrong.add(string(digest))
		return nil, wrongPassword()
	}
	if p.accepted == nil {
		p.accepted = map[string][]byte{}
	}
	p.accepted[c.Username] = digest
	return id, nil
}
