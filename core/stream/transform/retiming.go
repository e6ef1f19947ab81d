package transform

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/interpreter"
)

// The watermark of new timestamps is the greatest one so far, which holds only for records in the order of one original
// partition. Once partitions are mixed, the fastest one makes the records of the others late.

const retimingRemedy = "set the timestamp in the first derivation of the flow, before its first stateful stage"

// RetimingWarning describes a stage that sets timestamps after partitions have been mixed, if that can make records late
// in d or after it. It is empty otherwise. It names no other derivation, which the caller may not be allowed to see.
func (p Placement) RetimingWarning(ctx context.Context, d *metadata.Derivation) string {
	all, _ := p.Loader.describeAll(ctx, p.Image, d.Stages) // the derivation reports a module that is unavailable
	stages, node := shuffleStages(all), flow.Derivation.Named(d.Name)
	usesTime := func(n flow.Node) bool { return p.ReachesStreamTime(ctx, n) }
	if at := p.retimesMixed(ctx, d, all); at >= 0 &&
		(shuffle.UsesTime(stages[at+1:]) || slices.ContainsFunc(p.Graph.Downstream(certainly, node), usesTime)) {
		return fmt.Sprintf("stage %d sets timestamps after the records of several partitions have been mixed, so later windows "+
			"and joins can find records late; %s", at, retimingRemedy)
	}
	retimes := func(n flow.Node) bool {
		if n.Kind != flow.Derivation {
			return false
		}
		other := p.Image.Derivation(n.Name)
		described, _ := p.Loader.describeAll(ctx, p.Image, other.Stages)
		return p.retimesMixed(ctx, other, described) >= 0
	}
	if shuffle.UsesTime(stages) && slices.ContainsFunc(p.Graph.Upstream(certainly, node), retimes) {
		return "an upstream derivation sets timestamps after the records of several partitions have been mixed, so records " +
			"can be late here; " + retimingRemedy
	}
	return ""
}

// certainly selects the edges by which derivations and pipelines are known to pass records on.
func certainly(e flow.Edge) bool { return flow.Internal(e) && !e.Possible }

// retimesMixed returns the index of the first stage of d that sets the timestamps of mixed records, or -1.
func (p Placement) retimesMixed(ctx context.Context, d *metadata.Derivation, all steps) int {
	retimes := func(s step) bool { return s.SetsTimestamps || s.Is(builtin.Unknown) && p.scriptRetimes(ctx, s.sha256) }
	if !slices.ContainsFunc(all, retimes) {
		return -1
	}
	mixed := slices.ContainsFunc(d.Sources(), func(topic string) bool { return p.mixed(ctx, topic) })
	for i, s := range all {
		mixed = mixed || d.Shuffle != nil && d.Shuffle.Stage == i && p.Spread(d.Sources())
		if mixed && retimes(s) {
			return i
		}
		mixed = mixed && !s.timing().OnlyTimers // the results of a window are in time order
	}
	return -1
}

// emitsTimestamp matches a call of emit whose argument has the property timestamp, outside of up to three levels of nested braces.
var emitsTimestamp = regexp.MustCompile(`\bemit\s*\(\s*\{(([^{}]|\{([^{}]|\{([^{}]|\{[^{}]*\})*\})*\})*[,\n])?\s*["']?timestamp["']?\s*[:,}]`)

// passesTimestamp is the same for the keyword argument of Python, outside of up to three levels of nested parentheses.
var passesTimestamp = regexp.MustCompile(`\bemit\s*\((([^()]|\(([^()]|\(([^()]|\([^()]*\))*\))*\))*[,\n])?\s*timestamp\s*=[^=]`)

// scriptRetimes reports whether a module is a script whose text sets timestamps.
func (p Placement) scriptRetimes(ctx context.Context, hash string) bool {
	if found, known := p.Loader.retiming.Load(hash); known {
		return found.(bool)
	}
	wasm, err := p.Loader.Modules.Get(ctx, hash)
	if err != nil {
		return false
	}
	script, _ := interpreter.Script(wasm)
	found := emitsTimestamp.Match(script) || passesTimestamp.Match(script)
	p.Loader.retiming.Store(hash, found)
	return found
}

// mixed reports whether the flow writes the records of several partitions into one partition of a topic, or of one upstream.
func (p Placement) mixed(ctx context.Context, topic string) bool {
	keeps := p.keepsNumbers(ctx, "", 0)
	topics := append(topicNames(p.Graph.Upstream(certainly, flow.Topic.Named(topic))), topic)
	return slices.ContainsFunc(topics, func(name string) bool {
		writers := slices.DeleteFunc(p.Graph.Writers(name), func(e flow.Edge) bool {
			return e.Possible || e.Kind == flow.DeadLetter || e.From.Kind != flow.Derivation && e.From.Kind != flow.Pipeline
		})
		return slices.ContainsFunc(writers, func(e flow.Edge) bool {
			sources := []string{e.From.Name}
			if e.From.Kind == flow.Derivation {
				sources = p.Image.Derivation(e.From.Name).Sources()
			}
			return e.From != writers[0].From || p.Spread(sources) && !(keeps(e) && slices.ContainsFunc(p.Graph.Into(e.From), keeps))
		})
	})
}
