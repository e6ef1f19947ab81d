package api

import "time"

// Authentication modes of a broker.
const (
	AuthOff = "off" // credentials are ignored
	AuthLog = "log" // requests that would be refused are logged and served
	AuthOn  = "on"
)

// Identity is the response to GET /v1/auth/whoami.
type Identity struct {
	Principal string    `json:"principal"`        // User:ANONYMOUS without valid credentials.
	Groups    []string  `json:"groups,omitempty"` // Principals, such as Group:analysts.
	Method    string    `json:"method" schema:"enum=none|token|password|oidc|certificate"`
	TokenID   string    `json:"token_id,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Mode      string    `json:"mode" schema:"constants=AuthOff"`
}

// AccessQuery asks whether an operation is permitted: the body of POST /v1/auth/check.
type AccessQuery struct {
	Principal    string   `json:"principal,omitempty"` // The caller when absent.
	Groups       []string `json:"groups,omitempty"`    // The groups of the principal.
	Operation    string   `json:"operation" schema:"like=ACL.operation"`
	ResourceType string   `json:"resource_type" schema:"like=ACL.resource_type"`
	Name         string   `json:"name,omitempty"` // Not for cluster and security.
}

// AccessDecision is the response to an AccessQuery. It reports what the ACLs say, in any mode.
type AccessDecision struct {
	Principal string `json:"principal"`
	Allowed   bool   `json:"allowed"`
	Reason    string `json:"reason"`
	Superuser bool   `json:"superuser,omitempty"` // The principal has every permission, and no ACL applies to it.
}

// UserSpec creates a user or changes the password: the body of PUT /v1/users/{user}.
type UserSpec struct {
	Password string `json:"password"` // At least 8 characters.
}

// User has SCRAM credentials. Its principal is "User:" followed by its name.
type User struct {
	Name      string    `json:"name"`
	UpdatedAt time.Time `json:"updated_at"`
}

// UserList is the response to GET /v1/users.
type UserList struct {
	Users []User `json:"users"`
}

// TokenSpec is the body of POST /v1/tokens.
type TokenSpec struct {
	// User:NAME. When absent, the caller's password is exchanged for a login token.
	Principal   string `json:"principal,omitempty"`
	Description string `json:"description,omitempty"`
	ExpiresInMS int64  `json:"expires_in_ms,omitempty"` // When absent: 12 hours for a login token, otherwise no expiry.
}

// Token describes a bearer token. DELETE /v1/tokens/{token} takes its ID.
type Token struct {
	ID          string    `json:"id"`
	Principal   string    `json:"principal"`
	Description string    `json:"description,omitempty"`
	CreatedAt   time.Time `json:"created_at"`
	ExpiresAt   time.Time `json:"expires_at,omitzero"`
	Token       string    `json:"token,omitempty"` // Only in the response that creates the token.
}

// TokenList is the response to GET /v1/tokens.
type TokenList struct {
	Tokens []Token `json:"tokens"`
}

// ACL allows or denies a principal an operation on resources.
type ACL struct {
	// User:NAME, Group:NAME, or User:* for every authenticated caller.
	Principal  string `json:"principal"`
	Permission string `json:"permission,omitempty" schema:"enum=allow|deny"` // Default: allow.
	Operation  string `json:"operation,omitempty" schema:"enum=all|read|write|create|delete|alter|describe|describe_configs|alter_configs|cluster_action|idempotent_write"`
	// Replaces operation in a request. It expands to the role's operations on resource_type or, without one, on all of
	// the role's resource types.
	Role         string `json:"role,omitempty"`
	ResourceType string `json:"resource_type,omitempty" schema:"enum=topic|view|group|queue|transactional_id|module|pipeline|derivation|link|sink|source|secret|cluster|security"`
	// A name, a prefix, or * for all. It can be omitted for cluster and security, and for the roles admin, operator and
	// monitor.
	Name    string `json:"name,omitempty"`
	Pattern string `json:"pattern,omitempty" schema:"enum=literal|prefixed"` // Default: literal.
}

// ACLList is the response to GET /v1/acls?principal=. It is also the body of POST /v1/acls, whose response lists the
// expanded ACLs, and of POST /v1/acls/delete, whose response lists the deleted ACLs (NOT_FOUND if there are none).
type ACLList struct {
	ACLs []ACL `json:"acls"`
}

// Role is a built-in set of operations.
type Role struct {
	Name        string              `json:"name"`
	Description string              `json:"description"`
	Operations  map[string][]string `json:"operations" schema:"like=ACL.operation"` // By resource type.
}

// RoleList is the response to GET /v1/roles.
type RoleList struct {
	Roles []Role `json:"roles"`
}

// SecretSpec is the body of PUT /v1/secrets/{secret}.
type SecretSpec struct {
	Value string `json:"value"` // At most 16 KiB.
}

// Secret describes a value that stage configurations reference as {"$secret": NAME}. No response contains the value.
type Secret struct {
	Name      string    `json:"name"`
	UpdatedAt time.Time `json:"updated_at"`
	KeyID     string    `json:"key_id,omitempty"` // The key that encrypts the secret. Absent if it is stored unencrypted.
}

// SecretList is the response to GET /v1/secrets.
type SecretList struct {
	Secrets    []Secret          `json:"secrets"`
	Encryption *SecretEncryption `json:"encryption,omitempty"` // Present if the caller may describe the cluster.
}

// States of the encryption of secrets.
const (
	EncryptionOff     = "off"     // no broker has a key, and no secret is encrypted
	EncryptionPending = "pending" // see the reason
	EncryptionOn      = "on"      // every data directory has every secret only under the first key of all brokers
)

// SecretEncryption describes how a cluster stores its secrets.
type SecretEncryption struct {
	State       string `json:"state" schema:"constants=EncryptionOff"`
	Reason      string `json:"reason,omitempty"` // Why the state is pending.
	Secrets     int    `json:"secrets"`
	Unencrypted int    `json:"unencrypted"`
	KeyID       string `json:"key_id,omitempty"` // In the state on, the key that encrypts all secrets.
	// In the state on, the keys that can be removed from the brokers.
	UnusedKeyIDs []string     `json:"unused_key_ids,omitempty"`
	Brokers      []BrokerKeys `json:"brokers"` // The brokers that responded.
}

// BrokerKeys lists one broker's keys for secrets.
type BrokerKeys struct {
	ID     string   `json:"id"`
	KeyIDs []string `json:"key_ids,omitempty"` // The broker's keys, in their configured order.
	// Keys that encrypt secrets and that the broker does not have.
	MissingKeyIDs []string `json:"missing_key_ids,omitempty"`
}

// QuotaLimits is the body of PUT /v1/quotas/{principal}. Each limit applies per broker; 0 means no limit.
type QuotaLimits struct {
	ProduceBytesPerSecond int64 `json:"produce_bytes_per_second,omitempty"`
	FetchBytesPerSecond   int64 `json:"fetch_bytes_per_second,omitempty"`
	RequestsPerSecond     int64 `json:"requests_per_second,omitempty"`
	FuelPerSecond         int64 `json:"fuel_per_second,omitempty"`
	Connections           int64 `json:"connections,omitempty"`
}

// Quota limits a principal. The quota of User:* applies separately to each principal that has none of its own.
type Quota struct {
	Principal string `json:"principal"`
	QuotaLimits
}

// QuotaList is the response to GET /v1/quotas.
type QuotaList struct {
	Quotas []Quota `json:"quotas"`
}
