package setups

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// flow is a set-up whose steps are deployed together, by wasmill apply. Its steps form a tree below each input, so a record
// reaches a topic at most once.
type flow struct {
	topics    []*topic  // those that the manifests declare
	streams   []*stream // of events
	rows      *stream
	manifests []manifest
	outlets   []*outlet
	windows   *topic  // the results of the windows; may be nil
	totals    *totals // may be nil
	pairs     *pairs  // may be nil
	sums      *topic  // the totals of the table's rows; may be nil
	rounds    []flowRound

	aggregations []*aggregation

	// defaults means that the manifests name no setting that has a safe default, and that some events are irregular.
	defaults bool
}

// stream is a topic that gets records from outside the flow.
type stream struct {
	*topic
	entry string
}

// The ways in which a stream enters the flow.
const (
	byProducer = "producer"
	byLink     = "link"
	byWebhook  = "webhook"
)

// manifest is a version of the flow.
type manifest struct {
	steps     []step // each after the steps that feed it
	batchSize int    // of the sinks
}

// step is a write pipeline, view or derivation.
type step struct {
	*role
	name    string
	start   string
	actions []action
	absent  bool // from this manifest
}

func (s step) uses(module string) bool {
	return slices.ContainsFunc(s.actions, func(a action) bool { return a.Module == module })
}

// role is the part of a step that all manifests share.
type role struct {
	place          *place
	source, output *topic
	second         *topic // the other input of a stream join
	draw           func(version int) []action
	fills          bool // it lies between the rows and the table
	optional       bool
}

// flowRound sends two phases of traffic around one change. Everything is compared at its end.
type flowRound struct {
	flowChange
	first, second traffic
	closes        bool // all windows of earlier rounds are closed at its end
}

type traffic struct {
	producer string
	batches  []flowBatch
}

// flowBatch is written in one request or transaction, unless its stream is a webhook.
type flowBatch struct {
	stream *stream
	items  []item
	abort  bool
}

type flowGenerator struct {
	*generator
	*flow
	steps      []step
	lookups    *topic
	tombstones bool     // the rows can have them
	events     []*topic // the topics that a step may read
	timed      []*topic // outputs of derivations whose watermark follows the streams
}

const (
	roundsPerFlow = 4
	defaultGrace  = 10 * time.Second
	namedGrace    = 2 * time.Hour
	// leap is a gap in event time that closes all earlier windows.
	leap = 2 * namedGrace
)

// grace exceeds the event time of a round, so that a partition that is idle by chance makes no record late.
func (f *flow) grace() time.Duration {
	if f.defaults {
		return defaultGrace
	}
	return namedGrace
}

// windowSettings returns the config of an aggregate by user.
func (f *flow) windowSettings(settings string) string {
	if !f.defaults {
		settings += fmt.Sprintf(`,"grace":"%dms"`, namedGrace.Milliseconds())
	}
	return `{"by":"value.user",` + settings + "}"
}

// generateFlow gives three of five consecutive seeds the default settings.
func generateFlow(seed uint64) *setup {
	g := drawFlow(seed)
	g.addSums()
	return g.setup
}

// generateFlowForReversion omits the steps that are younger than the seeds of reversions.
func generateFlowForReversion(seed uint64) *setup { return drawFlow(seed).setup }

func drawFlow(seed uint64) *flowGenerator {
	s := &setup{seed: seed, name: fmt.Sprint("f", seed), kinds: map[string]bool{}, source: &topic{}, flow: &flow{defaults: (seed+1)%5 >= 2}}
	base := &generator{Rand: rand.New(rand.NewPCG(seed, 1)), setup: s, partitions: map[*topic]int32{}, clock: firstEventTime}
	g := &flowGenerator{generator: base, flow: s.flow}
	s.secret = cardNumber(base)
	g.addRows()
	g.addEvents()
	g.addOutlets()
	g.manifests = []manifest{{steps: g.steps, batchSize: 5}}
	for _, t := range g.flow.topics {
		g.partitions[t] = t.partitions
	}
	for _, s := range g.linked() {
		g.partitions[s.topic] = s.partitions
	}
	for range roundsPerFlow {
		g.addRound()
	}
	if g.windows != nil {
		g.addClosingRound()
	}
	g.addTotals()
	g.addPairs()
	g.addAggregations()
	if g.defaults {
		g.addIrregularEvents()
	}
	g.assignBits()
	return g
}

