package registry

import (
	"context"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// query is a request that is evaluated against one state.
type query struct {
	*Request
	s      *state
	ctx    context.Context
	meter  workmem.Meter
	answer Answer
	// recoveries is the result of Registry.Recoveries, for a change.
	recoveries int
	// nowMS is the time of a change.
	nowMS int64
}

var reads = map[Op]func(*query) error{
	ListSubjects: (*query).listSubjects,
	ListSchemas:  (*query).listSchemas,
	ListVersions: (*query).listVersions,
	GetVersion:   (*query).getVersion,
	ReferencedBy: (*query).referencedBy,
	GetID:        (*query).getID,
	Lookup:       (*query).lookup,
	Test:         (*query).test,
	GetLevel:     levels.get,
	GetMode:      modes.get,
}

func (q *query) list(latestOnly bool) {
	all := q.s.where(func(v Version) bool { return (q.Deleted || !v.Deleted) && strings.HasPrefix(v.Subject, q.Subject) })
	for i, v := range all {
		if !latestOnly || i+1 == len(all) || all[i+1].Subject != v.Subject {
			q.answer.Versions = append(q.answer.Versions, v)
		}
	}
}

func (q *query) listSubjects() error {
	q.list(true)
	return nil
}

func (q *query) listSchemas() error {
	const maxBytes = 8 << 20
	q.list(q.LatestOnly)
	size := 0
	for i := range q.answer.Versions {
		v := &q.answer.Versions[i]
		v.Definition = q.s.schemas[v.ID].served()
		if size += sizeOf(v.Definition); size > maxBytes {
			return Refuse(NotPermitted, "The schemas are larger than %d bytes; set subjectPrefix or latestOnly.", maxBytes)
		}
	}
	return nil
}

func (q *query) listVersions() (err error) {
	q.answer.Versions, err = q.s.versions(q.Subject, q.Deleted)
	for _, v := range q.answer.Versions {
		q.answer.Lifetimes = append(q.answer.Lifetimes, v.lifetime)
	}
	return err
}

// definition returns a schema in the format that the request asks for.
func (q *query) definition(id int) (schema.Definition, error) {
	d := q.s.schemas[id].served()
	if !q.Serialized || d.Type != schema.Protobuf {
		return d, nil
	}
	compiled, err := q.compile(q.s.schemas[id])
	if err == nil {
		d.Text = compiled.Serialized
	}
	return d, err
}

func (q *query) show(v Version) (err error) {
	v.Definition, err = q.definition(v.ID)
	q.answer.Versions = []Version{v}
	return err
}

func (q *query) getVersion() error {
	v, err := q.s.version(q.Subject, q.Version, q.Deleted)
	if err != nil {
		return err
	}
	return q.show(v)
}

func (q *query) referencedBy() error {
	if q.Transitive {
		q.answer.Versions = q.s.dependents(q.Subject, q.Version)
		return nil
	}
	v, err := q.s.version(q.Subject, q.Version, true)
	q.answer.Versions = q.s.referrers(v, false)
	return err
}

func (q *query) getID() error {
	stored, ok := q.s.schemas[q.ID]
	if !ok {
		return Refuse(SchemaNotFound, "Schema %d not found.", q.ID)
	}
	source, err := q.s.source(stored)
	if err == nil && q.Serialized && stored.Type == schema.Protobuf {
		source.Registered = ""
		source.Definition, err = q.definition(q.ID)
	}
	q.answer.Source, q.answer.Fingerprint = &source, stored.cacheKey()
	q.answer.Versions = q.s.where(func(v Version) bool { return v.ID == q.ID })
	return err
}

func (q *query) lookup() error {
	versions, err := q.s.versions(q.Subject, q.Deleted)
	if err != nil {
		return err
	}
	s, err := q.submitted()
	if err != nil {
		return err
	}
	v, _, err := q.findVersion(s, versions, schema.Decodable)
	if err != nil {
		return err
	}
	if v.ID != 0 {
		return q.show(v)
	}
	if err := s.check(); err != nil {
		return err
	}
	return Refuse(SchemaNotFound, "Schema not found in subject %.255q.", q.Subject)
}

func (q *query) test() error {
	versions, _ := q.s.versions(q.Subject, false)
	if q.Version > 0 || q.Version == Latest && len(versions) > 0 { // a first schema is compatible
		v, err := q.s.version(q.Subject, q.Version, false)
		if err != nil {
			return err
		}
		versions = []Version{v}
	}
	s, err := q.submitted()
	if err == nil {
		err = s.check()
	}
	if err == nil {
		q.answer.Reasons, err = q.incompatibilities(s.Schema, versions)
	}
	return err
}

// incompatibilities applies the subject's level. It stops at the latest version that is incompatible.
func (q *query) incompatibilities(compiled *schema.Schema, versions []Version) (reasons []string, err error) {
	level, transitive := strings.CutSuffix(levels.of(q.s, q.Subject), "_TRANSITIVE")
	if level == "NONE" {
		return nil, nil
	}
	used := q.meter.Used()
	for _, v := range slices.Backward(versions) {
		q.meter.Rewind(used) // the previous version is garbage
		old, err := q.compile(q.s.schemas[v.ID])
		if err != nil {
			return nil, err
		}
		if level != "FORWARD" {
			reasons = explain(reasons, "the new schema cannot read version %d: %s", v, compiled.ReadsWithin(&q.meter, old))
		}
		if level != "BACKWARD" {
			reasons = explain(reasons, "version %d cannot read the new schema: %s", v, old.ReadsWithin(&q.meter, compiled))
		}
		if len(reasons) > 0 || !transitive {
			break
		}
		if err := q.ctx.Err(); err != nil {
			return nil, timedOut(err)
		}
	}
	return reasons, nil
}
