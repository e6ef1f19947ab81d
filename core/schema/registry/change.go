package registry

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// Limits of the registry. Soft-deleted versions count.
const (
	maxRecords         = 50_000 // schemas, versions and settings
	maxBytes           = 32 << 20
	maxSubjectVersions = 1000
)

// recoveryIDGap is how many ids are skipped after a recovery. It exceeds the schemas that the registry can hold.
const recoveryIDGap = 100_000

// recoveryVersionGap is how many version numbers each subject skips after a recovery.
const recoveryVersionGap = maxSubjectVersions

// changes return the records that carry out a request.
var changes = map[Op]func(*query) ([]statelog.Record, error){
	Register:      (*query).register,
	DeleteVersion: (*query).deleteVersion,
	DeleteSubject: (*query).deleteSubject,
	SetLevel:      levels.set,
	DeleteLevel:   levels.unset,
	SetMode:       modes.set,
	DeleteMode:    modes.unset,
	ReserveIDs:    (*query).reserveIDs,
}

func sizeOf(d schema.Definition) int {
	size := len(d.Text)
	for _, r := range d.References {
		size += len(r.Name) + len(r.Subject) + 32
	}
	return size
}

// admit refuses to grow beyond the limits.
func (s *state) admit(records, bytes int) error {
	for _, stored := range s.schemas {
		bytes += stored.size()
	}
	if s.count()+records > maxRecords || bytes > maxBytes {
		return Refuse(NotPermitted, "The registry is full (%d entries or %d bytes); permanently delete unused subjects.",
			maxRecords, maxBytes)
	}
	return nil
}

func explain(reasons []string, format string, v Version, found []string) []string {
	for _, reason := range found {
		reasons = append(reasons, fmt.Sprintf("%.1000s", fmt.Sprintf(format, v.Version, reason)))
	}
	return reasons
}

func (q *query) writable() error {
	if mode := modes.of(q.s, q.Subject); mode == readOnly || mode == readOnlyOverride {
		return Refuse(NotPermitted, "Subject %.255q is in read-only mode; set the mode to READWRITE.", q.Subject)
	}
	return nil
}

func (q *query) register() ([]statelog.Record, error) {
	s, err := q.submitted()
	if err != nil {
		return nil, err
	}
	live, _ := q.s.versions(q.Subject, false)
	same := slices.DeleteFunc(slices.Clone(live), func(v Version) bool {
		return q.ID > 0 && v.ID != q.ID || q.Version > 0 && v.Version != q.Version
	})
	v, restores, err := q.findVersion(s, same, schema.Interchangeable)
	switch {
	case err != nil:
		return nil, err
	case restores:
		return q.repair(s, v.ID), q.show(v)
	case v.ID != 0:
		return nil, q.show(v)
	}
	if v, err = q.number(s); err != nil {
		return nil, err
	}
	stored, exists := q.s.schemas[v.ID]
	v.Deleted, v.lifetime.RegisteredMS = q.Import && q.Deleted, q.nowMS
	if !q.imports() {
		if err := s.check(); err != nil && !exists {
			return nil, err
		}
		reasons, err := q.incompatibilities(s.Schema, live)
		if err != nil {
			return nil, err
		}
		if len(reasons) > 0 {
			return nil, Refuse(Incompatible, "Schema being registered is incompatible with an earlier schema for subject "+
				"%q: %s. Change the schema or the compatibility level (%s).",
				q.Subject, strings.Join(reasons, "; "), levels.of(q.s, q.Subject))
		}
	}
	records, size := []statelog.Record{v.record()}, 0
	if !exists {
		stored, size = s.stored, s.stored.size()
		recoveries := q.s.recoveries
		if v.ID >= q.nextID() {
			recoveries = max(recoveries, q.recoveries)
		}
		records = append(records, put(schemaKey(v.ID), stored), lastIDRecord(max(v.ID, q.s.lastID), recoveries))
	}
	v.Definition = stored.served()
	q.answer.Versions = []Version{v}
	return records, q.s.admit(len(records), size)
}

func (q *query) imports() bool { return q.Import || modes.of(q.s, q.Subject) == importing }

func (q *query) reserveIDs() ([]statelog.Record, error) {
	q.answer.IDs = slices.Sorted(maps.Keys(q.s.schemas))
	if q.ID <= q.s.lastID {
		return nil, nil
	}
	return []statelog.Record{lastIDRecord(q.ID, q.s.recoveries)}, nil
}

// nextID skips the ids that a recovery may have lost, because surviving records can still carry them.
func (q *query) nextID() int {
	return q.s.lastID + 1 + max(0, q.recoveries-q.s.recoveries)*recoveryIDGap
}

