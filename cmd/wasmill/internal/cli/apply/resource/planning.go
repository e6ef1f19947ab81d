package resource

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/core/api"
)

// Setup is the resources of a cluster as they will be after an apply.
type Setup struct {
	Cluster  *Cluster
	Declared map[Ref]Resource
	Prune    Pruning

	sources      map[string][]Ref   // topics and views, by collisionKey
	promised     map[Ref]*Topic     // stand-ins for the topics that links will create
	builtins     map[string]*Module // stand-ins for the built-in plugins that are neither declared nor live
	keptSubjects map[string]bool    // see findKeptSubjects
}

// Find returns the declared form of a resource, or else its live form if that remains. It returns nil for neither.
func (s *Setup) Find(ctx context.Context, ref Ref) (Resource, error) {
	if r := s.Declared[ref]; r != nil {
		return r, nil
	}
	if t := s.promised[ref]; t != nil {
		return t, nil
	}
	if ref.Kind == KindSecret && s.Cluster.Temporary {
		return &secret{name: ref.Name}, nil
	}
	all, err := s.Cluster.Live(ctx, ref.Kind)
	if err != nil {
		return nil, err
	}
	live := all[ref.Name]
	if live == nil && ref.Kind == KindModule && isBuiltin(ref.Name) {
		return s.builtin(ref.Name), nil
	}
	if live == nil {
		return nil, nil
	}
	if pruned, err := s.Prunes(ctx, ref, live); pruned || err != nil {
		return nil, err
	}
	return live, nil
}

// Resolve finds the resource that a need names. The result is nil if there is none.
func (s *Setup) Resolve(ctx context.Context, n Need) (Ref, Resource, error) {
	r, err := s.Find(ctx, n.Ref)
	if r != nil || err != nil {
		return n.Ref, r, err
	}
	other := Ref{cmp.Or(n.OrKind, n.Kind), n.Name}
	if r, err = s.Find(ctx, other); r != nil || err != nil || n.Kind != KindTopic || n.Optional {
		return other, r, err
	}
	if live, err := s.Cluster.Live(ctx, KindTopic); err != nil || live[n.Name] != nil || !s.promise(n.Name) {
		return other, nil, err
	}
	return n.Ref, s.promised[n.Ref], nil
}

// All returns the declared resources of a kind and the other live ones, including those that will be deleted last.
func (s *Setup) All(ctx context.Context, kind string) (map[string]Resource, error) {
	live, err := s.Cluster.Live(ctx, kind)
	if err != nil {
		return nil, err
	}
	all := maps.Clone(live)
	for ref, r := range s.Declared {
		if ref.Kind == kind {
			all[ref.Name] = r
		}
	}
	return all, nil
}

// Missing describes a resource that a reference does not find, and the remedy.
func (s *Setup) Missing(ctx context.Context, ref Ref) string {
	if ref.Kind == KindTopic {
		if view, _ := s.Find(ctx, Ref{KindView, ref.Name}); view != nil { // only the hint depends on it
			return fmt.Sprintf("a topic, but %s is a view; name its topic, and repeat its stages if they should apply", ref.Name)
		}
	}
	all, _ := s.All(ctx, ref.Kind) // only the hint depends on it
	where := "which is not declared"
	if !s.Cluster.Temporary {
		where += " and not in the cluster"
	}
	if s.Cluster.Enforces(KindOf(ref).ACLType) && all[ref.Name] == nil {
		return fmt.Sprintf("%s, which is not declared, and is absent or hidden from the caller; create it, or grant describe on it", ref)
	}
	switch similar := manifest.Suggest(ref.Name, slices.Sorted(maps.Keys(all))); {
	case ref.Kind == KindSecret:
		return fmt.Sprintf("%s, which does not exist; create it with 'wasmill secret set %s'", ref, ref.Name)
	case all[ref.Name] != nil:
		return fmt.Sprintf("%s, which is not declared, so --prune would delete it; declare it", ref)
	case similar != "":
		return fmt.Sprintf("%s, %s%s", ref, where, similar)
	}
	return fmt.Sprintf("%s, %s; add it to %s", ref, where, KindOf(ref).Section.Name)
}

