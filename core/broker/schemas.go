package broker

import (
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// Schemas is the part of the facade for the schema registry. It is safe for concurrent use.
type Schemas struct{ b *Broker }

// NewSchemas returns the schema registry of a broker.
func NewSchemas(b *Broker) Schemas { return Schemas{b} }

// subjectOperations are what requests for one subject need.
var subjectOperations = map[registry.Op]auth.Operation{
	registry.Register: auth.Write, registry.DeleteVersion: auth.Delete, registry.DeleteSubject: auth.Delete,
	registry.SetLevel: auth.AlterConfigs, registry.DeleteLevel: auth.AlterConfigs,
	registry.SetMode: auth.AlterConfigs, registry.DeleteMode: auth.AlterConfigs,
}

// Serve carries out a request. An error is a *registry.Refusal or an *errcode.Error.
func (s Schemas) Serve(ctx context.Context, r *registry.Request) (*registry.Answer, error) {
	if err := s.b.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	if err := r.Check(); err != nil {
		return nil, err
	}
	if err := s.authorize(ctx, r); err != nil {
		return nil, err
	}
	if err := s.b.stageTables.loader.CheckSchemaDeletion(ctx, r); err != nil {
		return nil, err
	}
	answer, err := s.b.schemas.Ask(ctx, r)
	if err != nil {
		return nil, err
	}
	if answer.Refusal != nil {
		return nil, answer.Refusal
	}
	if r.Op.Changes() {
		request.LogCall(ctx, s.b.logger, "schema registry request", "operation", r.Op, "subject", r.Subject,
			"setting", r.Setting, "permanent", r.Permanent, "versions", len(answer.Versions))
		return s.repair(ctx, r, answer), nil
	}
	if answer.Source != nil {
		answer.Source.Definition = registry.Served(answer.Source)
	}
	if err := s.restrict(ctx, r, answer); err != nil {
		return nil, err
	}
	return answer, nil
}

// returnsOneVersion reports whether a request is answered with one version of its subject.
func returnsOneVersion(op registry.Op) bool {
	return op == registry.GetVersion || op == registry.Lookup
}

// restrict removes the versions that the caller may not see from an answer, or refuses the request.
func (s Schemas) restrict(ctx context.Context, r *registry.Request, answer *registry.Answer) error {
	if returnsOneVersion(r.Op) {
		return s.allowVersion(ctx, r.Subject, answer.Versions[0].Version)
	}
	if r.Op == registry.GetID && s.b.guard.Mode == AuthLog && len(answer.Versions) > 0 { // only reports
		return s.b.guard.AllowSubject(ctx, answer.Versions[0].Subject, subjectsOf(answer.Versions)...)
	}
	answer.Versions = slices.DeleteFunc(answer.Versions, func(v registry.Version) bool {
		return !access.Visibility{Guard: s.b.guard}.SeesSubject(ctx, v.Subject)
	})
	if r.Op == registry.GetID && len(answer.Versions) == 0 { // as if it did not exist
		return registry.Refuse(registry.SchemaNotFound, "Schema %d not found.", r.ID)
	}
	return nil
}

// allowVersion requires that the caller may see a subject, or a schema that references this version of it and cannot be
// used without it. Version 0 stands for any.
func (s Schemas) allowVersion(ctx context.Context, subject string, version int) error {
	if s.b.guard.Off() || (access.Visibility{Guard: s.b.guard}).HasSubject(ctx, subject) {
		return nil
	}
	dependents, err := s.b.schemas.Ask(ctx,
		&registry.Request{Op: registry.ReferencedBy, Subject: subject, Version: version, Transitive: true})
	if err != nil {
		return err
	}
	return s.b.guard.AllowSubject(ctx, subject, subjectsOf(dependents.Versions)...)
}

func subjectsOf(versions []registry.Version) []string {
	return slices.Compact(shape.Convert(versions, func(v registry.Version) string { return v.Subject }))
}

// repair repeats a registration that can restore the descriptor of a stored schema, if the caller may write to every
// subject that has the schema. The registration has succeeded in any case.
func (s Schemas) repair(ctx context.Context, r *registry.Request, answer *registry.Answer) *registry.Answer {
	if len(answer.Repairable) == 0 {
		return answer
	}
	id := answer.Versions[0].ID
	if slices.ContainsFunc(answer.Repairable, func(subject string) bool { return !s.b.guard.Permits(ctx, auth.Write, access.TopicOf(subject)) }) {
		s.b.logger.Warn("a Protobuf schema lacks its descriptor; register it as a principal that may write to all of its subjects",
			"id", id, "subjects", answer.Repairable)
		return answer
	}
	again := *r
	again.Repair = answer.Repairable
	repaired, err := s.b.schemas.Ask(ctx, &again)
	if err != nil || repaired.Refusal != nil || len(repaired.Repairable) > 0 {
		s.b.logger.Warn("cannot restore the descriptor of a Protobuf schema; register it again", "id", id, "error", err)
		return answer
	}
	s.b.logger.Info("restored the descriptor of a Protobuf schema", "id", id, "subjects", again.Repair)
	return repaired
}

func (s Schemas) authorize(ctx context.Context, r *registry.Request) (err error) {
	switch {
	case r.Op == registry.ListSubjects, r.Op == registry.ListSchemas, r.Op == registry.GetID:
		return nil // the response is filtered
	case r.Subject == "" && !r.Op.Changes():
		return nil
	case r.Subject == "", r.Op == registry.Register && r.ID > 0: // ids are global
		return s.b.guard.Allow(ctx, auth.Alter, auth.TheCluster)
	case r.Op.Changes():
		err = s.b.guard.Allow(ctx, subjectOperations[r.Op], access.TopicOf(r.Subject))
	case returnsOneVersion(r.Op):
		err = s.allowVersion(ctx, r.Subject, 0) // restrict checks the version that is found
	default:
		err = s.b.guard.AllowSubject(ctx, r.Subject)
	}
	for n := 0; err == nil && n < len(r.References); n++ {
		if to := r.References[n]; to.Version > 0 {
			err = s.allowVersion(ctx, to.Subject, to.Version)
		} else {
			err = s.b.guard.AllowSubject(ctx, to.Subject)
		}
	}
	return err
}

// allowDecoding requires that the caller may read the schemas of sample records, because decoding reveals them.
func (s Schemas) allowDecoding(ctx context.Context, records []record.Record) error {
	if s.b.guard.Off() {
		return nil
	}
	allowed := map[int]bool{}
	for i := range records {
		id, err := schema.ID(records[i].Value)
		if err != nil || id <= 0 || allowed[id] {
			continue
		}
		_, err = s.Serve(ctx, &registry.Request{Op: registry.GetID, ID: id})
		if s.b.guard.Mode == AuthLog {
			err = nil // a denial has been reported
		}
		if errors.As(err, new(*registry.Refusal)) {
			return errcode.New(errcode.NotFound,
				"dry-run: record %d has schema id %d, which does not exist or which the caller may not read", i, id)
		}
		if err != nil {
			return err
		}
		allowed[id] = true
	}
	return nil
}
