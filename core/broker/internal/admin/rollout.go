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
	target, err := revisionBefore(image, topicName, uint64(version))
	if kept := image.RetiredPipelines(topicName); current == 0 && len(kept) > 0 {
		spec.AllWrites = new(kept[len(kept)-1].AllWrites)
	}
	spec.Stages = shape.Stages(target.Stages)
	return spec, current, err
}

// RollbackTarget implements broker.TopicAdmin.RollbackTarget.
func (svc *Transforms) RollbackTarget(ctx context.Context, topicName string, version int) (*api.RollbackTarget, error) {
	image, err := svc.newestWithTopic(ctx, topicName)
	if err != nil {
		return nil, err
	}
	revision, err := revisionBefore(image, topicName, uint64(version))
	if err != nil {
		return nil, err
	}
	target := &api.RollbackTarget{Version: revision.Version, Stages: shape.Stages(revision.Stages)}
	if now := image.Pipeline(topicName); now != nil {
		target.CurrentVersion = now.Version
	}
	for _, s := range revision.Stages {
		ref := metadata.ModuleRef(s.Module, s.Version)
		if image.Module(s.Module, s.Version) == nil && !slices.Contains(target.MissingModules, ref) {
			target.MissingModules = append(target.MissingModules, ref)
		}
	}
	return target, nil
}

// revisionBefore returns the version and the stages that a rollback returns to.
func revisionBefore(image *metadata.Image, topicName string, version uint64) (metadata.Revision, error) {
	kept := image.RetiredPipelines(topicName)
	at := len(kept) - 1
	if version != 0 {
		at = slices.IndexFunc(kept, func(r metadata.Revision) bool { return r.Version == version })
	} else {
		var stages []metadata.Stage
		if now := image.Pipeline(topicName); now != nil {
			stages = now.Stages
			if now.Candidate != nil {
				return metadata.Revision{Version: now.Version, Stages: stages}, nil
			}
		}
		for at >= 0 && metadata.SameStages(kept[at].Stages, stages) {
			at-- // it differed by its candidate alone
		}
	}
	if at < 0 {
		return metadata.Revision{}, errcode.New(errcode.NotFound,
			"the pipeline of topic %s cannot be rolled back: %s", topicName, missingRevision(kept, version))
	}
	return kept[at], nil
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
