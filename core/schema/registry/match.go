package registry

import (
	"cmp"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

// submission is the schema of a request.
type submission struct {
	*schema.Schema
	stored storedSchema // the entry for it
}

// submitted compiles the request's schema, and brings its definition into the stored form.
func (q *query) submitted() (*submission, error) {
	d := schema.Definition{Type: q.Type, Text: q.Text, References: slices.Clone(q.References)}
	if d.Type == schema.Avro {
		d.Type = ""
	}
	for i, r := range d.References {
		v, err := q.s.version(r.Subject, r.Version, r.Version != Latest && q.imports())
		if err != nil {
			return nil, Refuse(InvalidSchema, "Invalid schema: reference %.255q: %v Register it first.", r.Name, err)
		}
		d.References[i].Version = v.Version
	}
	compiled, err := q.compile(storedSchema{Definition: d})
	if err != nil {
		return nil, err
	}
	s := &submission{compiled, storedSchema{Definition: d, Fingerprint: compiled.Fingerprint, Registered: compiled.Registered}}
	if s.stored.Text = compiled.Text; q.Normalize {
		s.stored.Text = compiled.Normalized
	}
	if d.Type != schema.Protobuf {
		return s, nil
	}
	if s.stored.Shape = compiled.Shape; q.Normalize && !schema.IsDescriptor(compiled.Registered) {
		s.stored.Registered = ""
		s.Schema, err = q.compile(s.stored) // its message indexes can differ
	}
	return s, err
}

// check refuses a schema that only an import may add.
func (s *submission) check() error {
	if s.Flaw != nil {
		return Refuse(InvalidSchema, "Invalid schema: %v", s.Flaw)
	}
	return nil
}

// likeness compares a submission with a stored schema. restores is set if the submission can repair it.
func (q *query) likeness(s *submission, id int) (_ schema.Likeness, restores bool, err error) {
	stored := q.s.schemas[id]
	duplicate := stored.Fingerprint == s.stored.Fingerprint
	switch {
	case duplicate && (s.stored.Type != schema.Protobuf || stored.Text == s.stored.Text && stored.Registered == s.stored.Registered):
		return schema.Same, false, nil
	case s.stored.Type != schema.Protobuf || stored.Type != schema.Protobuf || !duplicate && cmp.Or(stored.Shape, s.Shape) != s.Shape:
		return schema.Different, false, nil
	}
	if err := q.ctx.Err(); err != nil {
		return schema.Different, false, timedOut(err)
	}
	defer q.meter.Rewind(q.meter.Used())
	compiled, err := q.compile(stored)
	switch {
	case err != nil:
		return schema.Different, false, err
	case s.Restores(compiled):
		return schema.Interchangeable, true, nil
	case duplicate || q.Normalize || compiled.Spelling == s.Spelling:
		return s.Like(compiled), false, nil
	}
	return schema.Different, false, nil
}

// match is a stored schema that a submission can stand for.
type match struct {
	at       int // among the ids that were searched; -1 if there is none
	restores bool
}

// find returns the id that is most like a submission, and at least as much as least. It prefers ids with the same
// fingerprint, and then earlier ones.
func (q *query) find(s *submission, ids []int, least schema.Likeness) (match, error) {
	best := match{at: -1}
	for _, duplicates := range []bool{true, false} {
		for i, id := range ids {
			if (q.s.schemas[id].Fingerprint == s.stored.Fingerprint) != duplicates {
				continue
			}
			likeness, restores, err := q.likeness(s, id)
			if err != nil {
				return best, err
			}
			if likeness >= least {
				best, least = match{i, restores}, likeness+1
			}
			if likeness == schema.Same || restores {
				return best, nil
			}
		}
	}
	return best, nil
}

// findVersion is find among versions, the latest first. The version is zero if there is no match.
func (q *query) findVersion(s *submission, versions []Version, least schema.Likeness) (_ Version, restores bool, err error) {
	var ids []int
	for _, v := range slices.Backward(versions) {
		ids = append(ids, v.ID)
	}
	m, err := q.find(s, ids, least)
	if err != nil || m.at < 0 {
		return Version{}, false, err
	}
	return versions[len(versions)-1-m.at], m.restores, nil
}

// findID returns the id that any subject has for a submission, or 0.
func (q *query) findID(s *submission) (int, error) {
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(q.s.schemas)), func(id int) bool {
		stored := q.s.schemas[id]
		return stored.Fingerprint != s.stored.Fingerprint && (stored.Shape == "" || stored.Shape != s.stored.Shape)
	})
	slices.Sort(ids)
	m, err := q.find(s, ids, schema.Interchangeable)
	if err != nil || m.at < 0 {
		return 0, err
	}
	return ids[m.at], nil
}

// repair replaces a text that an earlier release printed with the descriptor that it was printed from. That changes how
// every subject with the id decodes, so the request must list them all. Otherwise the answer does.
func (q *query) repair(s *submission, id int) []statelog.Record {
	var subjects []string
	for _, v := range q.s.where(func(v Version) bool { return v.ID == id }) {
		subjects = append(subjects, v.Subject)
	}
	subjects = slices.Compact(subjects)
	if q.writable() != nil || q.s.admit(0, s.stored.size()-q.s.schemas[id].size()) != nil {
		return nil
	}
	if !slices.Equal(subjects, q.Repair) {
		q.answer.Repairable = subjects
		return nil
	}
	return []statelog.Record{put(schemaKey(id), s.stored)}
}
