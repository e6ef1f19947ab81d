package setups

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// setup is everything that a seed decides: the resources, and the records and change of each round. A run consumes it.
type setup struct {
	seed    uint64
	name    string // the prefix of its resources
	format  format
	schemas []schema
	secret  string
	source  *topic // the topic that producers write to
	topics  []*topic
	table   *lookupTable // may be nil
	encoded *topic       // the output that has an encoding; may be nil
	nodes   []*node      // each after the node that writes its source
	rounds  []*round
	tiered  bool            // its topics are, except the compacted ones
	kinds   map[string]bool // the table entries that it uses
	flow    *flow           // if it is not nil, it replaces the topics, nodes and rounds
}

// topic is a topic, or the records that a view returns. At most one node writes to it.
type topic struct {
	name       string
	partitions int32
	config     map[string]string
	redacted   bool      // it lies behind a redaction
	results    bool      // it holds the results of windows, not events
	encoding   *encoding // nil if it has the format of the set-up

	log     [][]record // all records that were read, by partition
	fresh   []record   // those of this round
	grownAt tick       // by when partitions were last added in this round, or 0
}

func (t *topic) compacted() bool { return t.config["cleanup.policy"] == "compact" }

// node is a write pipeline, view or derivation.
type node struct {
	name            string
	place           *place
	source, output  *topic // the same topic for a pipeline
	routed, letters *topic // nil unless a stage of some version needs them
	stages          []*stage
	draw            func() []*stage // generates a version
	replayable      bool            // its versions differ only in the span that the validation rejects

	versions  []*version // those that the inputs of this round may have met
	state     map[string]bool
	tally     tally
	replayed  []input // the dead letters that this round has replayed
	done      int     // the number of dead letters that later replays skip
	marked    []int64 // the offsets of the dead letters that were replayed to the output
	skipped   string  // the id of the event that a user has skipped last
	discarded int64   // the count in its account after the previous round
}

func (n *node) destinations() []*topic {
	return slices.DeleteFunc([]*topic{n.output, n.routed, n.letters}, func(t *topic) bool { return t == nil })
}

// round sends batches while one change is made. Everything is compared at its end.
type round struct {
	producer, consumer string
	batches            []batch
	change
	changeAt int // the index of the batch that starts with the change
}

type batch struct {
	records []record
	abort   bool
	rows    []rowWrite // are written at the same time
}

// table lists the kinds of something by name.
type table[T any] map[string]T

func (t table[T]) names() []string { return slices.Sorted(maps.Keys(t)) }

// generator makes a set-up. Its choices depend only on the seed.
type generator struct {
	*rand.Rand
	*setup
	stageKinds table[drawStage]
	readable   []*topic // the topics that a branch may read
	splitter   *node
	partitions map[*topic]int32 // after the rounds so far
	events     int
	clock      int64 // the last event time
}

// pick draws a table entry and records its use.
func pick[T any](g *generator, t table[T]) (string, T) {
	name := oneOf(g, t.names())
	g.kinds[name] = true
	return name, t[name]
}

// pickFitting tries random table entries until one fits.
func pickFitting[T any](g *generator, t table[T], fits func(T) bool) string {
	for {
		if name := oneOf(g, t.names()); fits(t[name]) {
			g.kinds[name] = true
			return name
		}
	}
}

// oneOf returns a random element, or the zero value if there is none.
func oneOf[T any](g *generator, list []T) (element T) {
	if len(list) > 0 {
		element = list[g.IntN(len(list))]
	}
	return element
}

func those[T any](list []T, wanted func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(element T) bool { return !wanted(element) })
}

const (
	roundsPerSetup  = 5
	batchesPerRound = 5
	keys, shops     = 6, 4
	firstEventTime  = 1_500_000_000_000
	lastEventTime   = 1_600_000_000_000
)

// generate adds tiered storage to every third set-up, a lookup table to every fourth, and a change of the format to every
// fifth.
func generate(seed uint64) *setup { return generateWith(stageKinds, seed) }

func generateWith(stages table[drawStage], seed uint64) *setup {
	s := &setup{seed: seed, name: fmt.Sprint("s", seed), kinds: map[string]bool{}}
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), setup: s, stageKinds: stages, partitions: map[*topic]int32{}, clock: firstEventTime}
	_, s.format = pick(g, formats)
	s.schemas, s.secret = []schema{{name: s.name, card: "card"}}, cardNumber(g)
	s.source = g.eventTopic(s.name, false)
	if s.format.schema != nil && g.IntN(2) == 0 {
		s.source.config["value.schema.subject"] = s.subject()
	}
	if seed%4 == 1 {
		g.addTable()
	}
	_, addPipeline := pick(g, pipelines)
	addPipeline(g)
	for range 2 + g.IntN(2) {
		source := oneOf(g, g.readable)
		pickFitting(g, branches, func(add func(*generator, *topic) bool) bool { return add(g, source) })
	}
	if seed%5 == 4 {
		g.addEncoder()
	}
	for range roundsPerSetup {
		g.addRound()
	}
	if s.hasWindows() {
		g.addClosingRound()
	}
	if seed%3 == 1 {
		g.addTiering()
	}
	return s
}

