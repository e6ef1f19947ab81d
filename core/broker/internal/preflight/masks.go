package preflight

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// mask is a path that a stage of redact or pii hides.
type mask struct {
	stage int
	schema.Path
}

type masks []mask

func (c *Checker) masksOf(ctx context.Context, stages []metadata.Stage) (all masks) {
	for i, s := range stages {
		for _, f := range c.traits(ctx, s).Masks {
			all = append(all, mask{i, f.Path})
		}
	}
	return all
}

// cover reports whether one of the masks hides a field.
func (all masks) cover(field schema.Path) bool {
	keys := field.Readings[0]
	return slices.ContainsFunc(all, func(m mask) bool {
		return slices.ContainsFunc(m.Readings, func(hidden []string) bool {
			return len(hidden) <= len(keys) && slices.Equal(hidden, keys[:len(hidden)])
		})
	})
}

// misplacedMasks finds the masks whose field, according to the stages before them, is in another place.
func (t *tracer) misplacedMasks(ctx context.Context, spec transform.Spec) (found []mistake) {
	all := t.masksOf(ctx, spec.Stages)
	if len(all) == 0 {
		return nil
	}
	inputs := t.trace(ctx, spec, nil)
	for _, m := range all {
		if in := inputs[m.stage]; in.Lacks(m.Path) {
			if likely := in.Similar(m.Path); len(likely) > 0 && !slices.ContainsFunc(likely, all.cover) {
				found = append(found, m.lacked(likely))
			}
		}
	}
	return found
}

// unmatchedMasks finds the masks whose field no schema has, or that recent records spell differently.
func (t *tracer) unmatchedMasks(ctx context.Context, spec transform.Spec, active []metadata.Stage) (found []mistake) {
	all := t.masksOf(ctx, spec.Stages)
	if len(all) == 0 {
		return nil
	}
	runs := t.dryRun(ctx, spec)
	inputs := t.trace(ctx, spec, runs)
	for _, m := range all {
		in := inputs[m.stage]
		if in.Has(m.Path) || m.matchedIn(runs) {
			continue
		}
		switch likely := in.Similar(m.Path); {
		case slices.ContainsFunc(likely, all.cover):
		case in.Lacks(m.Path):
			found = append(found, m.lacked(likely))
		case len(likely) > 0 && !quotedKey.MatchString(m.Text) && !t.consumes(ctx, active, m.Path):
			found = append(found, mistake{m.stage, fmt.Sprintf("the mask %.255q matches no recent record, but they have %.255q; "+
				"correct the path, or quote it as in ['key'] if later records have that field", m.Text, likely[0].Text)})
		}
	}
	return found
}

func (m mask) lacked(likely []schema.Path) mistake {
	remedy := "correct the path, or first add the field to the schema"
	if len(likely) > 0 {
		remedy = fmt.Sprintf("mask %.255q instead", likely[0].Text)
	}
	return mistake{m.stage, fmt.Sprintf("the mask %.255q hides nothing, because its input has no such field; %s", m.Text, remedy)}
}

// dryRun returns the runs of the stages on the recent records of each source.
func (t *tracer) dryRun(ctx context.Context, spec transform.Spec) map[string][]*stage {
	runs := map[string][]*stage{}
	for _, in := range inputsOf(spec) {
		k := t.begin(in.Topic)
		k.observes, spec.Topic = true, in.Topic
		sample, release := k.readSample(ctx, spec.Place)
		if len(sample) > 0 {
			runs[in.Topic], _ = k.runChain(ctx, spec, k.decodable(ctx, spec, sample)) // a stage that cannot run shows nothing
		}
		release()
	}
	return runs
}

var metricWord = regexp.MustCompile(`[a-z0-9]+`)

// matchedIn reports whether the plugin has counted a match. It has followed a renamed field, if the input lacks the path.
func (m mask) matchedIn(runs map[string][]*stage) bool {
	metric := "matches_" + strings.Join(metricWord.FindAllString(strings.ToLower(m.Text), -1), "_")
	for _, stages := range runs {
		if m.stage < len(stages) && stages[m.stage].counted[metric] {
			return true
		}
	}
	return false
}

// consumes reports whether the active stages of a write pipeline remove or move a field. The topic's records are their output, and
// then say nothing about it.
func (t *tracer) consumes(ctx context.Context, active []metadata.Stage, p schema.Path) bool {
	return slices.ContainsFunc(active, func(s metadata.Stage) bool {
		traits := t.traits(ctx, s)
		removes := func(m builtin.Mask) bool { return m.Removes && masks{{Path: m.Path}}.cover(p) }
		origins, _ := traits.Value.Origins(p.Readings[len(p.Readings)-1:])
		return slices.ContainsFunc(traits.Masks, removes) ||
			!slices.ContainsFunc(origins, func(keys []string) bool { return slices.Equal(keys, p.Readings[len(p.Readings)-1]) })
	})
}