// eventBatches returns the batches of a phase that do not hold rows.
func (f *flow) eventBatches(t traffic) []flowBatch {
	return those(t.batches, func(b flowBatch) bool { return b.stream != f.rows })
}

func (g *flowGenerator) assignBits() {
	members := map[window]int{}
	for _, r := range g.flow.rounds {
		for _, b := range slices.Concat(g.eventBatches(r.first), g.eventBatches(r.second)) {
			for i, e := range b.items {
				b.items[i].Bit = 1 << members[e.window()]
				members[e.window()]++
			}
		}
	}
}

func (g *flowGenerator) chance(oneIn int) bool { return g.IntN(oneIn) == 0 }

// sometimes draws whether the flow has a kind.
func (g *flowGenerator) sometimes(oneIn int, kind string) bool {
	has := g.chance(oneIn)
	if has {
		g.kinds[kind] = true
	}
	return has
}

func (g *flowGenerator) topic() *topic {
	t := &topic{name: fmt.Sprint(g.name, "-t", len(g.flow.topics)), partitions: 1 + g.Int32N(3), config: map[string]string{}}
	g.flow.topics = append(g.flow.topics, t)
	return t
}

func (g *flowGenerator) stream(content string) *stream {
	s := &stream{entry: oneOf(g.generator, []string{byProducer, byProducer, byLink, byLink, byWebhook})}
	g.kinds[content+" by "+s.entry] = true
	if s.entry == byLink {
		s.topic = &topic{name: fmt.Sprint(g.name, "-", content, len(g.streams)), partitions: 1 + g.Int32N(3), config: map[string]string{}}
	} else {
		s.topic = g.topic()
	}
	return s
}

// add gives a role its first step. draw gets the stage that marks the records with the version of the step.
func (g *flowGenerator) add(r *role, draw func(mark action) []action) {
	slot := string(rune('a' + len(g.steps)))
	r.draw = func(version int) []action { return draw(markAction(slot, version)) }
	name := g.name + "-" + slot
	if r.place != inDerivation {
		name = r.output.name
	}
	g.steps = append(g.steps, step{role: r, name: name, start: "earliest", actions: r.draw(0)})
}

// keepsState gives the source of a stateful step several partitions. The step is then repartitioned, and does not prevent
// the addition of partitions.
func keepsState(source *topic) { source.partitions = max(source.partitions, 2) }

// addRows adds the table, and up to two derivations that fill it.
func (g *flowGenerator) addRows() {
	g.rows = g.stream("rows")
	g.lookups, g.tombstones = g.rows.topic, g.rows.entry != byWebhook
	fillers := g.IntN(3)
	g.kinds[fmt.Sprint(fillers, " fillers")] = true
	for range fillers {
		var rest []action
		if g.sometimes(4, "repartitioned filler") {
			rest = append(rest, uniqueAction())
			keepsState(g.lookups)
		}
		if g.sometimes(4, "rekey in a filler") {
			rest, g.tombstones = append(rest, rekeyAction()), false
		}
		r := &role{place: inDerivation, source: g.lookups, output: g.topic(), fills: true}
		g.add(r, func(mark action) []action { return append([]action{mark}, rest...) })
		g.lookups = r.output
	}
	g.lookups.config["cleanup.policy"] = "compact"
}

