package account

import (
	"fmt"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// The counters of a tally. The first are the outcomes of package pipeline. Their order is part of the stored format.
const (
	missed = pipeline.OutcomeFailed + 1 + iota
	discarded
	counters
)

// firstExplained is the first counter that keeps its last reason.
const firstExplained = pipeline.OutcomeDeadLettered

// maxTextBytes bounds a reason and the name of a stage.
const maxTextBytes = 256

// Tally counts outcomes. The zero value is empty, and a copy is independent of its original.
type Tally struct {
	counts [counters]int64
	events *events // replaced, never changed; nil until there is one

	lookups *api.LookupCounts // likewise
}

// events are the last events of the counters from firstExplained on.
type events [counters - firstExplained]event

type event struct {
	at            time.Time
	stage, reason string
}

// AddResult counts the input records [from, to) of a run.
func (t *Tally) AddResult(r *pipeline.Result, from, to int) {
	if from < to {
		t.addLookups(r)
	}
	if r.Brief() {
		kept := 0
		for _, s := range r.Kept {
			kept += max(0, min(s.End, to)-max(s.First, from))
		}
		t.counts[pipeline.OutcomeStored] += int64(kept)
		t.counts[pipeline.OutcomeFiltered] += int64(to - from - kept)
		return
	}
	for i := from; i < to; i++ {
		t.counts[r.Outcome(i)]++
	}
	if len(r.Faults) > 0 {
		t.addFaults(r, from, to)
	}
}

// Omit takes back one record that was counted with an outcome, because another tally counts it.
func (t *Tally) Omit(o pipeline.Outcome) { t.counts[o]-- }

// AddTimers counts the discarded outputs of a run that fired timers without an input record.
func (t *Tally) AddTimers(r *pipeline.Result) { t.addFaults(r, 0, 1) }

func (t *Tally) addFaults(r *pipeline.Result, from, to int) {
	var last [counters]*pipeline.Fault
	counted := make([]bool, to-from) // a split record is discarded once
	for i := range r.Faults {
		f := &r.Faults[i]
		if f.Source < from || f.Source >= to {
			continue
		}
		if !f.Timer && f.Outcome == r.Outcome(f.Source) {
			last[f.Outcome] = f
		}
		if !discards(r, f) {
			continue
		}
		if f.Timer || !counted[f.Source-from] {
			t.counts[discarded]++
		}
		last[discarded], counted[f.Source-from] = f, counted[f.Source-from] || !f.Timer
	}
	now := time.Now()
	for counter, f := range last {
		if f != nil {
			t.explain(pipeline.Outcome(counter), event{now, StageName(f), Clip(f.Message)})
		}
	}
}

// AddMissed counts offsets that were deleted before a derivation read them.
func (t *Tally) AddMissed(from, to int64) {
	e := event{at: time.Now(), reason: fmt.Sprintf("offsets %d to %d were deleted before the derivation read them", from, to-1)}
	for _, counter := range []pipeline.Outcome{missed, discarded} {
		t.counts[counter] += to - from
		t.explain(counter, e)
	}
}

// Missed returns the sum of AddMissed.
func (t Tally) Missed() int64 { return t.counts[missed] }

// Refused returns the tally of a batch that was refused as a whole: only the records that caused the refusal count, and the lookups.
func (t Tally) Refused() Tally {
	refused := Tally{lookups: t.lookups} // a missing row may be the cause
	for _, counter := range []pipeline.Outcome{pipeline.OutcomeRejected, pipeline.OutcomeFailed} {
		if refused.counts[counter] = t.counts[counter]; t.counts[counter] > 0 {
			refused.explain(counter, t.event(counter))
		}
	}
	return refused
}

// Add adds another tally.
func (t *Tally) Add(other Tally) {
	for counter, n := range other.counts {
		t.counts[counter] += n
	}
	t.lookups = withLookups(t.lookups, stagesOf(other.lookups))
	for counter := firstExplained; other.events != nil && counter < counters; counter++ {
		if e := other.event(counter); !e.at.IsZero() && !e.at.Before(t.event(counter).at) {
			t.explain(counter, e)
		}
	}
}

// Discarded returns the number of discarded records.
func (t Tally) Discarded() int64 { return t.counts[discarded] }

func (t Tally) event(counter pipeline.Outcome) event {
	if t.events == nil || counter < firstExplained {
		return event{}
	}
	return t.events[counter-firstExplained]
}

func (t *Tally) explain(counter pipeline.Outcome, e event) {
	changed := new(events)
	if t.events != nil {
		*changed = *t.events
	}
	changed[counter-firstExplained], t.events = e, changed
}

// Account returns the tally in the form of the API, without a problem.
func (t Tally) Account() api.Account {
	a := api.Account{Lookups: t.lookups}
	for n, o := range Outcomes(&a) {
		counter := pipeline.Outcome(n)
		e := t.event(counter)
		*o = api.RecordOutcome{Records: t.counts[n], LastAt: e.at.UTC().Truncate(time.Millisecond), LastStage: e.stage, LastReason: e.reason}
		if counter != discarded {
			a.Records += o.Records
		}
	}
	return a
}

// Outcomes returns the counters of an account, in the order of a tally.
func Outcomes(a *api.Account) []*api.RecordOutcome {
	return []*api.RecordOutcome{&a.Filtered, &a.Absorbed, &a.Stored, &a.DeadLettered, &a.Rejected, &a.Failed, &a.Missed, &a.Discarded}
}

// StageName names the stage of a fault for users.
func StageName(f *pipeline.Fault) string {
	return Clip(fmt.Sprintf("stage %d (%s)", f.Stage, f.Module))
}

// Clip shortens a module's text to a length that may be stored.
func Clip(text string) string { return ClipTo(text, maxTextBytes) }

// ClipTo is Clip with another limit.
func ClipTo(text string, maxBytes int) string {
	const more = "..."
	if text = strings.ToValidUTF8(text, "?"); len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes-len(more)], "") + more
}
