package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// rebuildSet collects the rebuilds that one request needs:
//
//   - Downstream, the derivations whose state or tables stem from events that are recomputed.
//   - Downstream, the derivations that would count changed rows again, if a rebuild makes them read rows.
//   - Upstream, the writer of a source whose events an earlier rebuild has superseded.
type rebuildSet struct {
	*Derivations
	request RebuildRequest
	image   *metadata.Image // in which the collected rebuilds have finished
	all     map[string]*metadata.BeginRebuild
}

// CompleteRebuild adds the further rebuilds that a command needs, and refuses it if results would be lost, doubled or exposed. In
// rebuilt, its own rebuild has finished.
func (svc *Derivations) CompleteRebuild(
	ctx context.Context, rebuilt *metadata.Image, c metadata.BeginRebuild, r RebuildRequest,
) (metadata.BeginRebuild, error) {
	name := c.Put.Name
	if rebuilt.Derivation(name) == nil || svc.Meta.Image().Derivation(name) == nil {
		return c, nil // the switch deletes it, or the proposal reports it
	}
	s := &rebuildSet{Derivations: svc, request: r, image: rebuilt, all: map[string]*metadata.BeginRebuild{name: &c}}
	if err := s.visit(ctx, name, true); err != nil {
		return c, err
	}
	delete(s.all, name)
	for _, other := range slices.Sorted(maps.Keys(s.all)) {
		c.Others = append(c.Others, *s.all[other])
	}
	return c, nil
}

