package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// RollbackSpec returns the pipeline that a rollback restores, and the version that it replaces. A rollback does not
// change all_writes; a deleted pipeline returns with the setting that it had last.
func (svc *Transforms) RollbackSpec(
	ctx context.Context, topicName string, version int, expected *uint64,
) (spec api.PipelineSpec, current uint64, err error) {
	image, err := svc.newestWithTopic(ctx, topicName)
	if err != nil {
		return spec, 0, err
	}
	if current, err = image.ExpectPipeline(topicName, expected); err != nil { // what was before holds for this version alone
		return spec, 0, err
	}
	stages, err := stagesBefore(image, topicName, uint64(version))
	if kept := image.RetiredPipelines(topicName); current == 0 && len(kept) > 0 && kept[len(kept)-1].AllWrites {
		spec.AllWrites = new(true)
	}
	spec.Stages = shape.Stages(stages)
	return spec, current, err
}

// stagesBefore are what a rollback returns to.
func stagesBefore(image *metadata.Image, topicName string, version uint64) ([]metadata.Stage, error) {
	kept := image.RetiredPipelines(topicName)
	at := len(kept) - 1
	if version != 0 {
		at = slices.IndexFunc(kept, func(r metadata.Revision) bool { return r.Version == version })
	} else {
		var stages []metadata.Stage
		if now := image.Pipeline(topicName); now != nil {
			stages = now.Stages
			if now.Candidate != nil {
				return stages, nil
			}
		}
		for at >= 0 && metadata.SameStages(kept[at].Stages, stages) {
			at-- // it differed by its candidate alone
		}
	}
	if at < 0 {
		return nil, errcode.New(errcode.NotFound, "the pipeline of topic %s cannot be rolled back: %s", topicName, missingRevision(kept, version))
	}
	return kept[at].Stages, nil
}

// missingRevision says why there is no such version among those that are kept; 0 is the last one.
func missingRevision(kept []metadata.Revision, version uint64) string {
	if version == 0 || len(kept) == 0 {
		return "no earlier version is kept"
	}
	numbers := shape.Convert(kept, func(r metadata.Revision) string { return strconv.FormatUint(r.Version, 10) })
	return "version " + strconv.FormatUint(version, 10) + " is not among the retained versions: " + strings.Join(numbers, ", ")
}

// CandidateStages returns the stages that a promotion activates, and the pipeline version that it replaces.
func (svc *Transforms) CandidateStages(
	ctx context.Context, topicName string, expected *uint64,
) ([]api.Stage, uint64, error) {
	image, err := svc.newestWithTopic(ctx, topicName)
	if err != nil {
		return nil, 0, err
	}
	current, err := image.ExpectPipeline(topicName, expected)
	if err != nil {
		return nil, 0, err
	}
	now := image.Pipeline(topicName)
	if now == nil || now.Candidate == nil {
		return nil, 0, errcode.New(errcode.NotFound, "the pipeline of topic %s has no candidate", topicName)
	}
	return shape.Stages(now.Candidate.Stages), current, nil
}