// collisionKey is equal for two topic or view names that cannot coexist.
func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") }

// Planning is the input and the result of Resource.Plan.
type Planning struct {
	*Setup
	Report
	Live Resource // nil if the resource does not exist

	Differences []string          // from Live
	Satisfied   bool              // nothing needs to be created although Live is nil
	Conflicts   manifest.Problems // differences that no request can remove
	Losses      []string          // data that the change destroys
	Notes       []string          // warnings, also about a resource that does not change
	Permissions []api.AccessQuery // that the change needs
}

// Changes reports whether the resource must be created or replaced.
func (p *Planning) Changes() bool { return p.Live == nil && !p.Satisfied || len(p.Differences) > 0 }

func (p *Planning) conflict(path, format string, args ...any) {
	p.Conflicts.Add(p.Entry.At(path), format, args...)
}

func (p *Planning) notef(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Planning) require(operation, resourceType, name string) {
	p.Permissions = append(p.Permissions, api.AccessQuery{Operation: operation, ResourceType: resourceType, Name: name})
}

func (p *Planning) requireSecurity() {
	if p.require("alter", "security", ""); p.Cluster.Caller.Mode == api.AuthOff {
		p.conflict("", "ACLs and quotas need authentication; start the brokers with --auth, or omit these entries")
	}
}

// checkSourceName refuses a new topic or view whose name is reserved or collides with another.
func (p *Planning) checkSourceName(ctx context.Context, ref Ref) error {
	if p.sources == nil {
		p.sources = map[string][]Ref{}
		for _, kind := range []string{KindTopic, KindView} {
			all, err := p.All(ctx, kind)
			if err != nil {
				return err
			}
			for name := range all {
				p.sources[collisionKey(name)] = append(p.sources[collisionKey(name)], Ref{kind, name})
			}
		}
	}
	for _, other := range p.sources[collisionKey(ref.Name)] {
		if other != ref {
			p.Problem("name", "%s collides with %s: topics and views share a namespace, in which '.' equals '_'; "+
				"choose another name", ref, other)
		}
	}
	if internalTopic.MatchString(ref.Name) {
		p.Problem("name", "%s is the name of an internal topic; choose another name", ref.Name)
	}
	return nil
}

// compare records how the JSON forms of two values differ, key by key. name is the path of the values.
func (p *Planning) compare(name string, live, declared any) {
	p.compareJSON(name, generic(live), generic(declared))
}

func (p *Planning) compareJSON(name string, live, declared any) {
	a, aIsObject := live.(map[string]any)
	b, bIsObject := declared.(map[string]any)
	if !aIsObject || !bIsObject {
		if !reflect.DeepEqual(live, declared) {
			p.Differences = append(p.Differences, fmt.Sprintf("%s: %s -> %s", name, show(live), show(declared)))
		}
		return
	}
	both := maps.Clone(a)
	maps.Copy(both, b)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		p.compareJSON(strings.TrimPrefix(name+"."+key, "."), memberOf(a, key), memberOf(b, key))
	}
}

// unset is the value of a missing key, which differs from null.
type unset struct{}

func memberOf(object map[string]any, key string) any {
	if v, ok := object[key]; ok {
		return v
	}
	return unset{}
}

// generic converts a value to maps, lists and scalars. The values of this package can always be converted.
func generic(v any) (converted any) {
	text, _ := json.Marshal(v)
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	_ = d.Decode(&converted)
	return converted
}

func show(v any) string {
	const maxBytes = 200
	if v == (unset{}) {
		return "(not set)"
	}
	text, _ := json.Marshal(v) // v comes from generic
	if len(text) > maxBytes {
		return strings.ToValidUTF8(string(text[:maxBytes]), "") + "..."
	}
	return string(text)
}
