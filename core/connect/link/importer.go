package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/wasmill/wasmill/core/schema/registry"
)

// idGapDivisor determines the share of the unused ids that is left to the source: at first, about 260,000. The share is
// relative, so that two clusters that import from each other cannot use up the ids.
const idGapDivisor = 1 << 13

// versionKey identifies a version at the source. A subject that was deleted permanently can repeat a number with another id.
type versionKey struct {
	subjectVersion
	id int
}

func byVersion(a, b versionKey) int {
	return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(a.id, b.id), cmp.Compare(a.subject, b.subject))
}

// importer registers the versions of the source's registry in the local one, with their ids. It is not safe for concurrent use.
type importer struct {
	local  Local
	remote *remoteRegistry // nil if the link has none

	imported  map[versionKey]int   // the local version numbers
	conflicts map[versionKey]error // of the last import
	partial   bool                 // see listing.partial
	highestID int                  // at the source
	reserved  int                  // local registrations get higher ids
}

// importAll registers the versions that are not imported yet. See remoteRegistry.list for subjects. In a subject for which
// keepsOwn is true, they do not supersede a version that was registered here. They are soft-deleted instead, so they still
// decode their records.
func (m *importer) importAll(ctx context.Context, subjects []string, keepsOwn func(subject string) bool) error {
	all, err := m.remote.list(ctx, true, subjects) // records may still use soft-deleted versions
	if err != nil {
		return err
	}
	m.partial = all.partial
	maps.DeleteFunc(m.imported, func(key versionKey, _ int) bool { return all.versions[key.subjectVersion].ID != key.id })
	pending := map[versionKey]error{}
	for at, v := range all.versions {
		if key := (versionKey{at, v.ID}); m.imported[key] == 0 {
			pending[key] = nil
		}
		if v.ID <= math.MaxInt32 {
			m.highestID = max(m.highestID, v.ID)
		}
	}
	var live *listing
	if len(pending) > 0 {
		if live, err = m.remote.list(ctx, false, subjects); err != nil {
			return err
		}
	}
	if err := m.reserveIDs(ctx); err != nil {
		return fmt.Errorf("reserve schema ids for the source: %w", err)
	}
	for left := -1; left != len(pending); { // again, while that makes progress: a schema can reference a later one
		left = len(pending)
		for _, key := range slices.SortedFunc(maps.Keys(pending), byVersion) {
			conflict, err := m.register(ctx, all, key, live.versions[key.subjectVersion].ID != key.id, keepsOwn(key.subject))
			switch {
			case err != nil:
				return fmt.Errorf("import schema id %d: %w", key.id, err)
			case conflict != nil:
				pending[key] = fmt.Errorf("cannot import version %d of subject %.255q with id %d: %w", key.version, key.subject, key.id, conflict)
			default:
				delete(pending, key)
			}
		}
	}
	m.conflicts = pending
	return nil
}

// reserveIDs keeps local registrations far above the ids that the source assigns next. The distance is random, because the
// source may be the target of a link too, and would otherwise continue at the same id.
func (m *importer) reserveIDs(ctx context.Context) error {
	gap := (math.MaxInt32 - m.highestID) / idGapDivisor
	for _, id := range []int{0, m.highestID + gap + rand.IntN(gap+1)} { // 0 only reads an earlier reservation
		if m.reserved >= m.highestID+gap/2 {
			break
		}
		answer, err := m.local.AskRegistry(ctx, &registry.Request{Op: registry.ReserveIDs, ID: id})
		if err != nil {
			return err
		}
		if answer.Refusal != nil {
			return answer.Refusal
		}
		m.reserved = max(answer.LastID, id)
	}
	return nil
}

// register returns a conflict if the local registry cannot have the version.
func (m *importer) register(ctx context.Context, all *listing, key versionKey, deleted, keepsOwn bool) (conflict, err error) {
	v := all.versions[key.subjectVersion]
	if key.id <= 0 || key.version <= 0 {
		return errors.New("ids and versions must be positive"), nil
	}
	if v.hasRules() {
		return errors.New("it has a rule set, which this registry does not support, so clients would no longer encrypt or check fields; " +
			"exclude its topics, or let clients keep the source's registry and replace schema_registry with ignore_schemas"), nil
	}
	v.References = slices.Clone(v.References)
	for i, to := range v.References {
		if to.Version == registry.Latest {
			continue
		}
		at := subjectVersion{to.Subject, to.Version}
		v.References[i].Version = m.imported[versionKey{at, all.versions[at].ID}]
		if v.References[i].Version == 0 {
			return fmt.Errorf("it references version %d of subject %.255q, which is not imported; "+
				"resolve that subject's problem, or let the link's user read it", to.Version, to.Subject), nil
		}
	}
	existing, err := m.local.AskRegistry(ctx, &registry.Request{Op: registry.ListVersions, Subject: key.subject, Deleted: true})
	if err != nil {
		return nil, err
	}
	number := localNumber(key, existing.Versions, all)
	deleted = deleted || keepsOwn && latestIsOwn(key.subject, existing.Versions, all)
	answer, err := m.local.AskRegistry(ctx, &registry.Request{
		Op: registry.Register, Definition: v.Definition, Subject: key.subject, Version: number, ID: key.id, Import: true, Deleted: deleted,
	})
	if err != nil {
		return nil, err
	}
	if answer.Refusal != nil {
		return fmt.Errorf("%w If a local schema is in the way and no record uses it, delete it permanently", answer.Refusal), nil
	}
	m.imported[key] = number
	return nil, nil
}

// latestIsOwn reports whether the source lacks the latest version of a local subject, whose versions are given in order.
func latestIsOwn(subject string, local []registry.Version, all *listing) bool {
	for _, v := range slices.Backward(local) {
		if !v.Deleted {
			return !slices.Contains(all.ids[subject], v.ID)
		}
	}
	return false
}

// localNumber returns the number of a version in a local subject, whose versions are given in order. It is the source's
// number unless the subjects differ from there on: the source has re-created its subject, or both have added versions. The
// version then follows the local ones, which stored records still need.
func localNumber(key versionKey, local []registry.Version, all *listing) int {
	number, renumbered := key.version, 0
	for _, v := range local {
		atSource := all.versions[subjectVersion{key.subject, v.Version}].ID
		switch {
		case v.Version == key.version && v.ID == key.id:
			return key.version
		case atSource == v.ID:
		case v.ID == key.id && (v.Version > key.version || atSource != 0): // by this link, or by one in the other direction
			renumbered = v.Version
		case v.Version >= key.version:
			number = local[len(local)-1].Version + 1
		}
	}
	return cmp.Or(renumbered, number)
}
