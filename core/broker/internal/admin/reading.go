package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
)

// definition is a stored or proposed derivation, as far as its reading depends on it.
type definition struct {
	name, output string
	sources      []string
	stages       []describedStage
}

// chooseReading sets c.Reading, which is what the user has named so far, and c.Rows. It follows the assignment of c.Stateful.
//
// An update keeps the stored reading, or the stored misreading. To get the reading and the grouping of a new derivation for one
// that exists, as a rebuild does, call DerivationCommand on an image without it.
func (svc *Derivations) chooseReading(ctx context.Context, c *metadata.PutDerivation) error {
	g := svc.Topics.groupings(svc.Transforms.Loader.Image())
	d, err := g.proposed(ctx, c)
	if err != nil {
		return err
	}
	if !svc.Meta.Image().Upgraded() {
		switch c.Reading {
		case metadata.ReadsRows:
			return refuseBeforeUpgrade("derivation "+c.Name, "reads=rows")
		case metadata.ReadsEvents:
			c.Reading = ""
		}
		return nil
	}
	old := g.Image.Derivation(c.Name)
	if c.Reading == "" && old != nil {
		c.Reading = old.Reading
	}
	if c.Reading == "" && !g.misreads(ctx, old) {
		c.Reading, err = defaultReading(d.stages, g.surroundings(ctx, d))
	}
	if err == nil && c.Reading == metadata.ReadsRows {
		c.Rows, err = g.groupRows(ctx, d, c.Inputs)
	}
	if err != nil {
		return errcode.New(errcode.InvalidPipeline, "derivation %s: %w", c.Name, err)
	}
	return nil
}

func (g groupings) proposed(ctx context.Context, c *metadata.PutDerivation) (d definition, _ error) {
	resolved, err := g.Image.ResolveStages(abi.PlaceDerivation, c.Topic, c.Stages)
	if err != nil {
		return d, err
	}
	stages, err := g.describe(ctx, resolved)
	for i, s := range stages {
		stages[i].Stateful = slices.Contains(c.Stateful, metadata.ModuleRef(s.stored.Module, s.stored.Version))
		if s.SetsRows {
			return d, errcode.New(errcode.InvalidPipeline, "derivation %s: stage %d has the setting rows, which only the broker sets; "+
				"remove it, and set reads to rows", c.Name, i)
		}
	}
	return definition{c.Name, c.Output, c.Sources(), stages}, err
}

// storedStages returns nil if a module is unavailable, which the derivation reports.
func (g groupings) storedStages(ctx context.Context, d *metadata.Derivation) []describedStage {
	stages, _ := g.describe(ctx, d.Stages)
	stateful := g.statefulIn(ctx, d)
	for i, s := range stages {
		stages[i].Stateful = stateful(s.stored)
	}
	return stages
}

// misreads reports whether a derivation, which may be nil, reads events by default although a new one would not.
func (g groupings) misreads(ctx context.Context, m *metadata.Derivation) bool {
	if m == nil || m.Reading != "" || !g.Image.Upgraded() {
		return false
	}
	d := definition{m.Name, m.Output, m.Sources(), g.storedStages(ctx, m)}
	if !slices.ContainsFunc(d.stages, describedStage.needsOldRow) {
		return false
	}
	reading, err := defaultReading(d.stages, g.surroundings(ctx, d))
	return reading == metadata.ReadsRows || err != nil
}

// groupRows refuses a derivation that cannot read rows.
func (g groupings) groupRows(ctx context.Context, d definition, inputs []metadata.Input) (*metadata.RowGrouping, error) {
	traits := traitsOf(d.stages)
	if err := shuffle.CheckRows(traits); err != nil {
		return nil, err
	}
	if err := shuffle.CheckInputs(traits, inputs); err != nil {
		return nil, err
	}
	if table := g.ownTable(d); table != "" {
		return nil, fmt.Errorf("its results reach its own lookup table %s, so on rows they could change without end; set reads to events", table)
	}
	rows := shuffle.AnalyzeRows(traits)
	joins := slices.ContainsFunc(d.stages[:rows.Stage], describedStage.readsTables)
	if joins {
		rows.Members = g.neededMembers(d.stages)
	}
	for _, topic := range d.sources {
		if t := g.Image.Topic(topic); t != nil && t.Link != nil && joins {
			return nil, fmt.Errorf("topic %s is linked, so its rows cannot follow a lookup table; "+
				"derive a local copy first, or set reads to events", topic)
		}
		partitioners, _ := g.Partitioners(ctx, topic)
		rows.Scattered = rows.Scattered || partitioners > 1 || g.Scattered(ctx, topic)
	}
	return &rows, nil
}

