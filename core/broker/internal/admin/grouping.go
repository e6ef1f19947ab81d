package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// groupings finds out by what the stages of derivations group records.
type groupings struct{ transform.Placement }

func (svc *Topics) groupings(image *metadata.Image) groupings {
	return groupings{transform.Placement{Loader: svc.Writer.Loader, Image: image, Graph: flows.Of(image)}}
}

// analysis is the result of shuffle.Analyze.
type analysis struct {
	metadata.Grouping
	groups  metadata.Grouping // as it would be without shuffle.Order
	stages  []shuffle.Stage
	certain bool
}

// analyze takes resolved stages that read some sources and write to an output.
func (g groupings) analyze(
	ctx context.Context, sources []string, output string, stages []metadata.Stage, stateful func(metadata.Stage) bool,
) (a analysis, _ error) {
	described, err := g.Loader.ShuffleStages(ctx, g.Image, stages)
	if err != nil {
		return a, err
	}
	for i := range described {
		described[i].Stateful, described[i].RoutesRows = stateful(stages[i]), g.routesRows(stages[i], described[i].Plugin, output)
	}
	a.Grouping, a.certain = shuffle.Analyze(described, g.Scattered(ctx, sources[0]))
	a.groups, a.stages = a.Grouping, described
	if to := g.Image.Topic(output); shuffle.PassesRows(described) {
		order, ok := shuffle.Order(described, to != nil && to.Compacted(), g.anyMerged(ctx, sources))
		if ok && (!a.Stateful || order.Merged || g.Spread(sources)) {
			a.Grouping = order
		}
	}
	return a, nil
}

// routesRows reports whether a stage of a derivation names a compacted topic as a route.
func (g groupings) routesRows(s metadata.Stage, plugin, output string) bool {
	return slices.ContainsFunc(g.routes(s, plugin, output), func(n flow.Node) bool { return g.Image.Topic(n.Name).Compacted() })
}

// routes returns the existing topics that a stage of a derivation names as routes.
func (g groupings) routes(s metadata.Stage, plugin, output string) (topics []flow.Node) {
	stage := flow.Stage{Module: s.Module, Config: s.Config, Routes: s.Routes, Tables: s.Tables}
	if plugin != "" {
		stage.Module, stage.Builtin, output = plugin, true, "" // its routes to the output count too
	}
	var b flow.Builder
	b.Derivation("stage", "", output, []flow.Stage{stage})
	for _, e := range b.Declared(g.Image.TopicsWithPrefix) {
		if e.Kind == flow.Route && g.Image.Topic(e.To.Name) != nil {
			topics = append(topics, e.To)
		}
	}
	return topics
}

// stored analyzes the current version of a derivation.
func (g groupings) stored(ctx context.Context, d *metadata.Derivation) (analysis, error) {
	return g.analyze(ctx, d.Sources(), d.Output, d.Stages, g.statefulIn(ctx, d))
}

// statefulIn returns a function that reports whether a stage of a derivation keeps state.
func (g groupings) statefulIn(ctx context.Context, d *metadata.Derivation) func(metadata.Stage) bool {
	predatesIDs := d.KeepsState(g.Image) && !slices.ContainsFunc(d.Stages, func(s metadata.Stage) bool { return s.StateName != "" })
	return func(s metadata.Stage) bool {
		if !predatesIDs {
			return s.StateName != ""
		}
		stateful, _ := g.Loader.KeepsState(ctx, g.Image.Module(s.Module, s.Version)) // the derivation reports the error
		return stateful
	}
}

// split reports whether the groups of a derivation may span partitions, and whether that is certain.
func (g groupings) split(ctx context.Context, d *metadata.Derivation) (may, certain bool) {
	if d == nil || d.OnRows() || !d.KeepsPartitions() || !d.KeepsState(g.Image) || g.Image.Topic(d.Topic).Partitions == 1 {
		return false, false
	}
	a, err := g.stored(ctx, d)
	if err != nil { // a version that cannot be loaded must remain replaceable
		return true, false
	}
	may = a.groups.Spans(g.Image.Topic(d.Topic), d)
	a.groups.Regroups = a.groups.Regroups && a.certain
	return may, a.groups.Spans(g.Image.Topic(d.Topic), d)
}

