package metadata

import (
	"cmp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// User has a password, which is stored as SCRAM credentials.
type User struct {
	Name        string       `json:"name"`
	Credentials []Credential `json:"credentials"`
	// Revision is the image version that set the credentials. Sessions of an earlier revision are invalid.
	Revision  uint64    `json:"revision"`
	UpdatedAt time.Time `json:"updated_at"`
}

// Credential is what a SCRAM server stores for one mechanism (RFC 5802).
type Credential struct {
	Mechanism  string `json:"mechanism"` // SCRAM-SHA-256 or SCRAM-SHA-512
	Salt       []byte `json:"salt"`
	Iterations int    `json:"iterations"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}

// Kinds of tokens other than those that an administrator creates.
const (
	LoginToken = "login" // exchanged for a password; a password change revokes it
	SeedToken  = "seed"  // the admin token of a broker's configuration; the next one revokes it
)

// Token is a bearer token, of which only the hash is stored.
type Token struct {
	ID          string    `json:"id"`
	SHA256      string    `json:"sha256"` // lower-case hex
	Principal   string    `json:"principal"`
	Kind        string    `json:"kind,omitempty"`
	Description string    `json:"description,omitempty"`
	CreatedAt   time.Time `json:"created_at"`
	ExpiresAt   time.Time `json:"expires_at,omitzero"`
}

// ACL is one access rule. The state machine does not interpret its fields, so a later version can add values.
type ACL struct {
	Principal    string `json:"principal"`
	Permission   string `json:"permission"`
	Operation    string `json:"operation"`
	ResourceType string `json:"resource_type"`
	Name         string `json:"name"`
	Pattern      string `json:"pattern"`
}

func compareACLs(a, b ACL) int {
	return cmp.Or(
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission),
	)
}

// Quota limits a principal at each broker. Zero means no limit.
type Quota struct {
	Principal             string `json:"principal"`
	ProduceBytesPerSecond int64  `json:"produce_bytes_per_second,omitempty"`
	FetchBytesPerSecond   int64  `json:"fetch_bytes_per_second,omitempty"`
	RequestsPerSecond     int64  `json:"requests_per_second,omitempty"`
	FuelPerSecond         int64  `json:"fuel_per_second,omitempty"`
	Connections           int64  `json:"connections,omitempty"`
}

// Secret is a value for stages and connectors. It has either a Value, or a KeyID and a Ciphertext.
type Secret struct {
	Name      string    `json:"name"`
	Value     string    `json:"value"`
	UpdatedAt time.Time `json:"updated_at"`

	KeyID      string `json:"key_id,omitempty"`
	Ciphertext string `json:"ciphertext,omitempty"`
	// Revision is the image version that stored the secret, or 0 if that preceded CustodyVersion.
	Revision uint64 `json:"revision,omitempty"`
}

// producerRange is ownedRange producer ids, from First, that only one owner gets. Ownership thus needs no change to
// batches.
type producerRange struct {
	Owner string `json:"owner"`
	First int64  `json:"first"`
	Next  int64  `json:"next"`
}

const ownedRange = 1 << 30

// Access is the security state of an Image, and as immutable.
type Access struct {
	users     immutable.Map[string, *User]
	tokens    immutable.Map[string, *Token] // by hash
	seeds     []string                      // hashes of all admin tokens ever seeded, oldest first
	acls      []ACL                         // sorted
	quotas    immutable.Map[string, *Quota] // by principal
	secrets   immutable.Map[string, *Secret]
	producers []producerRange // ascending
}

// Access returns the users, tokens, ACLs, quotas and secrets.
func (i *Image) Access() *Access {
	if i.access == nil {
		return &Access{}
	}
	return i.access
}

// changeAccess gives the image its own copy of the access state, which earlier images share, and returns the copy.
func changeAccess(i *Image) *Access {
	a := *i.Access()
	i.access = &a
	return &a
}

// User returns the user with this name, or nil.
func (a *Access) User(name string) *User { return a.users.Get(name) }

// Users lists the users by name.
func (a *Access) Users() []*User { return sorted(a.users) }

// Token returns the token with this hash, or nil. It may have expired.
func (a *Access) Token(sha256 string) *Token { return a.tokens.Get(sha256) }

// TokenByID returns the token with this id, or nil.
func (a *Access) TokenByID(id string) *Token {
	for _, t := range a.tokens.All() {
		if t.ID == id {
			return t
		}
	}
	return nil
}

// Tokens lists the tokens, oldest first.
func (a *Access) Tokens() []*Token {
	tokens := sorted(a.tokens)
	slices.SortStableFunc(tokens, func(x, y *Token) int { return x.CreatedAt.Compare(y.CreatedAt) })
	return tokens
}

// Seeds lists the hashes of all admin tokens that were ever seeded, including revoked ones.
func (a *Access) Seeds() []string { return a.seeds }

// ACLs lists the ACLs by principal. Images share the slice until the ACLs change.
func (a *Access) ACLs() []ACL { return a.acls }

// Quota returns the quota that is set for exactly this principal, or nil.
func (a *Access) Quota(principal string) *Quota { return a.quotas.Get(principal) }

// Quotas lists the quotas by principal.
func (a *Access) Quotas() []*Quota { return sorted(a.quotas) }

// Secret returns the secret with this name, or nil.
func (a *Access) Secret(name string) *Secret { return a.secrets.Get(name) }

// Secrets lists the secrets by name.
func (a *Access) Secrets() []*Secret { return sorted(a.secrets) }

// ProducerOwner returns the owner that a producer id is reserved for, or "" if it has none.
func (a *Access) ProducerOwner(id int64) string {
	at, found := slices.BinarySearchFunc(a.producers, id, func(r producerRange, id int64) int {
		return cmp.Compare(r.First, id)
	})
	if !found {
		at--
	}
	if at < 0 || id >= a.producers[at].First+ownedRange {
		return ""
	}
	return a.producers[at].Owner
}

// allocateOwned takes a block from the owner's range. It reserves a range from ids if necessary.
func (a *Access) allocateOwned(owner string, count int32, ids *producerIDs) (first int64) {
	a.producers = slices.Clone(a.producers)
	at := slices.IndexFunc(a.producers, func(r producerRange) bool {
		return r.Owner == owner && r.Next+int64(count) <= r.First+ownedRange
	})
	if at < 0 {
		at, a.producers = len(a.producers), append(a.producers, producerRange{owner, ids.next, ids.next})
		ids.next += ownedRange
	}
	first = a.producers[at].Next
	a.producers[at].Next += int64(count)
	return first
}
