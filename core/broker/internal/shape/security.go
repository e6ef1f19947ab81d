package shape

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// User omits the credentials.
func User(m *metadata.User) *api.User { return &api.User{Name: m.Name, UpdatedAt: m.UpdatedAt} }

// Iterations returns the iteration count of each credential, by user and mechanism.
func Iterations(users []*metadata.User) map[string]map[string]int {
	all := map[string]map[string]int{}
	for _, u := range users {
		for _, c := range u.Credentials {
			if all[u.Name] == nil {
				all[u.Name] = map[string]int{}
			}
			all[u.Name][c.Mechanism] = c.Iterations
		}
	}
	return all
}

// Secret omits the value.
func Secret(m *metadata.Secret) *api.Secret {
	return &api.Secret{Name: m.Name, UpdatedAt: m.UpdatedAt, KeyID: m.KeyID}
}

// Token omits the hash.
func Token(m *metadata.Token) *api.Token {
	return &api.Token{
		ID: m.ID, Principal: m.Principal, Description: m.Description, CreatedAt: m.CreatedAt, ExpiresAt: m.ExpiresAt,
	}
}

// ACLs converts stored ACLs.
func ACLs(acls []metadata.ACL) []api.ACL {
	return Convert(acls, func(a metadata.ACL) api.ACL {
		return api.ACL{
			Principal: a.Principal, Permission: a.Permission, Operation: a.Operation, ResourceType: a.ResourceType,
			Name: a.Name, Pattern: a.Pattern,
		}
	})
}

// StoredACLs converts expanded ACLs for a command.
func StoredACLs(acls []api.ACL) []metadata.ACL {
	return Convert(acls, func(a api.ACL) metadata.ACL {
		return metadata.ACL{
			Principal: a.Principal, Permission: a.Permission, Operation: a.Operation, ResourceType: a.ResourceType,
			Name: a.Name, Pattern: a.Pattern,
		}
	})
}

// Quota converts a stored quota.
func Quota(m *metadata.Quota) *api.Quota {
	return &api.Quota{Principal: m.Principal, QuotaLimits: api.QuotaLimits{
		ProduceBytesPerSecond: m.ProduceBytesPerSecond, FetchBytesPerSecond: m.FetchBytesPerSecond,
		RequestsPerSecond: m.RequestsPerSecond, FuelPerSecond: m.FuelPerSecond, Connections: m.Connections,
	}}
}

// StoredQuota converts a quota for a command.
func StoredQuota(q api.Quota) metadata.Quota {
	return metadata.Quota{
		Principal: q.Principal, ProduceBytesPerSecond: q.ProduceBytesPerSecond, FetchBytesPerSecond: q.FetchBytesPerSecond,
		RequestsPerSecond: q.RequestsPerSecond, FuelPerSecond: q.FuelPerSecond, Connections: q.Connections,
	}
}
