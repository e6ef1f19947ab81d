package metadata

import (
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// accessBody is the part of a snapshot that holds Access.
type accessBody struct {
	Users          []*User         `json:"users,omitempty"`
	Tokens         []*Token        `json:"tokens,omitempty"`
	Seeds          []string        `json:"seeds,omitempty"`
	ACLs           []ACL           `json:"acls,omitempty"`
	Quotas         []*Quota        `json:"quotas,omitempty"`
	Secrets        []*Secret       `json:"secrets,omitempty"`
	ProducerRanges []producerRange `json:"producer_ranges,omitempty"`
}

// body returns nil if a is empty.
func (a *Access) body() *accessBody {
	if a.users.Len()+a.tokens.Len()+len(a.seeds)+len(a.acls)+a.quotas.Len()+a.secrets.Len()+len(a.producers) == 0 {
		return nil
	}
	return &accessBody{a.Users(), a.Tokens(), a.seeds, a.acls, a.Quotas(), a.Secrets(), a.producers}
}

// fill builds the tables of a. The receiver may be nil.
func (b *accessBody) fill(a *Access) error {
	if b == nil {
		return nil
	}
	a.seeds, a.acls, a.producers = b.Seeds, b.ACLs, b.ProducerRanges
	err := errors.Join(
		index(&a.users, "user", b.Users, func(u *User) string { return u.Name }),
		index(&a.tokens, "token", b.Tokens, func(t *Token) string { return t.SHA256 }),
		index(&a.quotas, "quota", b.Quotas, func(q *Quota) string { return q.Principal }),
		index(&a.secrets, "secret", b.Secrets, func(s *Secret) string { return s.Name }),
	)
	if !slices.IsSortedFunc(a.acls, compareACLs) {
		return errors.New("the ACLs are out of order")
	}
	for n := 1; n < len(a.producers); n++ {
		if a.producers[n].First-a.producers[n-1].First < ownedRange {
			return fmt.Errorf("producer id range %d overlaps its predecessor", n)
		}
	}
	if err == nil && a.body() == nil {
		return errors.New("the security state is present but empty")
	}
	return err
}

func index[V any](table *immutable.Map[string, *V], what string, list []*V, key func(*V) string) error {
	entries := make(map[string]*V, len(list))
	for n, v := range list {
		if v == nil || entries[key(v)] != nil {
			return fmt.Errorf("%s %d of the list is null or a duplicate", what, n)
		}
		entries[key(v)] = v
	}
	*table = immutable.Of(entries)
	return nil
}
