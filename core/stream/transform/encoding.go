package transform

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// PinSchemas sets the SchemaID of each stage that encodes with a subject, in place, or checks the one that it has.
// Repeated runs of a pipeline version must have the same output, so a stage does not follow its subject.
func (l *Loader) PinSchemas(ctx context.Context, spec Spec) error {
	if spec.Pinned {
		return nil
	}
	for i := range spec.Stages {
		s := &spec.Stages[i]
		subject, err := s.OutputSubject(l.Image(), spec.Place, cmp.Or(spec.Output, spec.Topic))
		if err == nil && subject != "" {
			s.SchemaID, err = l.schemas.Pin(ctx, subject, s.SchemaID)
		}
		if err != nil {
			refusal := errcode.From(err)
			return refusal.Reword("stage %d: %s", i, refusal.Detail).With("stage", i)
		}
	}
	if spec.Candidate == nil {
		return nil
	}
	spec.Stages, spec.Candidate = spec.Candidate.Stages, nil
	if err := l.PinSchemas(ctx, spec); err != nil {
		return errcode.From(err).Reword("candidate: %s", errcode.From(err).Detail)
	}
	return nil
}

// encodesInput reports whether a write pipeline can give values the schema that its topic requires. Their check then
// follows the pipeline. Beside a candidate without active stages, some records would pass no stage and so no check.
func (s Spec) encodesInput() bool {
	encodes := func(stage metadata.Stage) bool { return stage.Encode != "" && !stage.EncodesJSON() }
	return slices.ContainsFunc(s.Stages, encodes) ||
		len(s.Stages) > 0 && s.Candidate.TakesRecords() && slices.ContainsFunc(s.Candidate.Stages, encodes)
}
