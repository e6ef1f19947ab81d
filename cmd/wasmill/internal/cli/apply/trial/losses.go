package trial

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

// cause is a step of a test.
type cause struct {
	at      manifest.Position
	subject string     // how a message refers to what the step has sent
	record  api.Record // empty unless the step is one input record
}

// loss is a record that a stage did not pass on to its main output.
type loss struct {
	cause
	node flow.Node
	fate string // such as "was filtered by stage 0 (filter@1) of derivation large"
}

// counts are the counters of a pipeline, view or derivation.
type counts struct {
	stages  []api.Stage
	stats   []api.StageStats
	account *api.Account
}

// noteLosses attributes the change in the counters of a node to a step.
func (r *run) noteLosses(ctx context.Context, c cause, node flow.Node, after counts) error {
	before, stages := r.counts[node], after.stages
	before.account, after.account = cmp.Or(before.account, new(api.Account)), cmp.Or(after.account, new(api.Account))
	r.counts[node] = after
	add := func(format string, args ...any) {
		r.losses = append(r.losses, loss{c, node, fmt.Sprintf(format, args...)})
	}
	faulted := map[string]bool{}
	for _, f := range []struct {
		verb          string
		before, after api.RecordOutcome
	}{
		{"was dead-lettered by", before.account.DeadLettered, after.account.DeadLettered},
		{"was rejected by", before.account.Rejected, after.account.Rejected},
		{"failed in", before.account.Failed, after.account.Failed},
		{"was discarded by", before.account.Discarded, after.account.Discarded},
	} {
		if f.after.Records > f.before.Records && !faulted[f.after.LastStage] {
			faulted[f.after.LastStage] = true
			add("%s %s of %s: %s", f.verb, cmp.Or(f.after.LastStage, "the output"), node, f.after.LastReason)
		}
	}
	for i, s := range after.stats {
		if i < len(before.stats) {
			for n, count := range s.Counts() {
				*count -= *before.stats[i].Counts()[n]
			}
		}
		// Only a stage with state has an id that the broker assigned, and only such a stage can find a record late.
		stateful, late := s.Stage < len(stages) && stages[s.Stage].ID != "", false
		absorbed := stateful && after.account.Absorbed.Records > before.account.Absorbed.Records
		if stateful && s.Rejected+s.Routed+s.Dropped > 0 && (!absorbed || s.Records > 1) {
			var err error
			if late, err = r.countedLate(ctx, s.Module); err != nil {
				return err
			}
		}
		name, verb := fmt.Sprintf("stage %d (%s)", s.Stage, s.Module), "was"
		if late {
			verb = "was late, and was"
		}
		switch {
		case faulted[name]:
		case s.Routed > s.DeadLettered && s.Kept+s.Emitted < s.Records:
			add("%s routed to %s by %s of %s", verb, r.layout.routeOf(node), name, node)
		case s.Dropped == 0:
		case late:
			add("%s dropped by %s of %s", verb, name, node)
		case absorbed:
			add("was held in the state of %s of %s", name, node)
		case !stateful || after.account.Filtered.Records > before.account.Filtered.Records: // a timer without output is no loss
			add("was filtered by %s of %s", name, node)
		}
	}
	return nil
}

// routeOf names the destination of a node's routes.
func (l *layout) routeOf(node flow.Node) string {
	routes := slices.DeleteFunc(slices.Clone(l.From(node)), func(e flow.Edge) bool { return e.Kind != flow.Route })
	if len(routes) != 1 {
		return "another topic"
	}
	return routes[0].To.Name
}

// lateCounter matches the counter that a module raises for a late record.
var lateCounter = regexp.MustCompile(`(?m)^wasmill_module_guest\{module="([^"]*)",name="late"[^}]*\} (\S+)$`)

// countedLate reports whether a module has counted a late record since the last call.
func (t *Trial) countedLate(ctx context.Context, module string) (bool, error) {
	metrics, err := t.Broker.Metrics(ctx)
	before := t.late[module]
	for _, match := range lateCounter.FindAllSubmatch(metrics, -1) {
		if count, err := strconv.ParseFloat(string(match[2]), 64); err == nil && string(match[1]) == module {
			t.late[module] = int64(count)
		}
	}
	return t.late[module] > before, err
}

// maxLosses is how many losses are shown for one topic.
const maxLosses = 5

// explain adds what became of the records that could have reached a topic or view.
func (r *run) explain(ctx context.Context, at manifest.Position, name string, missing []*expected.Line) error {
	if view := flow.View.Named(name); slices.Contains(r.layout.Nodes(), view) {
		v, err := r.Broker.View(ctx, name)
		if err == nil {
			err = r.noteLosses(ctx, cause{at: at, subject: "a record"}, view, counts{v.Stages, v.Stats, v.Account})
		}
		if err != nil {
			return err
		}
	}
	path := r.layout.leadingTo(name)
	losses := slices.DeleteFunc(slices.Clone(r.losses), func(l loss) bool { return !slices.Contains(path, l.node) })
	words := map[string]bool{}
	for _, line := range missing {
		for _, w := range wordsOf(line.JSONRecord) {
			words[w] = true
		}
	}
	shared := func(l loss) int {
		return len(slices.DeleteFunc(wordsOf(l.record), func(w string) bool { return !words[w] }))
	}
	if len(losses) > maxLosses { // show the inputs that resemble the missing records most
		slices.SortStableFunc(losses, func(a, b loss) int { return shared(b) - shared(a) })
		r.failures.Add(at, "the stages before %s withheld %d records; the %d most similar ones are shown", name, len(losses), maxLosses)
	}
	for _, l := range losses[:min(len(losses), maxLosses)] {
		r.failures.Add(l.at, "%s %s", l.subject, l.fate)
	}
	for _, node := range path {
		if text, pending := r.timers[node]; pending {
			r.failures.Add(at, "%s", text)
		}
	}
	if !slices.ContainsFunc(path, func(n flow.Node) bool { return n.Kind != flow.Derivation && r.produced[n.Name] }) {
		r.failures.Add(at, "no declared output or route leads from an input of the test to %s", name)
	}
	return nil
}

var word = regexp.MustCompile(`[\pL\pN]+`)

func wordsOf(r api.Record) []string { return word.FindAllString(string(r.Key)+" "+string(r.Value), -1) }
