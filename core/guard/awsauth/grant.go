package awsauth

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

var grantEntry = regexp.MustCompile(`^(link|sink):([\w.-]+\*?|\*)$`)

// Grant lends the broker's identity to the connectors that the operator has listed. It is safe for concurrent use.
type Grant struct {
	entries  []string
	identity func() (Provider, error)
}

// NewGrant parses entries of the form KIND:NAME or KIND:PREFIX*. It does not look for credentials.
func NewGrant(entries []string, getenv func(string) string) (*Grant, error) {
	for _, entry := range entries {
		if !grantEntry.MatchString(entry) {
			return nil, fmt.Errorf("%.80q must have the form sink:NAME or link:NAME, where the name can end in *", entry)
		}
	}
	return &Grant{entries, sync.OnceValues(func() (Provider, error) { return FromEnvironment(getenv, true) })}, nil
}

// For returns the broker's identity if a connector may use it.
func (g *Grant) For(kind, name string) (Provider, error) {
	connector := kind + ":" + name
	if !slices.ContainsFunc(g.entries, func(entry string) bool {
		prefix, wildcard := strings.CutSuffix(entry, "*")
		return entry == connector || wildcard && strings.HasPrefix(connector, prefix)
	}) {
		return nil, fmt.Errorf("the %s may not use the broker's AWS identity; give it its own keys, "+
			"or add %s to --allow-aws-identity on every broker", kind, connector)
	}
	identity, err := g.identity()
	if err != nil {
		return nil, fmt.Errorf("the broker has no AWS identity: %w", err)
	}
	return identity, nil
}
