package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema/registry"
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

// schemas decides when to import the source's schemas, and which records may be copied. It is safe for concurrent use.
type schemas struct {
	link   uint64
	ignore bool
	// needsRemote refuses all ids without the source's registry. After a failback, clients use the local one.
	needsRemote bool

	// agreed has the ids that mean the same in both registries, with the value true.
	agreed sync.Map

	mu sync.Mutex // guards the fields below, except for the importer's clients; held during an import
	importer
	usedSubjects []string // of the ids in records, if the listing is partial

	began, ended time.Time // of the last import, as are the next two fields
	took         time.Duration
	failure      error

	localAt     time.Time // when the next two fields were read
	localLastID int
	localIDs    []int // sorted
}

// require returns nil if records with these ids, fetched at some time, may be copied.
func (s *schemas) require(ctx context.Context, ids schemaIDs, fetchedAt time.Time) error {
	var open []int
	for id := range ids {
		if !s.isAgreed(id) && !s.ignore {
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
		if err := s.findLocked(ctx, open, ids, fetchedAt); err != nil {
			return err
		}
	}
	for _, id := range slices.Backward(open) { // reserving the highest id covers the others
		if s.isAgreed(id) {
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

func (s *schemas) isAgreed(id int) bool {
	_, ok := s.agreed.Load(id)
	return ok
}

func (s *schemas) conflictLocked(id int) error {
	for key, err := range s.conflicts {
		if key.id == id {
			return err
		}
	}
	return nil
}

// findLocked imports the schemas if the source's registry may have one of the open ids.
func (s *schemas) findLocked(ctx context.Context, open []int, ids schemaIDs, fetchedAt time.Time) error {
	recent := time.Since(s.ended) < retryImportAfter
	if s.failure != nil && recent {
		return s.failure
	}
	settled := func(id int) bool {
		return s.isAgreed(id) || id > s.highestID+maxIDLead || (recent || s.began.After(fetchedAt)) && s.conflictLocked(id) != nil
	}
	if s.began.IsZero() || s.failure != nil {
		s.importLocked(ctx)
	}
	open = slices.DeleteFunc(slices.Clone(open), settled)
	if len(open) > maxSingleLookups && !s.began.After(fetchedAt) {
		s.importLocked(ctx)
	}
	open = slices.DeleteFunc(open, settled)
	if !s.partial { // the import has found all that can be read, so a sample is enough to notice a missing permission
		open = open[:min(len(open), maxSingleLookups)]
	}
	for _, id := range open {
		if s.failure != nil || settled(id) {
			continue
		}
		err := s.lookUpLocked(ctx, id, fetchedAt)
		switch unreadable := denied(err) || errors.Is(err, errUnlisted); {
		case err == nil, settled(id):
		case !unreadable:
			s.failure, s.ended = err, time.Now()
		case ids[id]: // keys are often binary numbers
			return errcode.New(errcode.RemoteFailed, "records with schema id %d are not copied until the link's user may read "+
				"its subject at the source: %s", id, errcode.From(err).Detail)
		}
	}
	return s.failure
}

var errUnlisted = errors.New("the registry does not reveal its versions")

// lookUpLocked imports the schemas unless the source's registry lacks an id. The caller ignores the error if the id is then imported.
func (s *schemas) lookUpLocked(ctx context.Context, id int, fetchedAt time.Time) error {
	exists, err := s.remote.has(ctx, id)
	if !exists && !denied(err) {
		return err
	}
	stale := !s.began.After(fetchedAt) && (exists || time.Since(s.ended) >= retryImportAfter)
	if exists && s.partial {
		subjects, failure := s.remote.subjectsWith(ctx, id)
		for _, subject := range subjects {
			if !slices.Contains(s.usedSubjects, subject) && len(s.usedSubjects) < maxRegistryVersions {
				s.usedSubjects, stale = append(s.usedSubjects, subject), true
			}
		}
		err = cmp.Or(failure, errUnlisted)
	}
	if stale {
		s.importLocked(ctx)
	}
	return err
}

// refuseLocalLocked returns an error if the local registry has an id that the source's is not known to have. Otherwise
// it reserves the id, because a later local schema with that id would decode the copied records wrongly.
func (s *schemas) refuseLocalLocked(ctx context.Context, id int) error {
	if s.needsRemote && s.remote == nil {
		return errcode.New(errcode.RemoteFailed, "records with schema id %d are not copied, because a failback must also import "+
			"their schemas; give the link the source's schema_registry, or set ignore_schemas", id)
	}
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

// survey imports the schemas if that is due, as it is for a new Link. It returns how many versions are imported.
func (s *schemas) survey(ctx context.Context) (count int, problems []api.LinkProblem) {
	if s.remote == nil {
		return 0, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.began) > max(importEvery, surveyPauseFactor*s.took) || s.failure != nil {
		s.importLocked(ctx)
	}
	if s.failure != nil {
		problems = append(problems, api.LinkProblem{Kind: ProblemSource, Name: "schema registry", Message: errcode.From(s.failure).Detail})
	}
	for _, key := range slices.SortedFunc(maps.Keys(s.conflicts), byVersion) {
		problems = append(problems,
			api.LinkProblem{Kind: ProblemSchema, Name: fmt.Sprintf("%.255s", key.subject), Message: s.conflicts[key].Error()})
	}
	return len(s.imported), problems
}

// importLocked keeps the local versions once a topic is promoted. Its producers may use any subject, so only the subjects of
// the topics that are still linked are known to belong to the source.
func (s *schemas) importLocked(ctx context.Context) {
	image, linked := s.local.Image(), map[string]bool{}
	for _, t := range (metadata.Connectors{Image: image}).LinkedTopics(s.link) {
		for _, subject := range SubjectsOf(t) {
			linked[subject] = true
		}
	}
	promoted := slices.ContainsFunc(image.Topics(), func(t *metadata.Topic) bool { return t.PromotedFrom == s.link })
	subjects := slices.AppendSeq(slices.Clone(s.usedSubjects), maps.Keys(linked))
	slices.Sort(subjects)
	s.began = time.Now()
	s.failure = s.importAll(ctx, slices.Compact(subjects), func(subject string) bool { return promoted && !linked[subject] })
	s.ended = time.Now()
	s.took = s.ended.Sub(s.began)
	for key := range s.imported {
		s.agreed.Store(key.id, true)
	}
}

// SubjectsOf returns the subjects that a topic requires, or else those that serializers use by default.
func SubjectsOf(t *metadata.Topic) []string {
	config, _ := metadata.ParseExtendedConfig(t.Config) // it was checked when it was set
	return []string{cmp.Or(config.ValueSubject, t.Name+"-value"), cmp.Or(config.KeySubject, t.Name+"-key")}
}
