package health

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

func (r *report) checkDerivations(ctx context.Context, s Source) error {
	all, err := s.Derivations(ctx)
	for _, d := range all {
		p := problem{Kind: api.ProblemOfDerivation, Name: d.Name, Topic: d.Topic, Version: d.Version}
		r.examinePause(p, d)
		r.examineProgress(p, d)
		r.examineRebuild(p, d)
		r.examineStages(p, "", d.Failures)
		r.examineAccount(p, d.Account, d.DiscardedRecord, !d.Paused) // the acknowledgement is a resume
		r.examineLate(ctx, s, p, d)
		r.examineReading(p, d)
	}
	return err
}

// MisreadRows describes a derivation with api.Derivation.MisreadsRows.
const MisreadRows = "it reads rows or running totals as events, so a changed or deleted one leaves a wrong result"

// examineReading reports a derivation whose results are wrong because of how it reads or groups its records.
func (r *report) examineReading(p problem, d api.Derivation) {
	switch {
	case d.MisreadsRows:
		r.warn(p, MisreadRows, "'wasmill derive rebuild "+d.Name+"' computes its results from the current rows. "+
			"If each record is meant to count, set 'reads: events' (--reads events).")
	case d.SplitGroups:
		r.warn(p, strings.Join(d.Warnings, "; "), "'wasmill derive replay "+d.Name+"' deletes its state and processes topic "+d.Topic+" again.")
	}
}

func (r *report) examinePause(p problem, d api.Derivation) {
	if d.PauseReason == "" {
		return
	}
	p.Condition, p.Cause, p.Since, p.Record = api.ConditionPaused, d.PauseReason, d.UpdatedAt, d.PausedRecord
	p.Remedy = "The derivation has paused itself. Change its stages, or fix the cause and run 'wasmill derive resume " + d.Name + "'."
	if at := d.PausedRecord; at != nil {
		p.Remedy += fmt.Sprintf(" 'wasmill derive skip %s --partition %d --offset %d' discards the record; add --dead-letter-topic to keep it.",
			strings.TrimSuffix(d.Name+" --topic "+at.Topic, " --topic "), at.Partition, at.Offset)
		p.Actions = []api.ProblemAction{api.ActionDeadLetter, api.ActionSkip}
	}
	p.Actions = append(p.Actions, api.ActionResume)
	r.add(p)
}

func (r *report) examineProgress(p problem, d api.Derivation) {
	p.Since = d.FailingSince
	var loadErrors []string
	for _, progress := range d.Progress {
		switch cause := progress.Error; {
		case cause == "" || cause == d.PauseReason: // every partition repeats the reason of the pause
		case progress.Partition >= 0:
			p.Part = api.PartitionName(progress.Topic, progress.Partition)
			r.fail(p, cause, "")
		case !slices.Contains(loadErrors, cause): // each input reports it
			p.Part, loadErrors = "", append(loadErrors, cause)
			r.fail(p, cause, "")
		}
	}
}

func (r *report) checkViews(ctx context.Context, s Source) error {
	all, err := s.Views(ctx)
	for _, v := range all {
		p := problem{Kind: api.ProblemOfView, Name: v.Name, Topic: v.Topic, Version: v.Version}
		r.examineStop(p, v.Stop)
		r.examineStages(p, v.Error, v.Failures)
		r.examineAccount(p, v.Account, nil, true)
	}
	return err
}

func (r *report) examineStop(p problem, s *api.ViewStop) {
	if s == nil {
		return
	}
	p.Condition, p.Cause, p.LastAt = api.ConditionStopped, DescribeStop(s), s.At
	p.Record, p.Actions = &api.RecordPosition{Partition: s.Partition, Offset: s.Offset}, []api.ProblemAction{api.ActionSkip}
	p.Remedy = fmt.Sprintf("Change the view's stages, or omit the record for all readers with "+
		"'wasmill view skip %s --partition %d --offset %d'.", p.Name, s.Partition, s.Offset)
	r.add(p)
}

// DescribeStop describes the record at which a view stops its readers.
func DescribeStop(s *api.ViewStop) string {
	parts := []string{fmt.Sprintf("readers stop at offset %d of partition %d", s.Offset, s.Partition), s.Stage, s.Reason}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ": ")
}

func (r *report) checkPipelines(ctx context.Context, s Source) error {
	all, err := s.Pipelines(ctx)
	for _, pipeline := range all {
		p := problem{Kind: api.ProblemOfPipeline, Name: pipeline.Topic, Topic: pipeline.Topic, Version: pipeline.Version}
		r.examineStages(p, pipeline.Error, pipeline.Failures)
		r.examineAccount(p, pipeline.Account, nil, true)
	}
	return err
}

// checkMistakes reports the stored stages that would be refused, and the masks that writers bypass.
func (r *report) checkMistakes(ctx context.Context, s Source) error {
	all, err := s.Mistakes(ctx)
	for _, m := range all {
		r.warn(problem{Kind: api.ProblemKind(m.Kind), Name: m.Name}, m.Detail, "")
	}
	return err
}

func (r *report) examineStages(p problem, loadError string, failures []api.StageFailures) {
	if loadError != "" {
		r.fail(p, loadError, "")
	} else if at := slices.IndexFunc(failures, breakerOpen); at >= 0 {
		p.Since, p.LastAt = failures[at].BreakerOpenSince, failures[at].LastAt
		r.fail(p, FailingStage(failures), "")
	}
}

func breakerOpen(f api.StageFailures) bool { return f.BreakerOpen }

// FailingStage describes the first stage that fails on all records. It returns "" if there is none.
func FailingStage(failures []api.StageFailures) string {
	at := slices.IndexFunc(failures, breakerOpen)
	if at < 0 {
		return ""
	}
	f := failures[at]
	return fmt.Sprintf("stage %d (%s) fails on all records: %s", f.Stage, f.Module, f.LastError)
}
