package broker

import (
	"context"
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/registry"
	"github.com/wasmill/wasmill/core/internal/security/auth"
	"github.com/wasmill/wasmill/core/record"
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
	answer.Versions = slices.DeleteFunc(answer.Versions, func(v registry.Version) bool { return !s.visible(ctx, v.Subject) })
	if r.Op == registry.GetID && len(answer.Versions) == 0 { // as if it did not exist
		return nil, registry.Refuse(registry.SchemaNotFound, "Schema %d not found.", r.ID)
	}
	return answer, nil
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

func (s Schemas) authorize(ctx context.Context, r *registry.Request) error {
	subjects := []string{r.Subject}
	switch {
	case r.Op == registry.ListSubjects, r.Op == registry.ListSchemas, r.Op == registry.GetID:
		return nil // the response is filtered
	case r.Subject == "" && !r.Op.Changes():
		return nil
	case r.Subject == "", r.Op == registry.Register && r.ID > 0: // ids are global
		return s.b.guard.Allow(ctx, auth.Alter, auth.TheCluster)
	case r.Op.Changes():
		if err := s.b.guard.Allow(ctx, subjectOperations[r.Op], access.TopicOf(r.Subject)); err != nil {
			return err
		}
		subjects = nil
	}
	for _, reference := range r.References {
		subjects = append(subjects, reference.Subject)
	}
	for _, subject := range subjects {
		if !s.visible(ctx, subject) || !s.b.guard.Off() && s.b.guard.Mode != AuthOn { // log mode reports denials
			if err := s.b.guard.Allow(ctx, auth.Describe, access.TopicOf(subject)); err != nil {
				return err
			}
		}
	}
	return nil
}

// allowDecoding requires that the caller may read the schemas of sample records, because decoding reveals them.
func (s Schemas) allowDecoding(ctx context.Context, records []record.Record) error {
	if s.b.guard.Mode != AuthOn {
		return nil
	}
	allowed := map[int]bool{}
	for i := range records {
		id, err := schema.ID(records[i].Value)
		if err != nil || id <= 0 || allowed[id] {
			continue
		}
		_, err = s.Serve(ctx, &registry.Request{Op: registry.GetID, ID: id})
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

func (s Schemas) visible(ctx context.Context, subject string) bool {
	return access.Visibility{Guard: s.b.guard}.SeesSubject(ctx, subject)
}
