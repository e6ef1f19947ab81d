package serde

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// Pin returns the schema id of a subject's latest version. If id is not 0, it returns id, which must be a version of
// the subject.
func (c *Cache) Pin(ctx context.Context, subject string, id int) (int, error) {
	if c == nil {
		return 0, errcode.New(errcode.InvalidPipeline, "there is no schema registry")
	}
	answer, err := c.Ask(ctx, &registry.Request{Op: registry.ListVersions, Subject: subject})
	if err != nil {
		return 0, errcode.From(err).Reword("look up subject %q: %w", subject, err)
	}
	versions := answer.Versions
	switch {
	case len(versions) == 0:
		return 0, errcode.New(errcode.InvalidPipeline, "subject %q has no schema to encode with; register one first", subject)
	case id == 0:
		id = versions[len(versions)-1].ID
	case !slices.ContainsFunc(versions, func(v registry.Version) bool { return v.ID == id }):
		return 0, errcode.New(errcode.InvalidPipeline,
			"schema %d is not a version of subject %q; remove schema_id to use the latest version", id, subject)
	}
	e, _, err := c.fetch(ctx, id, 0)
	if err != nil {
		return 0, errcode.From(err).Reword("load schema %d: %w", id, err)
	}
	defer c.release(e)
	if e == nil || !e.Usable() {
		return 0, errcode.New(errcode.InvalidPipeline, "the broker cannot encode with schema %d; register another version of subject %q", id, subject)
	}
	return id, nil
}
