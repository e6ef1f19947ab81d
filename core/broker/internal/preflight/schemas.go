package preflight

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/schema/workmem"
)

// maxSchemas bounds both the schemas of records and the versions of a subject that a check looks at.
const maxSchemas = 16

// schemas is the part of the registry that the caller may read. After a failed request it makes no more.
type schemas struct {
	*check
	byID      map[int]*registered
	bySubject map[string]*subject
	failed    bool
}

// registered is what is known about a schema id.
type registered struct {
	readable bool
	absent   bool     // set only for a caller that sees all schemas; others cannot tell absent from hidden
	subjects []string // in which it is not deleted
}

// subject is what is known about a subject.
type subject struct {
	readable bool
	ids      []int // newest first; none if the subject does not exist
	all      []int // every version that records can have, also soft-deleted ones
}

// ask returns nil if the registry is unavailable.
func (s *schemas) ask(ctx context.Context, r registry.Request) *registry.Answer {
	if s.failed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Limits.Registry)
	defer cancel()
	answer, err := s.Registry(ctx, &r)
	if s.failed = err != nil; s.failed {
		s.gaps.add("could not compare the stages with schemas: the schema registry did not respond in time; retry later")
		return nil
	}
	return answer
}

func (s *schemas) id(ctx context.Context, id int) *registered {
	if known := s.byID[id]; known != nil {
		return known
	}
	found := new(registered)
	if len(s.byID) >= maxSchemas {
		return found
	}
	s.byID[id] = found
	answer := s.ask(ctx, registry.Request{Op: registry.GetID, ID: id})
	if answer == nil {
		return found
	}
	found.absent = answer.Refusal != nil && s.Caller.SeesAll(ctx)
	for _, v := range answer.Versions {
		if s.Caller.SeesSubject(ctx, v.Subject) {
			if found.readable = true; !v.Deleted {
				found.subjects = append(found.subjects, v.Subject)
			}
		}
	}
	return found
}

func (s *schemas) subject(ctx context.Context, name string) *subject {
	if known := s.bySubject[name]; known != nil {
		return known
	}
	found := new(subject)
	s.bySubject[name] = found
	if !s.Caller.SeesSubject(ctx, name) {
		return found
	}
	if answer := s.ask(ctx, registry.Request{Op: registry.ListVersions, Subject: name, Deleted: true}); answer != nil {
		found.readable = true
		for _, v := range slices.Backward(answer.Versions) {
			if found.all = append(found.all, v.ID); !v.Deleted && len(found.ids) < maxSchemas {
				found.ids = append(found.ids, v.ID)
			}
		}
	}
	return found
}

// compile returns nil if a readable schema cannot be fetched or compiled.
func (s *schemas) compile(ctx context.Context, id int) *schema.Schema {
	answer := s.ask(ctx, registry.Request{Op: registry.GetID, ID: id})
	if answer == nil || answer.Source == nil {
		return nil
	}
	var compiled *schema.Schema // nil after an error
	m := workmem.Meter{Budgets: s.Schemas, Slow: true}
	if err := m.Run(ctx, func() { compiled, _ = schema.CompileWithin(&m, *answer.Source) }); err != nil {
		s.failed = true
		s.gaps.add("could not compare the stages with schema %d: %v", id, err)
		return nil
	}
	return compiled
}

// format is what is known about the values that a stage gets. The zero value knows nothing.
type format struct {
	framed bool // values have a schema
	plain  bool // values have none
	// assumed means that plain follows only from the absence of records and of a subject.
	assumed bool
	current []int // the readable schemas of recent and future values
	hidden  bool  // values have other schemas too
}

// sourceSubject returns the subject that the source requires, or else the one that serializers use by default.
func (k *check) sourceSubject(ctx context.Context) (name string, required bool) {
	config, _ := k.config(ctx, k.topic)
	return cmp.Or(config.ValueSubject, k.topic+"-value"), config.ValueSubject != ""
}

// declaredFormat is the format of the source according to its settings and the registry. The default subject counts
// only if no record has a value.
func (k *check) declaredFormat(ctx context.Context, records []record.Record) format {
	name, required := k.sourceSubject(ctx)
	if _, known := k.config(ctx, k.topic); !known ||
		!required && slices.ContainsFunc(records, func(r record.Record) bool { return r.Value != nil }) {
		return format{}
	}
	switch s := k.schemas.subject(ctx, name); {
	case required || len(s.ids) > 0:
		return format{framed: true, current: s.ids[:min(1, len(s.ids))], hidden: !s.readable}
	case s.readable:
		return format{plain: true, assumed: true}
	}
	return format{}
}

// formatOf adds what records show to an expected format.
func (k *check) formatOf(ctx context.Context, records []record.Record, f format) format {
	f.current = slices.Clone(f.current)
	for i := range records {
		if records[i].Value == nil {
			continue
		}
		switch id := schemaID(records[i].Value); {
		case id == 0 || k.schemas.id(ctx, id).absent:
			f.plain, f.assumed = true, false
		case !k.schemas.id(ctx, id).readable:
			f.framed, f.hidden = true, true
		case !slices.Contains(f.current, id):
			f.framed, f.current = true, append(f.current, id)
		}
	}
	return f
}
