package transform

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// RenamedPaths returns the other paths that a field of a topic has in the versions of the topic's subject, and of the subjects
// upstream. The result is as in schema.OtherPaths.
func RenamedPaths(ctx context.Context, l *Loader, t *metadata.Topic, field []string) ([][]string, error) {
	upstream := l.origins(func(w *originWalk, at position) { w.topic(t.Name, at) })
	lister := serde.AliasLister{Upstream: func(ctx context.Context, paths []schema.Path) ([]serde.Origin, error) {
		origins, err := upstream(ctx, paths)
		return append(slices.Clip(origins), serde.Origin{Subject: valueSubject(l.Image(), t.Name)}), err
	}}
	report, err := lister.List(ctx, l.schemas)
	return schema.OtherPaths(field, report.List), err
}
