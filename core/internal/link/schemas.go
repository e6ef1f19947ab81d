package link

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema/registry"
)

// A record names its schema by an id of the source's registry, and readers look that id up in the local one. So a record
// is copied only once both registries agree on its id. Binary data can look as if it had an id; it passes if neither
// registry has that id.

const (
	// retryImportAfter is how long the failure of an import is reported without another attempt.
	retryImportAfter = 2 * time.Second
	// maxIDLead is how far the source's registry can advance between two imports. Higher ids are binary data.
	maxIDLead = 1 << 20
	// maxSingleLookups is how many ids are looked up one by one. More cause an import.
	maxSingleLookups = 4
	// recheckLocalAfter is how long the local registry is assumed to have the same ids.
	recheckLocalAfter = time.Second
	// maxReservedID keeps binary data from using up the ids of the local registry.
	maxReservedID = 1 << 24
)

// schemas imports the source's schemas. It is safe for concurrent use.
type schemas struct {
	local  Local
	remote *remoteRegistry // nil if the link has none
	ignore bool

	// agreed has the ids that mean the same in both registries, with the value true.
	agreed sync.Map

	mu        sync.Mutex // guards the fields below; held during an import
	imported  map[versionKey]bool
	conflicts map[versionKey]error // of the last import
	highestID int
	began     time.Time // of the last import
	ended     time.Time
	failure   error // of the last import

	localAt     time.Time // when the next two fields were read
	localLastID int
	localIDs    []int // sorted
}

