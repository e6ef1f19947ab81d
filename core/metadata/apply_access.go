package metadata

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// Limits of the security state. They can only grow, because logs are replayed.
const (
	MaxACLs        = 100_000
	MaxTokens      = 100_000
	MaxLoginTokens = 100 // per user; a further login revokes the oldest
)

// PutUser creates a user or replaces its credentials, which revokes its login tokens.
type PutUser struct {
	Name        string       `json:"name"`
	Credentials []Credential `json:"credentials"`
	// Revision, unless 0, is the revision that the user must have.
	Revision uint64 `json:"revision,omitempty"`
	// Extended lets Name have the characters that only CheckUserName accepts. A log can hold earlier commands with such
	// names, which were refused and must stay so.
	Extended bool `json:"extended,omitempty"`
}

// DeleteUser deletes a user and the tokens, ACLs and quota of its principal, and halts its connectors.
type DeleteUser struct {
	Name string `json:"name"`
}

// AddToken adds a token, and deletes the expired ones.
type AddToken struct {
	ID          string `json:"id"`
	SHA256      string `json:"sha256"`
	Principal   string `json:"principal"`
	Description string `json:"description,omitempty"`
	LifetimeMS  int64  `json:"lifetime_ms,omitempty"` // 0: it does not expire
	// Login, unless 0, makes it a login token. It is the revision of the user whose password was verified.
	Login uint64 `json:"login,omitempty"`
}

// SeedAdminToken replaces the seeded admin token, unless this token was seeded before. A revoked token therefore stays
// revoked when a broker restarts with it.
type SeedAdminToken struct {
	ID        string `json:"id"`
	SHA256    string `json:"sha256"`
	Principal string `json:"principal"`
	IfFirst   bool   `json:"if_first,omitempty"` // do nothing if any token was seeded before
}

// RevokeToken deletes a token.
type RevokeToken struct {
	ID string `json:"id"`
}

// AddACLs adds those of the ACLs that do not exist.
type AddACLs struct {
	ACLs []ACL `json:"acls"`
}

// DeleteACLs deletes those of the ACLs that exist. It is refused if none does.
type DeleteACLs struct {
	ACLs []ACL `json:"acls"`
}

// SetQuota replaces the quota of a principal.
type SetQuota struct {
	Quota Quota `json:"quota"`
}

// DeleteQuota deletes the quota of a principal.
type DeleteQuota struct {
	Principal string `json:"principal"`
}

func (c PutUser) kind() (string, int)      { return "put_user", since(2, c.Extended) }
func (DeleteUser) kind() (string, int)     { return "delete_user", 1 }
func (AddToken) kind() (string, int)       { return "add_token", 1 }
func (SeedAdminToken) kind() (string, int) { return "seed_admin_token", 1 }
func (RevokeToken) kind() (string, int)    { return "revoke_token", 1 }
func (DeleteACLs) kind() (string, int)     { return "delete_acls", 1 }
func (SetQuota) kind() (string, int)       { return "set_quota", 1 }
func (DeleteQuota) kind() (string, int)    { return "delete_quota", 1 }

func (c AddACLs) kind() (string, int) {
	return "add_acls", since(2, slices.ContainsFunc(c.ACLs, ACL.namesConnectors))
}

// userPrefix turns a user name into a principal.
const userPrefix = "User:"

// expectUser refuses a command that was authenticated by a password which has changed since.
func (a *Access) expectUser(principal string, revision uint64) error {
	for name, u := range a.users.All() {
		if u.Revision == revision && userPrefix+name == principal {
			return nil
		}
	}
	return errcode.New(errcode.AuthenticationFailed, "the password has changed; log in again")
}

func (a *Access) revoke(match func(*Token) bool) {
	for hash, t := range a.tokens.All() { // iterates over the map as it was
		if match(t) {
			a.tokens = a.tokens.Without(hash)
		}
	}
}

func (c PutUser) apply(next *Image, at time.Time) (Result, error) {
	a := changeAccess(next)
	err := CheckName(errcode.InvalidRequest, "user", c.Name)
	if c.Extended {
		_, err = CheckUserName(c.Name)
	}
	if err != nil {
		return Result{}, err
	}
	if c.Revision != 0 {
		if err := a.expectUser(userPrefix+c.Name, c.Revision); err != nil {
			return Result{}, err
		}
	}
	created := a.User(c.Name) == nil
	a.users = a.users.With(c.Name, &User{c.Name, slices.Clone(c.Credentials), next.version + 1, at})
	a.revoke(func(t *Token) bool { return t.Kind == LoginToken && t.Principal == userPrefix+c.Name })
	return Result{Changed: true, Created: created, At: at}, nil
}

func (c DeleteUser) apply(next *Image, at time.Time) (Result, error) {
	a, principal := changeAccess(next), userPrefix+c.Name
	if a.User(c.Name) == nil {
		return Result{}, errcode.New(errcode.NotFound, "user %q does not exist", clip(c.Name))
	}
	a.users, a.quotas = a.users.Without(c.Name), a.quotas.Without(principal)
	a.revoke(func(t *Token) bool { return t.Kind != SeedToken && t.Principal == principal })
	a.acls = slices.DeleteFunc(slices.Clone(a.acls), func(acl ACL) bool { return acl.Principal == principal })
	Connectors{next}.orphan(principal, at)
	return Result{Changed: true}, nil
}

