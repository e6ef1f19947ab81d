package preflight

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/internal/schema/builtin"
	"github.com/wasmill/wasmill/core/metadata"
)

// exposedKey describes the mistake of a source that copies a field into the key before its topic's pipeline redacts that field.
// It returns "" for any other connector, and if a stage may replace the key.
func (t *tracer) exposedKey(ctx context.Context, c *metadata.Connector) string {
	var spec api.SourceSpec
	if c == nil || c.Kind != string(api.KindSource) || json.Unmarshal(c.Spec, &spec) != nil || spec.KeyField == "" {
		return ""
	}
	field, err := schema.ParsePath(spec.KeyField)
	if err != nil {
		return ""
	}
	hidden := false
	for _, s := range specOf(t.Image(), flow.Pipeline.Named(spec.Topic)).Stages {
		plugin := t.plugin(ctx, s)
		if plugin == "" && !s.KeepsKeys || builtin.Describe(plugin, s.Config).SetsKeys {
			return ""
		}
		hidden = hidden || plugin == "redact" && t.masksOf(ctx, []metadata.Stage{s}).cover(field)
	}
	if !hidden {
		return ""
	}
	return fmt.Sprintf("the pipeline of topic %q redacts the key_field of a source, but that field stays readable in the key; "+
		"choose another key_field, or hash the field and then rekey by it", spec.Topic)
}

// RefuseExposedKey refuses a source whose keys would show a field that the pipeline of its topic redacts.
func (c *Checker) RefuseExposedKey(ctx context.Context, connector *metadata.Connector) error {
	if text := c.tracer(c.Image(), false).exposedKey(ctx, connector); text != "" {
		return errcode.New(errcode.InvalidRequest, "%s", text)
	}
	return nil
}

// refuseNewExposedKeys is RefuseExposedKey for the sources of an image that do not have the mistake yet in the old one.
func refuseNewExposedKeys(ctx context.Context, old, next *tracer) error {
	for _, c := range (metadata.Connectors{Image: next.Image()}).List() {
		text := next.exposedKey(ctx, c)
		if text != "" && text != old.exposedKey(ctx, metadata.Connectors{Image: old.Image()}.Get(c.Kind, c.Name)) {
			return errcode.New(errcode.InvalidPipeline, "%s", text)
		}
	}
	return nil
}

// exposedKeys describes the mistake of the sources of a write pipeline.
func (t *tracer) exposedKeys(ctx context.Context, graph *flow.Graph, n flow.Node) []string {
	for _, e := range graph.Into(n) {
		if e.From.Kind != flow.Source {
			continue
		}
		if text := t.exposedKey(ctx, metadata.Connectors{Image: t.Image()}.Get(string(api.KindSource), e.From.Name)); text != "" {
			return []string{text}
		}
	}
	return nil
}