func (s *setup) hasWindows() bool {
	return slices.ContainsFunc(s.topics, func(t *topic) bool { return t.results })
}

func (s *setup) formatName() string {
	return those(formats.names(), func(name string) bool { return s.kinds[name] })[0]
}

func (s *setup) subject() string { return s.name + "-value" }

// cardNumber returns 16 digits with a Luhn check digit.
func cardNumber(g *generator) string {
	digits, sum := fmt.Sprintf("4%014d", g.Int64N(1e14)), 0
	for i, c := range digits {
		d := int(c-'0') * (2 - i%2)
		sum += d/10 + d%10
	}
	return digits + strconv.Itoa((10-sum%10)%10)
}

// pipelines are the kinds of write pipeline that the source topic can have.
var pipelines = table[func(*generator)]{
	"no pipeline":          func(*generator) {},
	"pipeline":             func(g *generator) { g.mixed(g.node(inPipeline, g.source, g.source)) },
	"pipeline with replay": func(g *generator) { g.replayable(g.node(inPipeline, g.source, g.source)) },
}

// branches add readers to a topic. They return false if they do not fit the set-up.
var branches = table[func(*generator, *topic) bool]{
	"view": func(g *generator, source *topic) bool {
		g.mixed(g.node(inView, source, &topic{name: g.nextName(), redacted: source.redacted}))
		return true
	},
	"derivation": func(g *generator, source *topic) bool {
		g.mixed(g.derivation(source))
		return true
	},
	"derivation with replay": func(g *generator, source *topic) bool {
		if g.hasWindows() {
			return false
		}
		g.replayable(g.derivation(source))
		return true
	},
	"unique": func(g *generator, source *topic) bool {
		g.mixed(g.derivation(source), uniqueStage())
		return true
	},
	"windows": func(g *generator, source *topic) bool {
		if slices.ContainsFunc(g.nodes, isReplayable) || g.table != nil {
			return false // a replayed record has the current time, which would close all windows; a lookup hides the closing events
		}
		rekey := g.derivation(source)
		g.mixed(rekey, rekeyStage())
		results := g.topic(g.nextName(), 1+g.Int32N(3))
		results.results = true
		g.node(inDerivation, rekey.output, results).start(func() []*stage {
			return []*stage{filterOut(span{}), aggregateStage()}[g.IntN(2):] // the state must follow the stage
		})
		return true
	},
	"pii without decoding": func(g *generator, source *topic) bool {
		if g.format.schema == nil || source.redacted {
			return false
		}
		n := g.node(inDerivation, source, g.topic(g.nextName(), 1))
		s := piiStage(g, n)
		s.undecoded, s.onError, n.output.redacted = true, client.OnErrorDrop, true
		s.apply = func(*trial, message) ([]message, outcome) { return nil, rejected }
		n.start(func() []*stage { return []*stage{s} })
		return true
	},
}

func (g *generator) nextName() string { return fmt.Sprintf("%s-%c", g.name, 'a'+len(g.nodes)) }

func (g *generator) topic(name string, partitions int32) *topic {
	t := &topic{name: name, partitions: partitions, config: map[string]string{}}
	g.topics, g.partitions[t] = append(g.topics, t), partitions
	return t
}

// eventTopic adds a topic that later branches may read.
func (g *generator) eventTopic(name string, redacted bool) *topic {
	t := g.topic(name, 1+g.Int32N(3))
	if t.redacted = redacted; g.IntN(4) == 0 {
		t.config = map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "min.compaction.lag.ms": day}
	}
	g.readable = append(g.readable, t)
	return t
}

func (g *generator) node(p *place, source, output *topic) *node {
	n := &node{name: output.name, place: p, source: source, output: output}
	g.nodes = append(g.nodes, n)
	return n
}

func (g *generator) derivation(source *topic) *node {
	if source != g.source {
		g.kinds["chain of derivations"] = true
	}
	return g.node(inDerivation, source, g.eventTopic(g.nextName(), source.redacted))
}

func (n *node) start(draw func() []*stage) { n.draw, n.stages = draw, draw() }

// mixed gives a node versions with random stages, between an optional redaction and the given last stages.
func (g *generator) mixed(n *node, last ...*stage) {
	first := g.redaction(n)
	n.start(func() []*stage { return slices.Concat(first, g.withLookup(n, g.someStages(n, 1+g.IntN(3))), last) })
}

// replayable gives a node versions that differ only in their last stage, so that its dead letters can resume.
func (g *generator) replayable(n *node) {
	n.replayable = true
	before := slices.Concat(g.redaction(n), g.someStages(n, 1), []*stage{hashStage(g, n)})
	n.start(func() []*stage { return append(slices.Clone(before), rejectIn(g.span(), g.deadLetters(n))) })
}

