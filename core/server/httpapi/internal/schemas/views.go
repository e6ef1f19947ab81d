package schemas

import (
	"slices"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// listed converts the versions of a response. Soft-deleted ones are omitted from those of an id unless they are wanted.
func listed[T any](r *registry.Request, a *registry.Answer, show func(registry.Version) T) []T {
	list := []T{}
	for _, v := range a.Versions {
		if r.Op != registry.GetID || r.Deleted || !v.Deleted {
			list = append(list, show(v))
		}
	}
	return list
}

func SubjectNames(r *registry.Request, a *registry.Answer) any {
	return slices.Compact(listed(r, a, func(v registry.Version) string { return v.Subject }))
}

func VersionNumbers(r *registry.Request, a *registry.Answer) any {
	return listed(r, a, func(v registry.Version) int { return v.Version })
}

func SchemaIDs(r *registry.Request, a *registry.Answer) any {
	ids := listed(r, a, func(v registry.Version) int { return v.ID })
	slices.Sort(ids)
	return slices.Compact(ids)
}

func AllVersions(r *registry.Request, a *registry.Answer) any {
	return listed(r, a, func(v registry.Version) registry.Version { return v })
}

func SubjectVersions(r *registry.Request, a *registry.Answer) any {
	return listed(r, a, func(v registry.Version) any { return map[string]any{"subject": v.Subject, "version": v.Version} })
}

func OneVersion(_ *registry.Request, a *registry.Answer) any       { return a.Versions[0] }
func VersionNumber(_ *registry.Request, a *registry.Answer) any    { return a.Versions[0].Version }
func VersionText(_ *registry.Request, a *registry.Answer) any      { return []byte(a.Versions[0].Text) }
func SchemaDefinition(_ *registry.Request, a *registry.Answer) any { return a.Source.Definition }
func SchemaText(_ *registry.Request, a *registry.Answer) any       { return []byte(a.Source.Text) }

func SchemaTypes(*registry.Request, *registry.Answer) any {
	return []schema.Type{schema.JSON, schema.Protobuf, schema.Avro}
}

func Compatibility(_ *registry.Request, a *registry.Answer) any {
	return map[string]any{"is_compatible": len(a.Reasons) == 0, "messages": append([]string{}, a.Reasons...)}
}

func SettingAs(name string) View {
	return func(_ *registry.Request, a *registry.Answer) any { return map[string]string{name: a.Setting} }
}
