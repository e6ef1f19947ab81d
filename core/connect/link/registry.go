package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/schema/registry"
)

const (
	// maxRegistryVersions is the limit of the local registry.
	maxRegistryVersions = 50_000
	versionsPerPage     = 1000
)

// remoteRegistry reads the source's schema registry, through the routes that it has and that the link's user may call.
type remoteRegistry struct{ *outbound.Registry }

func hasStatus(err error, statuses ...int) bool {
	refusal, ok := errors.AsType[*outbound.RegistryError](err)
	return ok && slices.Contains(statuses, refusal.Status)
}

func denied(err error) bool { return hasStatus(err, http.StatusForbidden) }

// unlessHidden drops the error for something that was deleted, or that the link's user may not read.
func unlessHidden(err error) error {
	if hasStatus(err, http.StatusForbidden, http.StatusNotFound) {
		return nil
	}
	return err
}

// verify checks the URL and the credentials. A registry authorizes each route and subject separately, so any permitted request will do.
func (r *remoteRegistry) verify(ctx context.Context, subjects []string) error {
	_, err := r.has(ctx, 1)
	if !denied(err) {
		return err
	}
	paths := []string{"/subjects", "/schemas/types"}
	for _, subject := range subjects {
		paths = append(paths, versionsPath(subject))
	}
	if slices.ContainsFunc(paths, func(path string) bool { return r.Get(ctx, new([]any), "%s", path) == nil }) {
		return nil
	}
	return err
}

func versionsPath(subject string) string { return "/subjects/" + url.PathEscape(subject) + "/versions" }

func (r *remoteRegistry) has(ctx context.Context, id int) (bool, error) {
	err := r.Get(ctx, &struct{}{}, "/schemas/ids/%d", id)
	if refusal, ok := errors.AsType[*outbound.RegistryError](err); ok && refusal.Code == registry.SchemaNotFound {
		return false, nil
	}
	return err == nil, err
}

// subjectsWith returns the subjects that have an id, if the registry reveals them.
func (r *remoteRegistry) subjectsWith(ctx context.Context, id int) (subjects []string, _ error) {
	var versions []registry.Version
	err := r.Get(ctx, &versions, "/schemas/ids/%d/versions?deleted=true", id)
	for _, v := range versions {
		subjects = append(subjects, v.Subject)
	}
	return subjects, unlessHidden(err)
}

// sourceVersion is a version of a subject at the source.
type sourceVersion struct {
	registry.Version
	RuleSet map[string]any `json:"ruleSet"`
}

func (v sourceVersion) hasRules() bool {
	for _, member := range v.RuleSet {
		if rules, _ := member.([]any); len(rules) > 0 {
			return true
		}
	}
	return false
}

type subjectVersion struct {
	subject string
	version int
}

// listing has the versions of the source's registry.
type listing struct {
	// partial means that the link's user may not list subjects, so that only those that it asked for are present.
	partial bool

	mu       sync.Mutex // guards the fields below until the listing is complete
	versions map[subjectVersion]sourceVersion
	ids      map[string][]int // by subject
	bytes    int
}

func newListing() *listing {
	return &listing{versions: map[subjectVersion]sourceVersion{}, ids: map[string][]int{}}
}

func (l *listing) add(versions ...sourceVersion) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range versions {
		key := subjectVersion{v.Subject, v.Version.Version}
		if _, repeated := l.versions[key]; !repeated {
			l.versions[key], l.ids[v.Subject] = v, append(l.ids[v.Subject], v.ID)
			l.bytes += len(v.Subject) + len(v.Text)
			for _, to := range v.References {
				l.bytes += len(to.Name) + len(to.Subject)
			}
		}
	}
	if len(l.versions) > maxRegistryVersions || l.bytes > outbound.MaxRegistryBytes {
		return errcode.New(errcode.RemoteFailed, "the source's schema registry has more than %d versions or %d bytes of schemas; "+
			"let the link's user read fewer subjects", maxRegistryVersions, outbound.MaxRegistryBytes)
	}
	return nil
}

// list returns the readable versions. If subjects cannot be listed, it returns those of the known subjects.
func (r *remoteRegistry) list(ctx context.Context, deleted bool, known []string) (*listing, error) {
	l := newListing()
	err := r.listSchemas(ctx, l, deleted)
	// Redpanda lacks the route, Confluent authorizes it separately, and Wasmill limits its size.
	if hasStatus(err, http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed,
		http.StatusUnprocessableEntity, http.StatusNotImplemented) {
		err = r.listSubjects(ctx, l, deleted, known)
	}
	if err != nil {
		return nil, err
	}
	return l, r.addReferenced(ctx, l, deleted)
}

// listSchemas allows for a registry that returns fewer versions per page than it is asked for, or ignores paging.
func (r *remoteRegistry) listSchemas(ctx context.Context, l *listing, deleted bool) error {
	for offset, before := 0, -1; len(l.versions) > before; {
		before = len(l.versions)
		var page []sourceVersion
		if err := r.Get(ctx, &page, "/schemas?deleted=%t&offset=%d&limit=%d", deleted, offset, versionsPerPage); err != nil {
			return err
		}
		if err := l.add(page...); err != nil {
			return err
		}
		offset += len(page)
	}
	return nil
}

func (r *remoteRegistry) listSubjects(ctx context.Context, l *listing, deleted bool, known []string) error {
	var subjects []string
	if err := r.Get(ctx, &subjects, "/subjects?deleted=%t", deleted); denied(err) {
		subjects, l.partial = known, true
	} else if err != nil {
		return err
	}
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(outbound.RegistryConnections)
	for _, subject := range subjects {
		if strings.HasPrefix(subject, ":.") { // another context has its own ids
			continue
		}
		all.Go(func() error {
			var numbers []int
			err := unlessHidden(r.Get(ctx, &numbers, "%s?deleted=%t", versionsPath(subject), deleted))
			for i := 0; err == nil && i < len(numbers); i++ {
				err = r.addVersion(ctx, l, subjectVersion{subject, numbers[i]}, deleted)
			}
			return err
		})
	}
	return all.Wait()
}

func (r *remoteRegistry) addVersion(ctx context.Context, l *listing, key subjectVersion, deleted bool) error {
	var v sourceVersion
	if err := r.Get(ctx, &v, "%s/%d?deleted=%t", versionsPath(key.subject), key.version, deleted); err != nil {
		return unlessHidden(err)
	}
	v.Subject = cmp.Or(v.Subject, key.subject)
	return l.add(v)
}

// addReferenced adds the versions that listed ones reference. A user may be able to read them, but not to list them.
func (r *remoteRegistry) addReferenced(ctx context.Context, l *listing, deleted bool) error {
	asked := map[subjectVersion]bool{}
	for queue := slices.Collect(maps.Keys(l.versions)); len(queue) > 0; queue = queue[1:] {
		for _, to := range l.versions[queue[0]].References {
			key := subjectVersion{to.Subject, to.Version}
			if _, listed := l.versions[key]; listed || asked[key] || to.Version <= 0 {
				continue
			}
			if err := r.addVersion(ctx, l, key, deleted); err != nil {
				return err
			}
			asked[key], queue = true, append(queue, key)
		}
	}
	return nil
}
