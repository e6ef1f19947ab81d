package setups

import (
	"fmt"
	"slices"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// flowChange is what happens in a round of a flow. play sends both phases of the round's traffic.
type flowChange struct {
	text  string
	leaps bool // the second phase is late enough to close the windows of the first
	play  func(r *flowRun, first, second traffic)
}

// flowChanges plan a change, or return nil if theirs does not fit the flow.
var flowChanges = table[func(*flowGenerator) *flowChange]{
	"apply":                  planApply,
	"kill apply":             planKilledApply,
	"apply with a backlog":   planApplyWithBacklog,
	"pause a filler":         func(g *flowGenerator) *flowChange { return planPause(g, true) },
	"pause a step":           func(g *flowGenerator) *flowChange { return planPause(g, false) },
	"pause the link":         planPauseLink,
	"add partitions":         planGrowth,
	"kill a broker":          func(g *flowGenerator) *flowChange { return planKill(g, false) },
	"kill the other cluster": func(g *flowGenerator) *flowChange { return planKill(g, true) },
}

func planApply(g *flowGenerator) *flowChange {
	version := g.addManifest()
	return &flowChange{text: fmt.Sprint("manifest ", version), play: func(r *flowRun, first, second traffic) {
		r.send(first)
		r.sendDuring(second, func(begin func()) { r.apply(version, begin) })
	}}
}

// planKilledApply kills the command shortly after it has requested the switch, and repeats it after the traffic.
func planKilledApply(g *flowGenerator) *flowChange {
	version, delay := g.addManifest(), time.Duration(g.IntN(50))*time.Millisecond
	return &flowChange{text: fmt.Sprintf("of manifest %d after %v", version, delay), play: func(r *flowRun, first, second traffic) {
		r.send(first)
		r.sendDuring(second, func(begin func()) {
			r.attemptApply(version, func(kill func()) {
				begin()
				time.AfterFunc(delay, kill)
			})
		})
		r.apply(version, func() {})
	}}
}

// planApplyWithBacklog keeps records inside the flow. The first attempt may therefore be refused.
func planApplyWithBacklog(g *flowGenerator) *flowChange {
	before := g.latest().derivations()
	version := g.addManifest()
	s := oneOf(g.generator, those(g.latest().derivations(), func(s step) bool {
		return slices.ContainsFunc(before, func(old step) bool { return old.name == s.name })
	}))
	return &flowChange{text: fmt.Sprintf("for %s, manifest %d", s.name, version), play: func(r *flowRun, first, second traffic) {
		r.pause(s.name, true)
		r.send(first)
		r.catchUp(s.name)
		r.attemptApply(version, func(func()) {}, "--drain-timeout", "1s")
		r.pause(s.name, false)
		r.sendDuring(second, func(begin func()) { r.apply(version, begin) })
	}}
}

func (m manifest) derivations() []step {
	return those(m.steps, func(s step) bool { return s.place == inDerivation && !s.absent })
}

func planPause(g *flowGenerator, filler bool) *flowChange {
	s := oneOf(g.generator, those(g.latest().derivations(), func(s step) bool { return s.fills == filler }))
	if s.role == nil {
		return nil
	}
	return &flowChange{text: s.name, leaps: true, play: func(r *flowRun, first, second traffic) {
		r.pause(s.name, true)
		r.sendPast(s.name, first, second)
		r.pause(s.name, false)
	}}
}

func planPauseLink(g *flowGenerator) *flowChange {
	if len(g.linked()) == 0 {
		return nil
	}
	// The short idle timeout tempts the windows to close if another stream continues. A join of a table behind the link would
	// stop that stream too.
	tempted := !g.defaults && len(g.streams) > 1 && (g.streams[0].entry == byLink) != (g.streams[1].entry == byLink) &&
		g.rows.entry != byLink && g.windows != nil &&
		g.latest().feeds(g.streams[0].topic, g.windows) && g.latest().feeds(g.streams[1].topic, g.windows)
	if tempted {
		g.kinds["windows of a paused link and another stream"] = true
	}
	if g.rows.entry == byLink {
		g.kinds["table behind a paused link"] = true
	}
	return &flowChange{leaps: true, play: func(r *flowRun, first, second traffic) {
		r.pauseLink(true)
		r.sendPast(r.linkName(), first, second)
		if tempted {
			r.awaitWindowsHeld(second.batches[0].items[0].time)
		}
		r.pauseLink(false)
	}}
}

// feeds reports whether the outputs of derivations lead from one topic to another.
func (m manifest) feeds(from, to *topic) bool {
	return from == to || slices.ContainsFunc(m.derivations(), func(s step) bool { return s.source == from && m.feeds(s.output, to) })
}

// planGrowth adds partitions to any topic. Its reader may be paused, so that old and new records wait side by side.
func planGrowth(g *flowGenerator) *flowChange {
	streams := g.inputs()
	t := oneOf(g.generator, slices.Concat(g.flow.topics, []*topic{g.rows.topic, g.lookups, g.streams[0].topic}))
	more, text := 1+g.Int32N(2), "to "+t.name
	if g.splitsRows(t, g.partitions[t]+more, g.latest().keyKeepers) {
		return nil
	}
	g.partitions[t] += more
	reader := oneOf(g.generator, those(g.latest().derivations(), func(s step) bool { return s.source == t && !g.chance(3) }))
	if reader.role != nil {
		text, g.kinds["add partitions before a backlog"] = text+" while "+reader.name+" is paused", true
	}
	return &flowChange{text: text, play: func(r *flowRun, first, second traffic) {
		if reader.role != nil {
			r.pause(reader.name, true)
			defer r.pause(reader.name, false)
		}
		r.send(first)
		if i := slices.IndexFunc(streams, func(s *stream) bool { return s.topic == t }); i >= 0 {
			r.origin(streams[i]).grow(t, more) // a producer that still used the old count would lose the order of its keys
			r.send(second)
			return
		}
		r.sendDuring(second, func(begin func()) {
			begin()
			r.grow(t, more)
		})
	}}
}

// keyKeepers returns the outputs of the derivations that read a topic and keep its keys.
func (m manifest) keyKeepers(source *topic) (outputs []*topic) {
	for _, s := range m.derivations() {
		if s.source == source && !s.uses("rekey") {
			outputs = append(outputs, s.output)
		}
	}
	return outputs
}

func (r *run) grow(t *topic, more int32) {
	t.partitions += more
	r.until("add partitions to "+t.name, func() error {
		_, err := r.client.AlterTopic(r.ctx, t.name, client.TopicChange{Partitions: t.partitions})
		return err
	})
}

func planKill(g *flowGenerator, other bool) *flowChange {
	if other && len(g.linked()) == 0 && !slices.ContainsFunc(g.outlets, func(o *outlet) bool { return o.kind == kafkaSink }) {
		return nil
	}
	number := g.IntN(3)
	return &flowChange{play: func(r *flowRun, first, second traffic) {
		victim := r.cluster
		if other {
			victim = victim.other
		}
		r.send(first)
		r.sendDuring(second, func(begin func()) {
			begin()
			victim.kill(r.run, number)
		})
	}}
}

func (r *flowRun) pause(derivation string, paused bool) {
	r.until("pause or resume "+derivation, func() error {
		_, err := r.client.AlterDerivation(r.ctx, derivation, client.DerivationChange{Paused: &paused})
		return err
	})
}

func (r *flowRun) pauseLink(paused bool) {
	links := r.client.Links()
	alter := links.Resume
	if paused {
		alter = links.Pause
	}
	r.until("pause or resume the link", func() error {
		_, err := alter(r.ctx, r.linkName())
		return err
	})
}

// sendPast lets the rest of the flow get as far as it can while a derivation or link is paused.
func (r *flowRun) sendPast(paused string, phases ...traffic) {
	for _, t := range phases {
		r.send(t)
		r.catchUp(paused)
	}
}
