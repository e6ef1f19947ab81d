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
	Principal string    `json:"principal"`        // User:ANONYMOUS without valid credentials
	Groups    []string  `json:"groups,omitempty"` // principals, such as Group:analysts
	Method    string    `json:"method"`           // none, token, password, oidc or certificate
	TokenID   string    `json:"token_id,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Mode      string    `json:"mode"` // AuthOff, AuthLog or AuthOn
}

// AccessQuery asks whether an operation is permitted: the body of POST /v1/auth/check.
type AccessQuery struct {
	Principal    string   `json:"principal,omitempty"` // default: the caller
	Groups       []string `json:"groups,omitempty"`    // of Principal
	Operation    string   `json:"operation"`
	ResourceType string   `json:"resource_type"`
	Name         string   `json:"name,omitempty"` // not for cluster and security
}

// AccessDecision is the response to an AccessQuery. It reports what the ACLs say, in any mode.
type AccessDecision struct {
	Principal string `json:"principal"`
	Allowed   bool   `json:"allowed"`
	Reason    string `json:"reason"`
}

// UserSpec creates a user or changes the password: the body of PUT /v1/users/{user}.
type UserSpec struct {
	Password string `json:"password"`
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
	// Principal is User:NAME. Without it, the caller exchanges a password for a login token.
	Principal   string `json:"principal,omitempty"`
	Description string `json:"description,omitempty"`
	// ExpiresInMS is the lifetime. 0 means 12 hours for a login token, and no expiry for other tokens.
	ExpiresInMS int64 `json:"expires_in_ms,omitempty"`
}

// Token describes a bearer token. DELETE /v1/tokens/{token} takes its ID.
type Token struct {
	ID          string    `json:"id"`
	Principal   string    `json:"principal"`
	Description string    `json:"description,omitempty"`
	CreatedAt   time.Time `json:"created_at"`
	ExpiresAt   time.Time `json:"expires_at,omitzero"`
	Token       string    `json:"token,omitempty"` // only in the response that creates it
}

// TokenList is the response to GET /v1/tokens.
type TokenList struct {
	Tokens []Token `json:"tokens"`
}

// ACL allows or denies a principal an operation on resources.
type ACL struct {
	Principal  string `json:"principal"`            // User:NAME, Group:NAME, or User:* for every authenticated caller
	Permission string `json:"permission,omitempty"` // allow (default) or deny
	// Operation is all, read, write, create, delete, alter, describe, describe_configs, alter_configs or
	// cluster_action.
	Operation string `json:"operation,omitempty"`
	// Role replaces Operation in a request. It expands to the role's operations on ResourceType, or on all of the
	// role's resource types if ResourceType is empty.
	Role string `json:"role,omitempty"`
	// ResourceType is topic, view, group, queue, transactional_id, module, pipeline, derivation, link, sink, source,
	// secret, cluster or security.
	ResourceType string `json:"resource_type,omitempty"`
	// Name is a resource name, a prefix, or "*" for all. It can be omitted for cluster and security, and for the roles
	// admin, operator and monitor.
	Name    string `json:"name,omitempty"`
	Pattern string `json:"pattern,omitempty"` // literal (default) or prefixed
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
	Operations  map[string][]string `json:"operations"` // by resource type
}

// RoleList is the response to GET /v1/roles.
type RoleList struct {
	Roles []Role `json:"roles"`
}

// SecretSpec is the body of PUT /v1/secrets/{secret}.
type SecretSpec struct {
	Value string `json:"value"`
}

// Secret describes a value that stage configurations reference as {"$secret": NAME}. No response contains the value.
type Secret struct {
	Name      string    `json:"name"`
	UpdatedAt time.Time `json:"updated_at"`
	KeyID     string    `json:"key_id,omitempty"` // of the key that encrypts it; "" if it is stored unencrypted
}

// SecretList is the response to GET /v1/secrets.
type SecretList struct {
	Secrets []Secret `json:"secrets"`
	// Encryption is nil unless the caller may describe the cluster.
	Encryption *SecretEncryption `json:"encryption,omitempty"`
}

// States of the encryption of secrets.
const (
	EncryptionOff     = "off"     // no broker has a key, and no secret is encrypted
	EncryptionPending = "pending" // see SecretEncryption.Reason
	EncryptionOn      = "on"      // every data directory has every secret only under the first key of all brokers
)

// SecretEncryption describes how a cluster stores its secrets.
type SecretEncryption struct {
	State       string `json:"state"`
	Reason      string `json:"reason,omitempty"` // why the state is pending
	Secrets     int    `json:"secrets"`
	Unencrypted int    `json:"unencrypted"`
	// KeyID and UnusedKeyIDs are set in the state on. The unused keys can be removed from the brokers.
	KeyID        string       `json:"key_id,omitempty"`
	UnusedKeyIDs []string     `json:"unused_key_ids,omitempty"`
	Brokers      []BrokerKeys `json:"brokers"` // those that responded
}

// BrokerKeys lists one broker's keys for secrets.
type BrokerKeys struct {
	ID     string   `json:"id"`
	KeyIDs []string `json:"key_ids,omitempty"` // in their configured order
	// MissingKeyIDs encrypt secrets, but the broker does not have them.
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