// redaction returns a redaction for half of the nodes that get the secret.
func (g *generator) redaction(n *node) []*stage {
	if n.source.redacted || g.IntN(2) == 0 {
		return nil
	}
	_, draw := pick(g, redactions)
	n.output.redacted = true
	return []*stage{draw(g, n)}
}

// someStages draws stages with different modules, so that no two outputs of a record are equal.
func (g *generator) someStages(n *node, count int) (stages []*stage) {
	for range count {
		name := pickFitting(g, g.stageKinds, func(draw drawStage) bool {
			s := draw(g, n)
			if s == nil || slices.ContainsFunc(stages, func(other *stage) bool { return other.module == s.module }) {
				return false
			}
			stages = append(stages, s)
			return true
		})
		g.kinds[name+" in a "+n.place.name] = true
	}
	return stages
}

func (g *generator) addRound() {
	r := &round{changeAt: 1 + g.IntN(batchesPerRound-2)}
	r.producer, _ = pick(g, producers)
	r.consumer, _ = pick(g, consumers)
	partitions, schemas := g.partitions[g.source], len(g.schemas)
	name := pickFitting(g, changes, func(plan func(*generator) *change) bool {
		c := plan(g)
		if c != nil {
			r.change = *c
		}
		return c != nil
	})
	r.text = strings.TrimSpace(name + " " + r.text)
	for i := range batchesPerRound {
		if i == r.changeAt {
			schemas = len(g.schemas)
		}
		b := batch{abort: producers[r.producer].transactional && g.IntN(4) == 0}
		if b.abort {
			g.kinds["aborted "+r.producer] = true
		}
		if g.table != nil {
			b.rows = g.rowWrites()
		}
		for range 1 + g.IntN(16) {
			key := g.Int32N(keys)
			g.clock += g.Int64N(60_000)
			version := max(schemas-1-g.IntN(3)/2, 0) // some producers still have the previous schema
			b.records = append(b.records, g.record(key, key%partitions, version, 1+g.Int64N(maxN)))
		}
		r.batches = append(r.batches, b)
	}
	g.rounds = append(g.rounds, r)
}

// addClosingRound sends an event of each shop through each source partition, late enough to close all earlier windows.
func (g *generator) addClosingRound() {
	var b batch
	g.clock += 3 * windowMS
	for partition := range g.partitions[g.source] {
		for shop := range shops {
			r := g.record(partition, partition, 0, maxN+1+int64(len(b.records)))
			r.Event.Shop, r.Event.Parts = fmt.Sprint("shop", shop), r.Event.Parts[:1]
			r.Event.Parts[0].Shop, r.Event.Parts[0].N = r.Event.Shop, r.Event.N
			b.records = append(b.records, r)
		}
	}
	g.rounds = append(g.rounds, &round{producer: "HTTP producer", consumer: "HTTP consumer", batches: []batch{b}, change: change{text: "close the windows"}})
}

func (g *generator) record(key, partition int32, version int, n int64) record {
	g.events++
	e := g.event(strconv.Itoa(g.events), version, n)
	for i := range 1 + g.IntN(3) {
		e.Parts = append(e.Parts, g.event(fmt.Sprint(e.ID, ".", i), version, 1+g.Int64N(maxN)))
	}
	return record{partition: partition, message: message{Key: fmt.Sprint("key", key), Time: g.clock, Schema: version, Event: e}}
}

// event returns an event without parts. In Avro, the length of Order is a letter that directly follows the secret.
func (g *generator) event(id string, version int, n int64) event {
	e := event{
		ID: id, User: fmt.Sprint("user", g.IntN(5)), Shop: fmt.Sprint("shop", g.IntN(shops)), Card: g.secret,
		Order: "c6eaf7e2-fe4f-40bf-a80e-9700956de282", N: n,
	}
	if g.schemas[version].note {
		e.Note = "note"
	}
	return e
}

// String describes the set-up. Call it before the run, which changes the partition counts.
func (s *setup) String() string {
	if s.flow != nil {
		return s.flow.String()
	}
	var text strings.Builder
	fmt.Fprintf(&text, "format %s, secret %s\n", s.formatName(), s.secret)
	for _, t := range s.topics {
		fmt.Fprintf(&text, "topic %s, %d partitions, %v\n", t.name, t.partitions, t.config)
	}
	for _, n := range s.nodes {
		fmt.Fprintf(&text, "%s %s of %s%s\n", n.place.name, n.name, n.source.name, describe(n.stages))
	}
	for i, r := range s.rounds {
		fmt.Fprintf(&text, "round %d, %s, %s: %s\n", i, r.producer, r.consumer, r.text)
	}
	return text.String()
}

func describe(stages []*stage) (text string) {
	for _, s := range stages {
		text += strings.TrimRight(fmt.Sprintf("\n\t%s %s %s%s", s.module, s.config, s.onError, s.encode), " ")
	}
	return text
}
