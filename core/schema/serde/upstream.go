package serde

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Origin is a subject whose values reach a stage as plain JSON, by a route through other steps of the flow.
type Origin struct {
	Subject string
	Route   schema.Route
	Retyped bool // a stage on the route encodes the values with another schema, whose types then apply
	// Known, if set, replaces the versions of the subject: the values became plain JSON in the source of a link.
	Known []schema.Alias
}

// AliasLister lists the aliases of the plain JSON in one topic. It is safe for concurrent use.
type AliasLister struct {
	// Upstream is as in Stage, but gets no paths.
	Upstream func(context.Context, []schema.Path) ([]Origin, error)
	listed   fromUpstream[AliasReport]
}

// AliasReport is immutable.
type AliasReport struct {
	List   []schema.Alias
	Digest uint64 // 0 for an empty list
}

// List returns aliases that reflect every registration before the call.
func (l *AliasLister) List(ctx context.Context, c *Cache) (AliasReport, error) {
	if c == nil {
		return AliasReport{}, nil
	}
	s := c.Begin(ctx)
	defer s.Close()
	report, err := l.listed.get(s, l.Upstream, nil, func(origins []Origin, versions [][]schema.Version) *AliasReport {
		var aliases schema.AliasList
		for i, o := range origins {
			if o.Known != nil {
				aliases.AddKnown(o.Known, o.Route, !o.Retyped)
			} else {
				aliases.Add(versions[i], o.Route, !o.Retyped)
			}
		}
		report := &AliasReport{List: aliases.List()}
		if report.List != nil {
			sum := sha256.Sum256(fmt.Appendf(nil, "%#v", report.List))
			report.Digest = binary.BigEndian.Uint64(sum[:])
		}
		return report
	})
	if abort, ok := errors.AsType[*pipeline.AbortError](err); ok {
		err = abort.Err
	}
	if report == nil {
		return AliasReport{}, err
	}
	return *report, nil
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
