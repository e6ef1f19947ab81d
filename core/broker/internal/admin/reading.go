package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
)

// chooseReading sets c.Reading, which is what the user has named so far, and c.Rows. It follows the assignment of c.Stateful.
func (svc *Derivations) chooseReading(ctx context.Context, c *metadata.PutDerivation) error {
	g := svc.Topics.groupings(svc.Transforms.Loader.Image())
	old := g.Image.Derivation(c.Name)
	stages, err := g.Image.ResolveStages(abi.PlaceDerivation, c.Topic, c.Stages)
	if err != nil {
		return err
	}
	described, err := g.Loader.ShuffleStages(ctx, g.Image, stages)
	if err != nil {
		return err
	}
	for i, s := range stages {
		described[i].Stateful = slices.Contains(c.Stateful, metadata.ModuleRef(s.Module, s.Version))
		if described[i].SetsRows {
			return errcode.New(errcode.InvalidPipeline, "derivation %s: stage %d has the setting rows, which only the broker sets; "+
				"remove it, and set reads to rows", c.Name, i)
		}
	}
	if !svc.Meta.Image().Upgraded() {
		if c.Reading == metadata.ReadsRows {
			return errcode.New(errcode.UnsupportedVersion, "derivation %s: reading rows needs format version %d; finish the upgrade first",
				c.Name, metadata.KnownVersion)
		}
		if c.Reading == metadata.ReadsEvents {
			c.Reading = ""
		}
		return nil
	}
	if c.Reading == "" && old != nil {
		c.Reading = old.Reading
	}
	if c.Reading != metadata.ReadsRows {
		return nil
	}
	if err := g.checkOnRows(c, stages, described); err != nil {
		return errcode.New(errcode.InvalidPipeline, "derivation %s: %w", c.Name, err)
	}
	rows := shuffle.AnalyzeRows(described)
	rows.Scattered = old != nil && old.Strays == metadata.StraysFound ||
		slices.ContainsFunc(c.Sources(), func(topic string) bool { return g.Scattered(ctx, topic) })
	c.Rows = &rows
	return nil
}

// checkOnRows refuses a derivation that cannot read rows. stages are those of c, resolved.
func (g groupings) checkOnRows(c *metadata.PutDerivation, stages []metadata.Stage, described []shuffle.Stage) error {
	if err := shuffle.CheckRows(described); err != nil {
		return err
	}
	if err := shuffle.CheckInputs(described, c.Inputs); err != nil {
		return err
	}
	if table := g.ownTable(c.Name, c.Output, stages, described); table != "" {
		return fmt.Errorf("its results reach its own lookup table %s, so they would change without end on rows; set reads to events", table)
	}
	head := stages[:shuffle.AnalyzeRows(described).Stage]
	for _, topic := range c.Sources() {
		if t := g.Image.Topic(topic); t != nil && t.Link != nil && slices.ContainsFunc(head, readsTables) {
			return fmt.Errorf("topic %s is linked, so its rows cannot follow a lookup table; derive a local copy first", topic)
		}
	}
	return nil
}

func readsTables(s metadata.Stage) bool { return len(s.Tables) > 0 }

// ownTable returns a lookup table of a derivation that a change of its results would change in turn, or "".
func (g groupings) ownTable(name, output string, stages []metadata.Stage, described []shuffle.Stage) string {
	if !slices.ContainsFunc(stages, readsTables) {
		return ""
	}
	reached := []flow.Node{flow.Topic.Named(output)}
	for i, s := range stages {
		reached = append(reached, g.routes(s, described[i].Plugin, output)...)
	}
	propagates := func(e flow.Edge) bool {
		if e.Kind == flow.Lookup { // only rows follow their tables
			return e.To.Kind == flow.Derivation && e.To.Name != name && g.Image.Derivation(e.To.Name).OnRows()
		}
		return !e.Possible && e.To != flow.Derivation.Named(name)
	}
	for _, n := range append(reached, g.Graph.Downstream(propagates, reached...)...) {
		if n.Kind == flow.Topic && slices.ContainsFunc(stages, func(s metadata.Stage) bool { return slices.Contains(s.Tables, n.Name) }) {
			return n.Name
		}
	}
	return ""
}
