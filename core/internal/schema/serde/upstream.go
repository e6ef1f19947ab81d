package serde

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Origin is a subject whose values reach a stage as plain JSON, by a route through other steps of the flow.
type Origin struct {
	Subject string
	Route   schema.Route
	Retyped bool // a stage on the route encodes the values with another schema, whose types then apply
}

// fromUpstream caches what a stage computes from the schemas of its origins. It is safe for concurrent use.
type fromUpstream[T any] struct {
	last atomic.Pointer[upstreamResult[T]]
}

// upstreamResult is valid for one revision of the registry, and for any other with the same versions.
type upstreamResult[T any] struct {
	value    *T
	origins  []Origin
	revision uint64
	ids      [][]versionID // of each origin
}

// get returns a result of compute that reflects every registration before the call, or nil if the paths have no origins.
// It asks the registry at most once, unless that has changed. An error ends the run.
func (u *fromUpstream[T]) get(
	s *Session, upstream func(context.Context, []schema.Path) ([]Origin, error), paths []schema.Path,
	compute func([]Origin, [][]schema.Version) *T,
) (*T, error) {
	origins, err := upstream(s.ctx, paths)
	if err != nil {
		return nil, &pipeline.AbortError{Err: err}
	}
	if origins == nil {
		return nil, nil
	}
	value, err := u.current(s, origins, compute)
	if err != nil {
		return nil, unavailable("the versions of the schemas upstream", err)
	}
	return value, nil
}

func (u *fromUpstream[T]) current(s *Session, origins []Origin, compute func([]Origin, [][]schema.Version) *T) (*T, error) {
	cached := u.last.Load()
	if cached != nil && &cached.origins[0] != &origins[0] {
		cached = nil
	}
	first, err := s.versionsOf(origins[0].Subject)
	if err != nil {
		return nil, err
	}
	if cached != nil && first.revision != 0 && first.revision == cached.revision {
		return cached.value, nil
	}
	next := &upstreamResult[T]{origins: origins, revision: first.revision, ids: [][]versionID{first.list}}
	for _, o := range origins[1:] {
		versions, err := s.versionsOf(o.Subject)
		if err != nil {
			return nil, err
		}
		next.ids = append(next.ids, versions.list)
	}
	if cached != nil && slices.EqualFunc(next.ids, cached.ids, slices.Equal) {
		next.value = cached.value
	} else if err := s.withVersions(next.ids, func(versions [][]schema.Version) { next.value = compute(origins, versions) }); err != nil {
		return nil, err
	}
	u.last.Store(next)
	return next.value, nil
}

// withVersions loads the versions of subjects for a search.
func (s *Session) withVersions(subjects [][]versionID, search func([][]schema.Version)) error {
	loaded, versions := loadedVersions{Session: s}, make([][]schema.Version, len(subjects))
	defer loaded.release()
	for i, ids := range subjects {
		versions[i] = loaded.add(ids)
	}
	if loaded.err != nil {
		return loaded.err
	}
	return s.meter.Run(s.ctx, func() {
		if s.meter.Charge(loaded.bytes/4) == nil { // as in stageCodec.search
			search(versions)
		}
	})
}
