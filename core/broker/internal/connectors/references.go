package connectors

import (
	"github.com/wasmill/wasmill/core/api/settings"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// References are what a definition names.
type References struct {
	Reads     []string // topics and views
	Writes    []string // topics
	Secrets   []string
	Subjects  []string
	Addresses []string // HOST:PORT

	secretPaths []string // the setting of each of Secrets
}

// ReferencesOf reads the settings that have a ref tag.
func ReferencesOf(spec any) (refs References, _ error) {
	lists := map[settings.Kind]*[]string{
		settings.Input: &refs.Reads, settings.Output: &refs.Writes, settings.Secret: &refs.Secrets,
		settings.Subject: &refs.Subjects, settings.Address: &refs.Addresses, settings.URL: &refs.Addresses,
		settings.Postgres: &refs.Addresses,
	}
	for _, r := range settings.References(spec) {
		if r.Kind == settings.URL {
			u, err := outbound.ParseEndpoint(r.Name)
			if err != nil {
				return refs, errcode.New(errcode.InvalidRequest, "%s: %s", r.Path, errcode.From(err).Detail)
			}
			r.Name = outbound.Address(u)
		}
		if r.Kind == settings.Postgres {
			u, err := outbound.ParsePostgres(r.Name)
			if err != nil {
				return refs, err
			}
			r.Name = u.Address()
		}
		if r.Kind == settings.Secret {
			refs.secretPaths = append(refs.secretPaths, r.Path)
		}
		*lists[r.Kind] = append(*lists[r.Kind], r.Name)
	}
	return refs, nil
}