// addEvents adds a chain of two derivations, a second stream that may merge into it, and branches.
func (g *flowGenerator) addEvents() {
	merged := g.topic()
	for i := range 1 + g.IntN(2) {
		s := g.stream("events")
		g.streams = append(g.streams, s)
		g.events, g.timed = append(g.events, s.topic), append(g.timed, s.topic)
		if s.entry != byLink && g.sometimes(2, "pipeline behind a "+s.entry) {
			side := g.side(false)
			g.add(&role{place: inPipeline, source: s.topic, output: s.topic}, func(mark action) []action {
				return slices.Concat([]action{mark}, g.filters(), side())
			})
		}
		g.derive(s.topic, merged, false)
		if i > 0 {
			g.kinds["merged streams"] = true
		}
	}
	g.derive(merged, g.topic(), true)
	for range g.IntN(3) {
		g.derive(oneOf(g.generator, g.events), g.topic(), false)
	}
	webhook := slices.ContainsFunc(g.streams, func(s *stream) bool { return s.entry == byWebhook })
	if !webhook && !g.chance(4) { // a webhook's timestamp is the time of its arrival
		g.addWindows()
	}
	if g.sometimes(2, "optional step") {
		r := &role{place: inDerivation, source: oneOf(g.generator, g.events), output: g.topic(), optional: true}
		g.add(r, func(mark action) []action { return []action{mark} })
		g.steps[len(g.steps)-1].absent = g.chance(2)
		g.outlets = append(g.outlets, &outlet{kind: "HTTP consumer", source: r.output, stored: r.output})
	}
}

func (g *flowGenerator) derive(source, output *topic, joins bool) {
	timed := slices.Contains(g.timed, source)
	side := g.side(timed)
	var fixed []action
	if g.sometimes(4, "repartitioned step") {
		fixed = append(fixed, uniqueAction())
		keepsState(source)
	}
	if g.sometimes(4, "rekey in a step") {
		fixed = append(fixed, rekeyAction())
	}
	g.add(&role{place: inDerivation, source: source, output: output}, func(mark action) []action {
		actions := slices.Concat([]action{mark}, g.filters(), side(), fixed)
		if joins || g.chance(4) {
			actions = slices.Insert(actions, g.IntN(len(actions)+1), joinAction(g.lookups))
		}
		return actions
	})
	if !slices.Contains(g.events, output) {
		g.events = append(g.events, output)
	}
	if timed {
		g.timed = append(g.timed, output)
	}
}

func (g *flowGenerator) filters() []action {
	if g.chance(2) {
		return nil
	}
	return []action{filterAction(g.span())}
}

// side gives some steps a second destination, and returns the generator of its stage.
func (g *flowGenerator) side(timed bool) func() []action {
	if !g.chance(3) {
		return func() []action { return nil }
	}
	fitting := maps.Clone(diversions)
	if g.defaults {
		delete(fitting, "dead letters")
	}
	_, divert := pick(g.generator, fitting)
	to := g.topic()
	if g.events = append(g.events, to); timed {
		g.timed = append(g.timed, to)
	}
	return func() []action {
		s := g.span()
		s.to = min(s.to+maxN/4, maxN)
		return []action{divert(s, to)}
	}
}

func (g *flowGenerator) addWindows() {
	source := oneOf(g.generator, those(g.timed, func(t *topic) bool {
		return slices.ContainsFunc(g.steps, func(s step) bool { return s.place == inDerivation && s.output == t })
	}))
	keepsState(source)
	g.windows, g.kinds["windows by a field"] = g.topic(), true
	g.add(&role{place: inDerivation, source: source, output: g.windows}, func(action) []action {
		return append(g.filters(), g.windowAction())
	})
}

// addOutlets observes every topic of events that no step reads, and some others.
func (g *flowGenerator) addOutlets() {
	for _, t := range g.events {
		read := slices.ContainsFunc(g.steps, func(s step) bool {
			return s.place == inDerivation && s.source == t && s.output != g.windows && !s.optional
		})
		if read && !g.chance(4) {
			continue
		}
		o := &outlet{source: t, stored: t}
		o.kind, _ = pick(g.generator, outletKinds)
		if g.sometimes(4, "outlet behind a view") {
			o.source = &topic{name: t.name + "-view"}
			g.add(&role{place: inView, source: t, output: o.source}, func(mark action) []action { return append(g.filters(), mark) })
		}
		g.outlets = append(g.outlets, o)
	}
}

func (g *flowGenerator) latest() manifest { return g.manifests[len(g.manifests)-1] }

