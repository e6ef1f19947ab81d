// Package registry is a schema registry with the semantics of Confluent's. Its state is one partition of an internal
// topic, whose leader serves all requests. See docs/formats/schemas.md.
package registry

import (
	"fmt"

	"github.com/wasmill/wasmill/core/schema"
)

// Op is the kind of a Request.
type Op string

// The requests that change nothing.
const (
	ListSubjects Op = "subjects"      // the latest version of each subject, without its schema
	ListSchemas  Op = "schemas"       // all versions of the subjects that begin with Subject
	ListVersions Op = "versions"      // of Subject, without schemas
	GetVersion   Op = "version"       // Subject and Version
	ReferencedBy Op = "referenced_by" // the versions that reference Subject and Version
	GetID        Op = "id"            // the Source of ID, and the versions that have it
	Lookup       Op = "lookup"        // the version of Subject that has Definition
	Test         Op = "test"          // Definition against Version, or as Register would if that is zero
	GetLevel     Op = "level"
	GetMode      Op = "mode"
)

// The requests that change the registry. An empty Subject stands for the global setting.
const (
	Register      Op = "register"
	DeleteVersion Op = "delete_version"
	DeleteSubject Op = "delete_subject"
	SetLevel      Op = "set_level"
	DeleteLevel   Op = "delete_level"
	SetMode       Op = "set_mode"
	DeleteMode    Op = "delete_mode"
	ReserveIDs    Op = "reserve_ids" // only imports may use the free ids up to ID; returns the ids in use
)

// Changes reports whether a request can change the registry.
func (op Op) Changes() bool { return changes[op] != nil }

// Latest is the Version that stands for the highest one.
const Latest = -1

// Request is sent between brokers as JSON.
type Request struct {
	Op Op `json:"op"`
	schema.Definition
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	ID      int    `json:"id,omitempty"`
	Setting string `json:"setting,omitempty"` // a compatibility level or a mode

	Deleted    bool `json:"deleted,omitempty"` // include soft-deleted versions
	LatestOnly bool `json:"latest_only,omitempty"`
	Permanent  bool `json:"permanent,omitempty"`
	Normalize  bool `json:"normalize,omitempty"`
	Force      bool `json:"force,omitempty"`
	Inherit    bool `json:"inherit,omitempty"`    // a subject without a setting has the global one
	Serialized bool `json:"serialized,omitempty"` // return Protobuf schemas as base64 descriptors
	// Transitive makes ReferencedBy include indirect and soft-deleted referrers. Version may then be 0, for any.
	Transitive bool `json:"transitive,omitempty"`

	// Import makes Register behave as in the mode IMPORT, and Deleted then registers a soft-deleted version. Links set it.
	Import bool `json:"import,omitempty"`

	Repair []string `json:"repair,omitempty"` // Answer.Repairable, if the caller may write to all of these subjects
}

// TakesLease reports whether the request is the one with which stages learn of changes.
func (r *Request) TakesLease() bool { return r.Op == ListVersions && r.Deleted }

// Version is a version of a subject, as Confluent's API shows it.
type Version struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	schema.Definition
	Deleted bool `json:"deleted,omitempty"`

	recoveries int // of the cluster, for which its number has skipped a gap
	lifetime   Lifetime
}

// Lifetime says when a version was registered and soft-deleted, in Unix milliseconds. 0 stands for an unknown time.
type Lifetime struct {
	RegisteredMS int64 `json:"registered_ms,omitempty"`
	DeletedMS    int64 `json:"deleted_ms,omitempty"`
}

// Answer is the response to a Request.
type Answer struct {
	Refusal     *Refusal       `json:"refusal,omitempty"`
	Versions    []Version      `json:"versions,omitempty"`
	Source      *schema.Source `json:"source,omitempty"`
	Fingerprint string         `json:"fingerprint,omitempty"` // of Source
	Setting     string         `json:"setting,omitempty"`
	Reasons     []string       `json:"reasons,omitempty"` // why a tested schema is incompatible
	LastID      int            `json:"last_id,omitempty"` // no higher id exists
	IDs         []int          `json:"ids,omitempty"`     // sorted
	// Revision changes with the content of the registry. It is zero if that is unknown.
	Revision uint64 `json:"revision,omitempty"`
	// Repairable is set if the registered descriptor can repair a stored schema. It lists the subjects that have it.
	Repairable []string `json:"repairable,omitempty"`
	// Lifetimes has an element for each result of ListVersions, unless the leader runs an earlier release.
	Lifetimes []Lifetime `json:"lifetimes,omitempty"`
	// Leased is set if the registry does not change within Lease of the request.
	Leased bool `json:"leased,omitempty"`
}

// LifetimeOf returns the lifetime of the version at an index. A deleted version always has a DeletedMS.
func (a *Answer) LifetimeOf(index int) (l Lifetime) {
	if index < len(a.Lifetimes) {
		l = a.Lifetimes[index]
	}
	if a.Versions[index].Deleted {
		l.DeletedMS = max(l.DeletedMS, 1)
	}
	return l
}

// Served returns the definition that clients get for the Source of an Answer.
func Served(source *schema.Source) schema.Definition {
	d := source.Definition
	if source.Registered != "" && !schema.IsDescriptor(source.Registered) {
		d.Text = source.Registered
	}
	return d
}

// Confluent's error codes. The first three digits are the HTTP status.
const (
	SubjectNotFound       = 40401
	VersionNotFound       = 40402
	SchemaNotFound        = 40403
	SubjectSoftDeleted    = 40404
	SubjectNotSoftDeleted = 40405
	VersionSoftDeleted    = 40406
	VersionNotSoftDeleted = 40407
	LevelNotConfigured    = 40408
	ModeNotConfigured     = 40409
	Incompatible          = 409
	InvalidSchema         = 42201
	InvalidVersion        = 42202
	InvalidLevel          = 42203
	InvalidMode           = 42204
	NotPermitted          = 42205
	ReferenceExists       = 42206
	InvalidSubject        = 42208
)

// Refusal is an error in Confluent's format.
type Refusal struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// Refuse makes a Refusal with a message of bounded length.
func Refuse(code int, format string, args ...any) error {
	return &Refusal{code, fmt.Sprintf("%.4000s", fmt.Sprintf(format, args...))}
}

func (r *Refusal) Error() string { return r.Message }

// Status is the HTTP status of the error.
func (r *Refusal) Status() int {
	if r.Code >= 1000 {
		return r.Code / 100
	}
	return r.Code
}
