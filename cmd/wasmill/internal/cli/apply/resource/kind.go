// Package resource defines the kinds of resources that manifests declare: how each is validated, listed, compared,
// stored and exported. To add a kind, write a type that implements Resource and add it to Kinds.
package resource

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Kind is a type of resource.
type Kind struct {
	Name string
	// Section is its part of a manifest. A kind without one can only be referenced.
	manifest.Section
	// ACLType is the resource type of the ACLs that govern it.
	ACLType string
	// Loss is the data that a deletion destroys, if any.
	Loss string
	// Offline means that Load and Plan find every fault, so a change needs no trial run.
	Offline bool

	list func(context.Context, *Cluster) ([]Resource, error)
}

// The names of the kinds.
const (
	KindSecret     = "secret"
	KindModule     = "module"
	KindRegistry   = "registry"
	KindSchema     = "schema"
	KindTopic      = "topic"
	KindPipeline   = "pipeline"
	KindView       = "view"
	KindQueue      = "queue"
	KindDerivation = "derivation"
	KindLink       = "link"
	KindSink       = "sink"
	KindSource     = "source"
	KindQuota      = "quota"
	KindACL        = "acl"
)

// Kinds lists the kinds in the order in which they are applied. Pipelines precede everything that writes to a topic,
// and permissions come last.
var Kinds = []*Kind{
	{Name: KindSecret, ACLType: "secret", list: listSecrets},
	{Name: KindModule, Section: section[Module]("modules", "WebAssembly modules."), ACLType: "module", list: listModules},
	{Name: KindRegistry, ACLType: "cluster", Offline: true, list: listRegistry, Section: manifest.Section{
		Name: "registry", Doc: "Defaults of the schema registry.", Type: reflect.TypeFor[Registry](), Single: true,
	}},
	{Name: KindSchema, Section: section[Subject]("schemas", "Subjects of the schema registry."), ACLType: "topic", list: listSubjects},
	{Name: KindTopic, Section: section[Topic]("topics", "Topics."), ACLType: "topic", list: listTopics, Offline: true,
		Loss: "all its records"},
	{Name: KindLink, Section: section[Link]("links", "Links to other clusters."), ACLType: "link", list: listConnectors[Link], Offline: true},
	{Name: KindPipeline, Section: section[Pipeline]("pipelines", "Write pipelines."), ACLType: "pipeline", list: listPipelines},
	{Name: KindView, Section: section[View]("views", "Views."), ACLType: "view", list: listViews},
	{Name: KindQueue, Section: section[Queue]("queues", "Work queues."), ACLType: "queue", list: listQueues,
		Loss: "its position and pending deliveries"},
	{Name: KindDerivation, Section: section[Derivation]("derivations", "Derivations."), ACLType: "derivation",
		list: listDerivations, Loss: "its position and state"},
	{Name: KindSink, Section: section[Sink]("sinks", "Sinks."), ACLType: "sink", list: listConnectors[Sink], Offline: true,
		Loss: "its position, unless that is kept with a table"},
	{Name: KindSource, Section: section[Source]("sources", "Webhook sources."), ACLType: "source", list: listConnectors[Source],
		Offline: true},
	{Name: KindQuota, Section: section[Quota]("quotas", "Quotas of users."), ACLType: "security", list: listQuotas},
	{Name: KindACL, Section: section[ACL]("acls", "Access rules."), ACLType: "security", list: listACLs},
}

func section[T any](name, doc string) manifest.Section {
	return manifest.Section{Name: name, Doc: doc, Type: reflect.TypeFor[T]()}
}

// Declarable reports whether manifests can declare resources of the kind.
func (k *Kind) Declarable() bool { return k.Type != nil }

// Connector reports whether the kind is a link, sink or source.
func (k *Kind) Connector() bool {
	return k.Name == KindLink || k.Name == KindSink || k.Name == KindSource
}

// Deletion returns the permission that deleting a resource needs.
func (k *Kind) Deletion(name string) api.AccessQuery {
	switch {
	case k.ACLType == "security" || k.ACLType == "cluster":
		return api.AccessQuery{Operation: "alter", ResourceType: k.ACLType}
	case k.Name == KindSchema:
		name = topicOfSubject(name)
	}
	return api.AccessQuery{Operation: "delete", ResourceType: k.ACLType, Name: name}
}

// Ref identifies a resource.
type Ref struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

func (r Ref) String() string { return strings.TrimSpace(r.Kind + " " + r.Name) }

// Need is a reference to a resource that must be applied first.
type Need struct {
	Ref
	Path     string // of the reference in the entry
	OrKind   string // another kind that the name may have
	Optional bool   // the resource need not exist, and a cycle through it is allowed
}

// Resource is an entry of a manifest, or its live form: the same type, filled from a cluster.
type Resource interface {
	// Key is its name within its kind.
	Key() string
	// Load checks a declared resource without a cluster, reads its files and fills in defaults.
	Load(*Report)
	// Needs lists its references.
	Needs() []Need
	// Plan resolves the references of a declared resource, which all exist and are planned, and compares it with its
	// live form. It changes nothing in the cluster.
	Plan(context.Context, *Planning) error
	// Put creates the resource, or replaces live if that is not nil. It can be repeated after an interruption.
	Put(ctx context.Context, c *Cluster, live Resource) error
	// Delete deletes a live resource.
	Delete(context.Context, *Cluster) error
}

// Expander is an entry that stands for several resources. Two entries may include the same resource.
type Expander interface {
	Expand(context.Context, *Cluster, *Report) ([]Resource, error)
}

// Exporter is a live resource that needs preparation before it is written as an entry.
type Exporter interface {
	// Export reports whether the resource belongs in the manifests.
	Export(context.Context, *Exporting) (bool, error)
}

// Predecessor is a live resource that can restrict its replacements. A trial run stores it first.
type Predecessor interface {
	Restricts() bool
}

// Unreadable is the live form of a resource that the caller may list but not read. Only Key works.
type Unreadable struct {
	Resource
	name string
}

// Key implements Resource.
func (u Unreadable) Key() string { return u.name }

// Report collects the problems of one entry.
type Report struct {
	Entry    *manifest.Entry
	Problems manifest.Problems
}

// Problem reports a fault at a path of the entry.
func (r *Report) Problem(path, format string, args ...any) {
	r.Problems.Add(r.Entry.At(path), format, args...)
}

func (r *Report) checkName(path, kind, name string) {
	if err := metadata.CheckName(errcode.InvalidRequest, kind, name); err != nil {
		r.Problem(path, "%s", errcode.From(err).Detail)
	}
}

// exactlyOne checks alternative keys, and reports whether one of them is set.
func (r *Report) exactlyOne(path, keys string, set ...bool) bool {
	count := 0
	for _, isSet := range set {
		if isSet {
			count++
		}
	}
	if count != 1 {
		r.Problem(path, "specify exactly one of %s", keys)
	}
	return count == 1
}

// readFile reads the file that the key "file" under path names.
func (r *Report) readFile(path, name string) (_ []byte, ok bool) {
	data, err := r.Entry.ReadFile(name)
	if err != nil {
		r.Problem(path+"file", "cannot read %s: %v", name, err)
	}
	return data, err == nil
}

// PathError is a failure of Put that belongs to a part of the entry.
type PathError struct {
	Path string
	Err  error
}

func (e *PathError) Error() string { return e.Err.Error() }
func (e *PathError) Unwrap() error { return e.Err }

// historyPath is the prefix of the keys of one of count versions, of which the last is the entry itself.
func historyPath(index, count int) string {
	if index == count-1 {
		return ""
	}
	return fmt.Sprintf("history/%d/", index)
}