// addManifest changes about half of the steps, and returns the index of the new manifest. Views stay as they are, because
// their new stages would also apply to the records of earlier manifests. So do the windows, for which apply allows that.
func (g *flowGenerator) addManifest() int {
	version := len(g.manifests)
	m := manifest{steps: slices.Clone(g.latest().steps), batchSize: g.latest().batchSize + g.IntN(2)}
	certain := slices.IndexFunc(m.steps, func(s step) bool { return !s.fills })
	for i := range m.steps {
		s := &m.steps[i]
		switch {
		case s.place == inView || i != certain && g.chance(2) || s.output == g.windows:
			continue
		case s.optional:
			s.absent, s.start = !s.absent, "latest"
			g.kinds[map[bool]string{false: "add a step", true: "remove a step"}[s.absent]] = true
		case s.place == inDerivation && g.sometimes(6, "replace a step"):
			s.name, s.start = fmt.Sprint(s.name, version), "latest"
		}
		s.actions = s.draw(version)
	}
	g.manifests = append(g.manifests, m)
	return version
}

func (g *flowGenerator) addRound() {
	var r flowRound
	name := pickFitting(g.generator, flowChanges, func(plan func(*flowGenerator) *flowChange) bool {
		c := plan(g)
		if c != nil {
			r.flowChange = *c
		}
		return c != nil
	})
	r.text = strings.TrimSpace(name + " " + r.text)
	g.leap()
	r.first = g.traffic(2, 0)
	if r.leaps {
		g.leap()
	}
	r.second = g.traffic(4, 0)
	g.flow.rounds = append(g.flow.rounds, r)
}

// leap ends shortly before a window does, so that even a short round has events in two windows.
func (g *flowGenerator) leap() {
	g.clock += leap.Milliseconds()
	g.clock += windowMS - g.clock%windowMS - defaultGrace.Milliseconds()/10
}

// addClosingRound sends events that pass all filters, late enough to close all earlier windows. Without an idle timeout, each
// partition needs one.
func (g *flowGenerator) addClosingRound() {
	g.leap()
	t := g.traffic(1, maxN)
	if g.defaults {
		for _, s := range g.streams {
			b := flowBatch{stream: s}
			for range g.partitions[s.topic] {
				e := g.item(s, maxN+1)
				e.scattered = true
				b.items = append(b.items, e)
			}
			t.batches = append(t.batches, b)
		}
	}
	g.addFinalRound("close the windows", t)
}

func (g *flowGenerator) addFinalRound(text string, t traffic) {
	send := func(r *flowRun, first, _ traffic) { r.send(first) }
	g.flow.rounds = append(g.flow.rounds, flowRound{first: t, closes: true, flowChange: flowChange{text: text, play: send}})
}

// traffic draws a number of batches for each stream. Events follow the rows that they must see at once.
func (g *flowGenerator) traffic(batches int, leastN int64) (t traffic) {
	t.producer, _ = pick(g.generator, producers)
	for range batches {
		for _, s := range append([]*stream{g.rows}, g.streams...) {
			b := flowBatch{stream: s, abort: leastN == 0 && s.entry != byWebhook && producers[t.producer].transactional && g.chance(5)}
			for range 2 + g.IntN(5) {
				b.items = append(b.items, g.item(s, leastN+1+g.Int64N(maxN)))
			}
			t.batches = append(t.batches, b)
		}
	}
	return t
}

func (g *flowGenerator) item(s *stream, n int64) item {
	g.generator.events++
	g.clock += 1 + g.Int64N(60_000)/int64(namedGrace/g.grace())
	e := item{
		ID: g.generator.events, Shop: fmt.Sprint("shop", g.IntN(shops)), User: fmt.Sprint("user", g.IntN(3)), N: n, Card: g.secret,
		Key: fmt.Sprint("key", g.IntN(keys)), time: g.clock, Marks: map[string]string{},
	}
	for i := range g.steps {
		e.Marks[string(rune('a'+i))] = ""
	}
	if s == g.rows {
		e.Key, e.deleted = e.Shop, g.tombstones && g.chance(6)
	}
	return e
}