// number gives a new version its number and id. Only an import may choose them.
func (q *query) number(s *submission) (_ Version, err error) {
	all, last := q.s.subjects[q.Subject], Version{}
	if len(all) > 0 {
		last = all[len(all)-1]
	}
	// References and serializers can pin a version that a recovery has lost, even one of a subject that is unknown now.
	v := Version{Subject: q.Subject, recoveries: max(q.recoveries, last.recoveries)}
	v.Version = last.Version + 1 + (v.recoveries-last.recoveries)*recoveryVersionGap
	if v.ID, err = q.findID(s); err != nil {
		return v, err
	}
	if err := q.writable(); err != nil {
		return v, err
	}
	imports := q.imports()
	switch {
	case imports && q.ID <= 0:
		return v, Refuse(NotPermitted, "Subject %q is in import mode; send an id, or set the mode to READWRITE.", q.Subject)
	case !imports && (q.ID > 0 || q.Version > 0 && q.Version != v.Version):
		return v, Refuse(NotPermitted, "Subject %q is not in import mode; omit id and version.", q.Subject)
	case imports:
		if v.ID = q.ID; q.Version > 0 {
			v.Version, v.recoveries = q.Version, last.recoveries // later numbers may be lost too
		}
	case v.ID == 0:
		v.ID = q.nextID()
	}
	likeness := schema.Same
	if _, taken := q.s.schemas[v.ID]; taken {
		if likeness, _, err = q.likeness(s, v.ID); err != nil {
			return v, err
		}
	}
	switch {
	case likeness == schema.Different:
		return v, Refuse(NotPermitted, "Id %d belongs to another schema; overwriting it is not permitted.", v.ID)
	case slices.ContainsFunc(all, func(old Version) bool { return old.Version == v.Version && old.ID != v.ID }):
		return v, Refuse(NotPermitted, "Version %d has another schema; overwriting it is not permitted.", v.Version)
	case max(v.ID, v.Version) > math.MaxInt32:
		return v, Refuse(NotPermitted, "Ids and versions must not exceed %d.", math.MaxInt32)
	case len(all) >= maxSubjectVersions:
		return v, Refuse(NotPermitted, "Subject %q has %d versions; permanently delete old ones.", q.Subject, len(all))
	}
	return v, nil
}

func (q *query) deleteVersion() ([]statelog.Record, error) {
	v, err := q.s.version(q.Subject, q.Version, q.Permanent || q.Version != Latest)
	switch {
	case err != nil:
		return nil, err
	case q.Permanent && !v.Deleted:
		return nil, Refuse(VersionNotSoftDeleted, "Version %d must be soft-deleted first; omit permanent.", v.Version)
	case !q.Permanent && v.Deleted:
		return nil, Refuse(VersionSoftDeleted, "Version %d was soft-deleted; set permanent=true.", v.Version)
	}
	return q.delete([]Version{v})
}

func (q *query) deleteSubject() ([]statelog.Record, error) {
	all, err := q.s.versions(q.Subject, true)
	live, _ := q.s.versions(q.Subject, false)
	switch {
	case err != nil:
		return nil, err
	case q.Permanent && len(live) > 0:
		return nil, Refuse(SubjectNotSoftDeleted, "Subject %q must be soft-deleted first; omit permanent.", q.Subject)
	case !q.Permanent && len(live) == 0:
		return nil, Refuse(SubjectSoftDeleted, "Subject %q was soft-deleted; set permanent=true.", q.Subject)
	case !q.Permanent:
		all = live
	}
	records, err := q.delete(all)
	return append(records, remove(levels.key(q.Subject)), remove(modes.key(q.Subject))), err
}

// delete removes versions of the subject. A schema goes with the last version that has it, so that its id is unknown.
func (q *query) delete(versions []Version) (records []statelog.Record, err error) {
	if err := q.writable(); err != nil {
		return nil, err
	}
	going, kept := map[int]bool{}, map[int]bool{} // version numbers; schema ids
	for _, v := range versions {
		going[v.Version] = true
	}
	for _, v := range q.s.where(func(v Version) bool { return v.Subject != q.Subject || !going[v.Version] }) {
		kept[v.ID] = true
		for _, r := range q.s.schemas[v.ID].References {
			if r.Subject == q.Subject && going[r.Version] && (q.Permanent || !v.Deleted) {
				return nil, Refuse(ReferenceExists, "Schema %d references version %d; delete it first.", v.ID, r.Version)
			}
		}
	}
	for _, v := range versions {
		v.Deleted, v.lifetime.DeletedMS = true, q.nowMS
		if !q.Permanent {
			records = append(records, v.record())
			continue
		}
		if records = append(records, remove(v.key())); !kept[v.ID] {
			records = append(records, remove(schemaKey(v.ID)))
		}
	}
	q.answer.Versions = versions
	return records, nil
}