// mixesRows reports whether the rows of one new key can reach a derivation's outputs from several partitions.
func (g groupings) mixesRows(ctx context.Context, d *metadata.Derivation) bool {
	return g.Rekeys(ctx, d.Stages) && g.Spread(d.Sources()) || g.anyMerged(ctx, d.Sources())
}

func (g groupings) anyMerged(ctx context.Context, topics []string) bool {
	return slices.ContainsFunc(topics, func(topic string) bool { return g.Merged(ctx, topic) })
}

// refuseUnorderedInputs is the error for a derivation with several inputs that would need metadata.Grouping.Orders.
func refuseUnorderedInputs(derivation string) error {
	return errcode.New(errcode.InvalidPipeline, "derivation %s has several inputs, so it cannot put rows with new keys in order "+
		"for a compacted topic; let it write to a topic that is not compacted, and derive the table from that", derivation)
}

// unordered reports whether a derivation lacks the repartitioning that its rows need.
func (g groupings) unordered(ctx context.Context, d *metadata.Derivation) bool {
	if d == nil || d.OnRows() || !g.mixesRows(ctx, d) {
		return false
	}
	a, err := g.stored(ctx, d)
	if err != nil || !a.Orders {
		return false
	}
	s := d.Shuffle
	return s == nil || a.Merged && !s.Merged || s.Stage > a.Stage || !a.Stateful && !s.Orders(d.Stages) ||
		s.By != a.By && s.By != "" && g.Image.Topic(s.Topic()).Partitions > 1
}

// warning describes groups that span partitions, or rows that are out of order; it is empty if there are none.
func (g groupings) warning(ctx context.Context, d *metadata.Derivation) (text string, certain bool) {
	may, certain := g.split(ctx, d)
	if !certain && g.unordered(ctx, d) {
		return "rows with new keys go to a compacted topic in the order in which they arrive, so an older row can replace a newer one; " +
			"replay the derivation to put them in order", true
	} else if !certain && d != nil && d.OrderedLate {
		return "it wrote rows with new keys before their topic was compacted, so an older one of those can replace a newer one; " +
			"replay the derivation to put them in order", true
	} else if !may {
		return "", false
	}
	if text = splitWarning(d); !certain {
		text = "unless the earlier stages keep all keys (set keeps_keys), " + text
	}
	return text, certain
}

func splitWarning(d *metadata.Derivation) string {
	return fmt.Sprintf("the records of a group can be in several partitions of topic %q, and each partition has its own state; "+
		"replay the derivation to repartition it, which deletes the state", d.Topic)
}

// group sets c.Grouping for a derivation on events. It follows chooseReading.
func (svc *Derivations) group(ctx context.Context, c *metadata.PutDerivation) error {
	g := svc.Topics.groupings(svc.Transforms.Loader.Image())
	stages, err := g.Image.ResolveStages(abi.PlaceDerivation, c.Topic, c.Stages)
	source, old := g.Image.Topic(c.Topic), g.Image.Derivation(c.Name)
	if err != nil || source == nil || c.Rows != nil { // the command reports a missing topic
		return err
	}
	a, err := g.analyze(ctx, c.Sources(), c.Output, stages, func(s metadata.Stage) bool {
		return slices.Contains(c.Stateful, metadata.ModuleRef(s.Module, s.Version))
	})
	if err != nil {
		return err
	}
	if err := shuffle.CheckInputs(a.stages, c.Inputs); err != nil {
		return errcode.New(errcode.InvalidPipeline, "derivation %s: %w", c.Name, err)
	}
	if a.Orders && len(c.Inputs) > 0 {
		return refuseUnorderedInputs(c.Name)
	}
	if a.Stateful && g.unordered(ctx, old) && old.KeepsState(g.Image) && (old.Shuffle == nil || old.Shuffle.By != a.By) {
		a.Grouping = a.groups // the state cannot move; warning reports the order
	}
	may, certain := g.split(ctx, old)
	a.WasSplit = certain || may && !a.certain
	a.KeyValues = a.KeyValues && g.Image.Upgraded()
	c.Grouping = &a.Grouping
	return nil
}

