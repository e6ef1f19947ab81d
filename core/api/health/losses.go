package health

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// Remedies for discarded records. The argument is the name of the derivation, the view or the pipeline's topic.
var discardRemedies = map[api.ProblemKind]string{
	api.ProblemOfDerivation: "See 'wasmill derive get %[1]s'. Fix the stage, and remove on_error=drop so that it pauses instead. " +
		"The source still has the records; see 'wasmill derive replay --help'. 'wasmill derive resume %[1]s' accepts the loss.",
	api.ProblemOfView: "See 'wasmill view get %[1]s'. The topic still has the records; fix the stage and read them again. " +
		"'wasmill view acknowledge %[1]s' ends this problem.",
	api.ProblemOfPipeline: "See 'wasmill pipeline get %[1]s'. Fix the stage; on_error=reject or dead_letter prevents such losses. " +
		"'wasmill pipeline acknowledge %[1]s' accepts the loss.",
}

const missedRemedy = "Retention or a purge deleted the records, so only their producer can send them again. Raise the retention of " +
	"the source to prevent such losses. 'wasmill derive resume %[1]s' accepts the loss."

// examineAccount adds the problems of an account, which may be nil. last is the last discarded record, if it is known.
func (r *report) examineAccount(p problem, a *api.Account, last *api.RecordPosition, acknowledgeable bool) {
	if a == nil {
		return
	}
	if a.Lookups != nil && a.Lookups.Problem != "" {
		r.warn(p, a.Lookups.Problem, `Fill its table, or correct the stage's "key". "wasmill consume TABLE --format '%k\n'" prints the keys of the rows.`)
	}
	if a.Problem == "" {
		return
	}
	p.Condition, p.Cause, p.Since, p.LastAt, p.Record = api.ConditionDiscarding, a.Problem, a.ProblemSince, a.Discarded.LastAt, last
	if reason := a.Discarded.LastReason; !strings.Contains(a.Problem, reason) {
		p.Cause += ": " + reason
	}
	remedy := discardRemedies[p.Kind]
	if a.Missed.Records > 0 && !a.Missed.LastAt.Before(a.Discarded.LastAt) {
		remedy = missedRemedy
	}
	p.Remedy = fmt.Sprintf(remedy, p.Name)
	if acknowledgeable {
		p.Actions = []api.ProblemAction{api.ActionAcknowledge}
	}
	r.add(p)
}

// lateProblemAge is how long a late record is reported, unless it is deleted from its dead-letter topic.
const lateProblemAge = 24 * time.Hour

// examineLate reports the late records that a derivation has written to dead-letter topics, because its results lack them.
func (r *report) examineLate(ctx context.Context, s Source, p problem, d api.Derivation) {
	a := d.Account
	if a == nil || time.Since(a.DeadLettered.LastAt) > lateProblemAge {
		return
	}
	late := a.Late
	if a.Join != nil {
		late += a.Join.Late
	}
	if late == 0 {
		return
	}
	visible, _ := s.Topics(ctx) // a topic that the caller may not describe can hold records
	var topics []string
	for _, stage := range d.Stages {
		name := stage.DeadLetterTopic
		empty := slices.ContainsFunc(visible, func(t api.Topic) bool { return t.Name == name && t.Records == 0 })
		if deadLettersLateRecords(stage) && !empty && !slices.Contains(topics, name) {
			topics = append(topics, name)
		}
	}
	if len(topics) == 0 {
		return
	}
	noun, purged := "topic", topics[0]
	if len(topics) > 1 {
		noun, purged = "topics", "TOPIC"
	}
	r.warn(p, fmt.Sprintf("its results lack %s; see the dead-letter %s %s", plural(late, "late record"), noun, strings.Join(topics, ", ")),
		fmt.Sprintf(`To count such records, raise "grace" and rebuild the derivation. `+
			"'wasmill topic purge %s --before latest' deletes the dead letters and ends this problem.", purged))
}

// deadLettersLateRecords reports whether late records go to the dead-letter topic of a stage. Under on_error=dead_letter,
// any stage has such a topic, so the configuration must be that of a window or a join which rejects late records.
func deadLettersLateRecords(s api.Stage) bool {
	if s.DeadLetterTopic == "" || s.OnError != api.OnErrorDeadLetter {
		return s.DeadLetterTopic != ""
	}
	var c struct {
		Size, Gap, Sliding, Within, Before json.RawMessage
		Late                               string
	}
	if json.Unmarshal(s.Config, &c) != nil {
		return false
	}
	return len(slices.Concat(c.Size, c.Gap, c.Sliding, c.Within, c.Before)) > 0 && (c.Late == "" || c.Late == "reject")
}
