package health

import (
	"fmt"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// examineRebuild reports a rebuild that has paused itself or is being retried.
func (r *report) examineRebuild(p problem, d api.Derivation) {
	b := d.Rebuild
	if b == nil || b.Error == "" && !b.Paused {
		return
	}
	p.Part, p.Since = "rebuild", b.StartedAt
	if !b.Paused {
		r.fail(p, b.Error, "")
		return
	}
	p.Condition, p.Cause, p.Record, p.Remedy = api.ConditionPaused, b.Error, b.PausedRecord, RebuildRemedy(d)
	if b.PausedRecord != nil {
		p.Actions = []api.ProblemAction{api.ActionSkip}
	}
	p.Actions = append(p.Actions, api.ActionResume)
	r.add(p)
}

// RebuildRemedy says how to continue or end the rebuild of a derivation, which has paused itself.
func RebuildRemedy(d api.Derivation) string {
	text := "Change the stages, or fix the cause and run 'wasmill derive resume " + d.Name + "'."
	if at := d.Rebuild.PausedRecord; at != nil {
		text += fmt.Sprintf(" 'wasmill derive skip %s --partition %d --offset %d' discards the record.",
			strings.TrimSuffix(d.Name+" --topic "+at.Topic, " --topic "), at.Partition, at.Offset)
	}
	return text + " 'wasmill derive rebuild " + d.Name + " --cancel' keeps the old version."
}