// restartTotals sets c.Restart. The rest of the command must be final.
func (svc *Derivations) restartTotals(ctx context.Context, c *metadata.PutDerivation) {
	g := svc.Topics.groupings(svc.Transforms.Loader.Image())
	if old := g.Image.Derivation(c.Name); old != nil && !old.OnRows() && old.KeepsState(g.Image) {
		c.Restart = g.misreadTotals(ctx, old, *c)
	}
}

// misreadTotals returns the state names for which a command would pair stages as in shuffle.Stage.MisreadsTotals. It finds none
// if the command is invalid, or if old cannot be loaded: that version must remain replaceable.
func (g groupings) misreadTotals(ctx context.Context, old *metadata.Derivation, c metadata.PutDerivation) (names []string) {
	c.Retire = false // the proposal waits while too many versions are retired
	_, r, applyErr := metadata.Apply(g.Image, metadata.Entry{At: time.Now(), Command: c})
	if applyErr != nil {
		return nil
	}
	before, beforeErr := g.Loader.ShuffleStages(ctx, g.Image, old.Stages)
	after, afterErr := g.Loader.ShuffleStages(ctx, g.Image, r.Derivation.Stages)
	if beforeErr != nil || afterErr != nil {
		return nil
	}
	for i, was := range c.Identified(old.Stages) {
		for n, s := range r.Derivation.Stages {
			if s.StateName != "" && s.StateName == was.StateName && before[i].MisreadsTotals(after[n]) {
				names = append(names, s.StateName)
			}
		}
	}
	return names
}

// checkRows refuses a replay that could write an old row of a compacted topic without the newer one, which precedes its start.
func (g groupings) checkRows(ctx context.Context, name, startFrom string) error {
	d := g.Image.Derivation(name)
	start, err := metadata.ParseStart(startFrom)
	if d == nil || d.OnRows() || err != nil || start.Offset == 0 && start.Time.IsZero() { // the command reports the errors
		return nil
	}
	a, err := g.stored(ctx, d)
	if err != nil {
		return err
	}
	if a.Merged || a.Orders && start.Offset > 0 && g.Image.Topic(d.Topic).Partitions > 1 {
		return errcode.New(errcode.InvalidRequest, "derivation %s writes rows with new keys to a compacted topic, and a replay from %s "+
			"could replace a row with an older one; replay it from earliest, or pass allow_mixed (--allow-mixed)", name, startFrom)
	}
	return nil
}

// maxReplayAttempts bounds how often a replay follows a concurrent update.
const maxReplayAttempts = 5

// alter proposes a change. A replay deletes the state, so it also corrects the repartitioning.
func (svc *Derivations) alter(ctx context.Context, c metadata.AlterDerivation) (metadata.Result, error) {
	if c.StartFrom == "" {
		return svc.Changes.Serve(ctx, c, "")
	}
	for attempt := 1; ; attempt++ {
		if err := svc.Fresh.Refresh(ctx); err != nil {
			return metadata.Result{}, err
		}
		g, replay := svc.Topics.groupings(svc.Meta.Image()), c
		if d := g.Image.Derivation(c.Name); d != nil {
			a, err := g.stored(ctx, d)
			if err != nil {
				return metadata.Result{}, err
			}
			a.KeyValues = a.KeyValues && g.Image.Upgraded()
			replay.Grouping = &a.Grouping
			if c.Expected == nil {
				replay.Expected = new(d.Version)
			}
		}
		r, err := svc.Changes.Serve(ctx, replay, "")
		if !errcode.Is(err, errcode.VersionConflict) || c.Expected != nil || attempt == maxReplayAttempts {
			return r, err
		}
	}
}
