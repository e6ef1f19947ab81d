package serde

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// Reader is a stage that follows fields in the versions of a subject; see schema.LostName.
type Reader struct {
	Paths   []schema.Path
	Route   schema.Route
	Plain   bool
	Retyped bool // as in Origin
}

// CheckDeletion returns a *registry.Refusal if a request to delete versions permanently would hide a renamed field or a changed
// time unit from one of the readers of its subject.
func (c *Cache) CheckDeletion(ctx context.Context, r *registry.Request, readers []Reader) (refusal error) {
	answer, err := c.Ask(ctx, &registry.Request{Op: registry.ListVersions, Subject: r.Subject, Deleted: true})
	if err != nil {
		return err
	}
	var all, kept []versionID
	for i, v := range answer.Versions {
		goes := r.Op == registry.DeleteSubject || v.Version == r.Version || r.Version == registry.Latest && i == len(answer.Versions)-1
		all = append(all, versionID{v.ID, answer.LifetimeOf(i)})
		if !goes {
			kept = append(kept, all[i])
		}
	}
	if slices.Equal(all, kept) {
		return nil
	}
	s := c.Begin(ctx)
	defer s.Close()
	err = s.withVersions([][]versionID{all, kept}, func(versions [][]schema.Version) {
		for _, reader := range readers {
			if configured, other := schema.LostName(reader.Paths, reader.Route, versions[0], versions[1], reader.Plain); other != "" {
				refusal = registry.Refuse(registry.NotPermitted, "A stage with the path %.200q would no longer find that field under "+
					"the name %.200q; put that name into the stage first.", configured, other)
				return
			}
			if path := schema.LostUnit(reader.Paths, reader.Route, versions[0], versions[1], reader.Plain); path != "" && !reader.Retyped {
				refusal = registry.Refuse(registry.NotPermitted, "A stage with the path %.200q was configured for the time unit of a "+
					"version that would be deleted; change the stage's configuration first.", path)
				return
			}
		}
	})
	if err != nil {
		return errcode.New(errcode.Overloaded, "cannot compare the versions of subject %.255q: %v; retry", r.Subject, err)
	}
	return refusal
}