// visit checks a collected rebuild, and adds those that it needs. Only if its results can change do the readers of its events.
func (s *rebuildSet) visit(ctx context.Context, name string, changes bool) error {
	node, allow := flow.Derivation.Named(name), s.request.Allow
	if flows.Of(s.image).Path(flow.Certain, node, node) != nil {
		return errcode.New(errcode.InvalidRequest, "derivation %s cannot be rebuilt, because it reads its own results; replay it instead", name)
	}
	needsPast := s.needsPast(name, map[string]bool{})
	for _, source := range s.image.Derivation(name).Sources() {
		if writer := s.recomputer(source); writer != "" && needsPast && !allow.AllowMixed {
			if err := s.backfill(ctx, name, source, writer); err != nil {
				return err
			}
		}
	}
	if err := s.checkRebuild(ctx, s.image, name, needsPast && !s.all[name].Backfills, allow); err != nil {
		return err
	}
	for _, output := range standIns(s.image, name) {
		var err error
		if output.HasRows() && !allow.AllowDuplicates {
			err = s.addCounters(ctx, node, output.Topic)
		} else if output.Events && changes && !allow.AllowMixed {
			err = s.addReaders(ctx, output.Topic)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readers returns the derivations whose source is a topic.
func (s *rebuildSet) readers(topic string) []*metadata.Derivation {
	return slices.DeleteFunc(s.image.Derivations(), func(d *metadata.Derivation) bool { return !d.Reads(topic) })
}

// needsPast reports whether the old records of a derivation's source matter to a state or a table, there or downstream.
func (s *rebuildSet) needsPast(name string, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	needs := func(d *metadata.Derivation) bool { return s.needsPast(d.Name, seen) }
	return s.image.Derivation(name).KeepsState(s.image) || slices.ContainsFunc(standIns(s.image, name), func(output metadata.StandIn) bool {
		return output.HasRows() || output.Events && slices.ContainsFunc(s.readers(output.Topic), needs)
	})
}

// recomputer returns the derivation whose events in a topic are superseded, or are about to be, or else "".
func (s *rebuildSet) recomputer(topic string) string {
	for _, e := range flows.Of(s.image).Writers(topic) {
		if e.From.Kind != flow.Derivation {
			continue
		}
		d, writes := s.image.Derivation(e.From.Name), func(o metadata.StandIn) bool { return o.Events && o.Topic == topic }
		if (d.Superseded || d.Rebuild != nil) && slices.ContainsFunc(standIns(s.image, d.Name), writes) {
			return d.Name
		}
	}
	return ""
}

// backfill makes a collected rebuild read the recomputed events of its source, and adds the rebuild of their writer.
func (s *rebuildSet) backfill(ctx context.Context, reader, source, writer string) error {
	d, pipeline := s.image.Derivation(reader), s.image.Pipeline(source)
	start, _ := metadata.ParseStart(d.StartFrom) // the metadata has no other
	var problem string
	switch {
	case d.OnRows():
		problem = "it reads them as rows"
	case len(d.Inputs) > 0:
		problem = "it has several inputs"
	case start.Offset > 0:
		problem = "it starts at an offset"
	case flows.HasOtherWriter(s.image, source, writer):
		problem = "the topic has several writers"
	case pipeline != nil && pipeline.AllWrites || s.image.Topic(source).UsesAppendTime():
		problem = "the topic changes the records that it gets"
	default:
		s.all[reader].Backfills = true
		return s.add(ctx, writer, false)
	}
	return refuseWith(reader, fmt.Sprintf("cannot be recomputed from the new events of topic %s, because %s", source, problem))
}

func refuseWith(derivation, problem string) error {
	n := flow.Derivation.Named(derivation)
	return errcode.New(errcode.InvalidRequest, "%s %s; allow_mixed (--allow-mixed) rebuilds only the requested derivation, from the "+
		"records that its source has", n, problem).With("used_by", []string{n.String()})
}

// addReaders adds the derivations that have results of the events in a topic.
func (s *rebuildSet) addReaders(ctx context.Context, topic string) error {
	for _, d := range s.readers(topic) {
		if s.needsPast(d.Name, map[string]bool{}) {
			if err := s.add(ctx, d.Name, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// addCounters adds the stateful derivations that would take the changed rows of a table for further events.
func (s *rebuildSet) addCounters(ctx context.Context, from flow.Node, table string) error {
	doubled, err := flows.Doubled(ctx, s.Transforms.Loader, s.image, flows.Of(s.image), flow.Topic.Named(table))
	for _, n := range doubled {
		live := s.Meta.Image().Derivation(n.Name)
		if n.Kind != flow.Derivation || live == nil || s.image.Derivation(n.Name).Latest().OnRows() || s.isCleared(ctx, live) {
			continue
		}
		if s.Topics.groupings(s.image).misreads(ctx, s.image.Derivation(n.Name)) {
			if err := s.add(ctx, n.Name, true); err != nil {
				return err
			}
		}
		if !s.image.Derivation(n.Name).OnRows() {
			return errcode.New(errcode.InvalidRequest, "the rebuild of %s would write changed rows, and %s would count them a second time, "+
				"because it reads events; first rebuild %[2]s so that it reads rows, or accept the duplicates with allow_duplicates "+
				"(--allow-duplicates) in a rebuild, or with allow_mixed (--allow-mixed) in a change of stages", from, n).
				With("used_by", []string{n.String()})
		}
	}
	return err
}

// add collects the rebuild of a derivation with its latest stages, unless the set has it. changes is as in visit.
func (s *rebuildSet) add(ctx context.Context, name string, changes bool) error {
	if s.all[name] != nil || s.Meta.Image().Derivation(name) == nil { // the switch creates it
		return nil
	}
	if s.request.Permits != nil && !s.request.Permits(name) {
		return refuseWith(name, "must be rebuilt too, and you are not permitted to replay it")
	}
	spec, err := s.Definition(ctx, name)
	if err != nil {
		return err
	}
	c, err := s.RebuildCommand(ctx, s.image, RebuildRequest{Name: name, Spec: spec, Allow: s.request.Allow})
	if err == nil {
		s.image, _, err = metadata.Apply(s.image, metadata.Entry{At: time.Now(), Command: c})
	}
	if err != nil {
		return refuseWith(name, "must be rebuilt too, which is refused: "+errcode.From(err).Detail)
	}
	s.image, s.all[name] = s.image.Rebuilt(name), &c
	return s.visit(ctx, name, changes)
}