// neededMembers returns the members of a source row on which the results of some stages depend, or nil for all.
func (g groupings) neededMembers(stages []describedStage) (needed []string) {
	for _, s := range slices.Backward(stages) {
		m := g.Image.Module(s.stored.Module, s.stored.Version)
		if m == nil || s.stored.Decodes() {
			needed = nil
		} else {
			needed = builtin.Needs(m.SHA256, s.stored.Config, needed)
		}
	}
	return needed
}

func (g groupings) surroundings(ctx context.Context, d definition) surroundings {
	return surroundings{
		sourceHoldsRows: g.holdRows(ctx, d.sources, map[string]bool{}),
		fillsTable:      g.reachTable(ctx, d.name, g.destinations(d)),
		readsOwnResults: g.ownTable(d) != "",
	}
}

// destinations returns the output and the named routes.
func (g groupings) destinations(d definition) []flow.Node {
	topics := []flow.Node{flow.Topic.Named(d.output)}
	for _, s := range d.stages {
		topics = append(topics, g.routes(s.stored, s.Plugin, d.output)...)
	}
	return topics
}

// holdRows reports whether each of some topics is compacted, or gets only rows from the flow. known has the earlier results.
func (g groupings) holdRows(ctx context.Context, topics []string, known map[string]bool) bool {
	for _, name := range topics {
		if _, seen := known[name]; !seen {
			known[name] = false // in a cycle
			t := g.Image.Topic(name)
			known[name] = t != nil && (t.Compacted() || g.getsRows(ctx, name, known))
		}
		if !known[name] {
			return false
		}
	}
	return true
}

func (g groupings) getsRows(ctx context.Context, topic string, known map[string]bool) (some bool) {
	if p := g.Image.Pipeline(topic); p != nil {
		if stages, _ := g.describe(ctx, p.Stages); originatesRows(stages) { // the pipeline reports an unavailable module
			return true
		} else if !passesRows(stages) {
			return false
		}
	}
	for _, e := range g.Graph.Writers(topic) {
		if e.Possible || e.From == flow.Pipeline.Named(topic) {
			continue
		}
		if e.From.Kind != flow.Derivation || e.Kind == flow.DeadLetter || !g.writesRows(ctx, g.Image.Derivation(e.From.Name), known) {
			return false
		}
		some = true
	}
	return some
}

func (g groupings) writesRows(ctx context.Context, d *metadata.Derivation, known map[string]bool) bool {
	stages := g.storedStages(ctx, d)
	if d.Reading == metadata.ReadsEvents { // its input is no table, but its totals are
		return slices.ContainsFunc(stages, describedStage.keepsTotals) && originatesRows(stages)
	}
	return d.OnRows() || originatesRows(stages) || stages != nil && passesRows(stages) && g.holdRows(ctx, d.Sources(), known)
}

// reachTable reports whether one of the topics that a derivation writes to is compacted, or is read as rows.
func (g groupings) reachTable(ctx context.Context, writer string, topics []flow.Node) bool {
	readsRows := func(e flow.Edge) bool {
		return e.Kind == flow.Read && e.To.Kind == flow.Derivation && e.To.Name != writer && g.Image.Derivation(e.To.Name).OnRows()
	}
	copies := func(e flow.Edge) bool { // such a reader passes a missing tombstone on, and is not at fault
		if e.To.Kind != flow.Derivation {
			return e.Kind == flow.Records && !g.Image.Topic(e.To.Name).Compacted()
		}
		d := g.Image.Derivation(e.To.Name)
		return e.Kind == flow.Read && d.Reading == "" && !slices.ContainsFunc(g.storedStages(ctx, d), describedStage.needsOldRow)
	}
	compacted := func(n flow.Node) bool { return g.Image.Topic(n.Name) != nil && g.Image.Topic(n.Name).Compacted() }
	return slices.ContainsFunc(topics, compacted) || slices.ContainsFunc(append(g.Graph.Downstream(copies, topics...), topics...),
		func(n flow.Node) bool { return slices.ContainsFunc(g.Graph.From(n), readsRows) })
}

// ownTable returns a lookup table of a derivation that a change of its results would change in turn, or "".
func (g groupings) ownTable(d definition) string {
	if !slices.ContainsFunc(d.stages, describedStage.readsTables) {
		return ""
	}
	propagates := func(e flow.Edge) bool {
		if e.To == flow.Derivation.Named(d.name) || e.Possible {
			return false
		}
		return e.Kind != flow.Lookup || e.To.Kind == flow.Derivation && g.Image.Derivation(e.To.Name).FollowsTables()
	}
	written := g.destinations(d)
	for _, n := range append(written, g.Graph.Downstream(propagates, written...)...) {
		if n.Kind == flow.Topic && slices.ContainsFunc(d.stages, func(s describedStage) bool { return slices.Contains(s.stored.Tables, n.Name) }) {
			return n.Name
		}
	}
	return ""
}