func (c AddToken) apply(next *Image, at time.Time) (Result, error) {
	a := changeAccess(next)
	t := &Token{ID: c.ID, SHA256: c.SHA256, Principal: c.Principal, Description: c.Description, CreatedAt: at}
	if c.LifetimeMS != 0 {
		expires, err := canonicalTime(time.UnixMilli(at.UnixMilli() + c.LifetimeMS))
		if err != nil {
			return Result{}, err
		}
		t.ExpiresAt = expires
	}
	a.revoke(func(t *Token) bool { return !t.ExpiresAt.IsZero() && !at.Before(t.ExpiresAt) })
	if c.Login != 0 {
		if err := a.expectUser(c.Principal, c.Login); err != nil {
			return Result{}, err
		}
		t.Kind = LoginToken
		logins := slices.DeleteFunc(a.Tokens(), func(o *Token) bool {
			return o.Kind != LoginToken || o.Principal != c.Principal
		})
		if len(logins) >= MaxLoginTokens {
			a.tokens = a.tokens.Without(logins[0].SHA256)
		}
	}
	if a.tokens.Len() >= MaxTokens {
		return Result{}, errcode.New(errcode.InvalidRequest, "the limit of %d tokens is reached; revoke some", MaxTokens)
	}
	return a.addToken(t)
}

func (a *Access) addToken(t *Token) (Result, error) {
	if a.Token(t.SHA256) != nil || a.TokenByID(t.ID) != nil {
		return Result{}, errcode.New(errcode.AlreadyExists, "the token already exists; use a new one")
	}
	a.tokens = a.tokens.With(t.SHA256, t)
	return Result{Changed: true, Created: true, Token: t}, nil
}

func (c SeedAdminToken) apply(next *Image, at time.Time) (Result, error) {
	a := changeAccess(next)
	if slices.Contains(a.seeds, c.SHA256) || c.IfFirst && len(a.seeds) > 0 {
		return Result{}, nil
	}
	a.seeds = append(slices.Clone(a.seeds), c.SHA256)
	a.revoke(func(t *Token) bool { return t.Kind == SeedToken })
	return a.addToken(&Token{
		ID: c.ID, SHA256: c.SHA256, Principal: c.Principal, Kind: SeedToken, Description: "admin token", CreatedAt: at,
	})
}

func (c RevokeToken) apply(next *Image, _ time.Time) (Result, error) {
	t := next.Access().TokenByID(c.ID)
	if t == nil {
		return Result{}, errcode.New(errcode.NotFound, "there is no token with this id")
	}
	changed := changeAccess(next)
	changed.tokens = changed.tokens.Without(t.SHA256)
	return Result{Changed: true, Token: t}, nil
}

func (c AddACLs) apply(next *Image, _ time.Time) (Result, error) {
	a := changeAccess(next)
	before := len(a.acls)
	added := slices.Compact(slices.SortedFunc(slices.Values(c.ACLs), compareACLs))
	merged, rest := make([]ACL, 0, before+len(added)), a.acls
	for _, acl := range added {
		at, found := slices.BinarySearchFunc(rest, acl, compareACLs)
		if merged, rest = append(merged, rest[:at]...), rest[at:]; !found {
			merged = append(merged, acl)
		}
	}
	if a.acls = append(merged, rest...); len(a.acls) > MaxACLs {
		return Result{}, errcode.New(errcode.InvalidRequest, "the limit of %d ACLs is reached; use prefixes", MaxACLs)
	}
	return Result{Changed: len(a.acls) > before}, nil
}

func (c DeleteACLs) apply(next *Image, _ time.Time) (Result, error) {
	unwanted := slices.SortedFunc(slices.Values(c.ACLs), compareACLs)
	var deleted []ACL
	changed := changeAccess(next)
	changed.acls = slices.DeleteFunc(slices.Clone(changed.acls), func(acl ACL) bool {
		_, found := slices.BinarySearchFunc(unwanted, acl, compareACLs)
		if found {
			deleted = append(deleted, acl)
		}
		return found
	})
	if len(deleted) == 0 {
		return Result{}, errcode.New(errcode.NotFound, "no ACL matches exactly; list the ACLs to see which exist")
	}
	return Result{Changed: true, ACLs: &deleted}, nil
}

func (c SetQuota) apply(next *Image, _ time.Time) (Result, error) {
	old := next.Access().Quota(c.Quota.Principal)
	changed := changeAccess(next)
	changed.quotas = changed.quotas.With(c.Quota.Principal, &c.Quota)
	return Result{Changed: old == nil || *old != c.Quota, Created: old == nil}, nil
}

func (c DeleteQuota) apply(next *Image, _ time.Time) (Result, error) {
	if next.Access().Quota(c.Principal) == nil {
		return Result{}, errcode.New(errcode.NotFound, "%q has no quota", clip(c.Principal))
	}
	changed := changeAccess(next)
	changed.quotas = changed.quotas.Without(c.Principal)
	return Result{Changed: true}, nil
}