// require returns nil if records with these ids, fetched at some time, may be copied.
func (s *schemas) require(ctx context.Context, ids schemaIDs, fetchedAt time.Time) error {
	var open []int
	for id := range ids {
		if _, ok := s.agreed.Load(id); !ok && !s.ignore {
			open = append(open, id)
		}
	}
	if len(open) == 0 {
		return nil
	}
	slices.Sort(open)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remote != nil {
		if err := s.findLocked(ctx, open, fetchedAt); err != nil {
			return err
		}
	}
	for _, id := range slices.Backward(open) { // reserving the highest id covers the others
		if _, ok := s.agreed.Load(id); ok {
			continue
		}
		if err := s.conflictLocked(id); err != nil {
			return errcode.New(errcode.RemoteFailed, "records with schema id %d are not copied: %w", id, err)
		}
		if ids[id] { // keys are often binary numbers, and no stage decodes them
			if err := s.refuseLocalLocked(ctx, id); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *schemas) conflictLocked(id int) error {
	for key, err := range s.conflicts {
		if key.id == id {
			return err
		}
	}
	return nil
}

// findLocked imports the schemas if the source's registry may have one of the ids.
func (s *schemas) findLocked(ctx context.Context, ids []int, fetchedAt time.Time) error {
	recent := time.Since(s.ended) < retryImportAfter
	if s.began.After(fetchedAt) || s.failure != nil && recent {
		return s.failure
	}
	ids = slices.DeleteFunc(slices.Clone(ids), func(id int) bool {
		return id > s.highestID+maxIDLead || recent && s.conflictLocked(id) != nil
	})
	stale := s.began.IsZero() || s.failure != nil || len(ids) > maxSingleLookups
	for i := 0; !stale && i < len(ids); i++ {
		var err error
		if stale, err = s.remote.has(ctx, ids[i]); err != nil {
			s.failure, s.ended = err, time.Now()
			return err
		}
	}
	if stale {
		s.importLocked(ctx)
	}
	return s.failure
}

// refuseLocalLocked returns an error if the local registry has an id that the source's is not known to have. Otherwise
// it reserves the id, because a later local schema with that id would decode the copied records wrongly.
func (s *schemas) refuseLocalLocked(ctx context.Context, id int) error {
	request := &registry.Request{Op: registry.ReserveIDs}
	if id <= maxReservedID {
		request.ID = id
	}
	if request.ID > s.localLastID || time.Since(s.localAt) > recheckLocalAfter {
		answer, err := s.local.AskRegistry(ctx, request)
		if err == nil && answer.Refusal != nil {
			err = answer.Refusal
		}
		if err != nil {
			return fmt.Errorf("look up schema id %d: %w", id, err)
		}
		s.localAt, s.localLastID, s.localIDs = time.Now(), answer.LastID, answer.IDs
	}
	switch _, taken := slices.BinarySearch(s.localIDs, id); {
	case !taken:
		return nil
	case s.remote == nil:
		return errcode.New(errcode.RemoteFailed, "records with schema id %d are not copied, because the local registry may "+
			"have another schema under that id; give the link the source's schema_registry, or set ignore_schemas", id)
	}
	return errcode.New(errcode.RemoteFailed, "records with schema id %d are not copied, because only the local registry "+
		"has that id; let the link's user read the schema at the source, or delete the local one permanently", id)
}

// survey imports the schemas unless an import began after since. It returns how many versions are imported.
func (s *schemas) survey(ctx context.Context, since time.Time) (count int, problems []api.LinkProblem) {
	if s.remote == nil {
		return 0, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.began.After(since) || s.failure != nil {
		s.importLocked(ctx)
	}
	if s.failure != nil {
		problems = append(problems, api.LinkProblem{Kind: ProblemSource, Name: "schema registry", Message: errcode.From(s.failure).Detail})
	}
	for _, key := range slices.SortedFunc(maps.Keys(s.conflicts), byID) {
		problems = append(problems,
			api.LinkProblem{Kind: ProblemSchema, Name: fmt.Sprintf("%.255s", key.subject), Message: s.conflicts[key].Error()})
	}
	return len(s.imported), problems
}

func byID(a, b versionKey) int {
	return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.subject, b.subject), cmp.Compare(a.version, b.version))
}

func (s *schemas) importLocked(ctx context.Context) {
	s.began = time.Now()
	s.failure = s.importAll(ctx)
	s.ended = time.Now()
}

// importAll registers the versions that are not imported yet. A version that the local registry has is left as it is.
func (s *schemas) importAll(ctx context.Context) error {
	all, err := s.remote.list(ctx, true) // records may still use soft-deleted versions
	if err != nil {
		return err
	}
	if s.imported == nil {
		s.imported = map[versionKey]bool{}
	}
	maps.DeleteFunc(s.imported, func(key versionKey, _ bool) bool { _, listed := all[key]; return !listed })
	maps.DeleteFunc(all, func(key versionKey, _ registry.Version) bool { return s.imported[key] })
	var live map[versionKey]registry.Version
	if len(all) > 0 {
		if live, err = s.remote.list(ctx, false); err != nil {
			return err
		}
	}
	conflicts := map[versionKey]error{}
	for left := -1; left != len(all); { // again, while that makes progress: a schema can reference a higher id
		left = len(all)
		for _, key := range slices.SortedFunc(maps.Keys(all), byID) {
			_, isLive := live[key]
			s.highestID = max(s.highestID, key.id)
			if conflicts[key], err = s.register(ctx, all[key], !isLive); err != nil {
				return err
			}
			if conflicts[key] == nil {
				s.agreed.Store(key.id, true)
				s.imported[key] = true
				delete(all, key)
				delete(conflicts, key)
			}
		}
	}
	s.conflicts = conflicts
	return nil
}

// register returns a conflict if the local registry refuses the version.
func (s *schemas) register(ctx context.Context, v registry.Version, deleted bool) (conflict, err error) {
	if v.ID <= 0 || v.Version <= 0 {
		return fmt.Errorf("the source lists version %d with the invalid id %d", v.Version, v.ID), nil
	}
	answer, err := s.local.AskRegistry(ctx, &registry.Request{
		Op: registry.Register, Definition: v.Definition, Subject: v.Subject, Version: v.Version, ID: v.ID, Import: true, Deleted: deleted,
	})
	if err != nil {
		return nil, fmt.Errorf("import schema id %d: %w", v.ID, err)
	}
	if answer.Refusal != nil {
		return fmt.Errorf("cannot import version %d of subject %.255q with id %d: %w If a local schema is in the way, delete it permanently",
			v.Version, v.Subject, v.ID, answer.Refusal), nil
	}
	return nil, nil
}
