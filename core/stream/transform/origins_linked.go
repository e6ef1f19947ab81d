package transform

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// linked notes the aliases that a link or a restore has copied with a topic.
func (w *originWalk) linked(t *metadata.Topic, at position) {
	if t.Aliases == nil || len(t.Aliases.List) == 0 {
		return
	}
	o := serde.Origin{Subject: valueSubject(w.image, t.Name), Route: at.route, Retyped: at.retyped || at.asIs}
	for _, alias := range t.Aliases.List {
		o.Known = append(o.Known, schema.Alias(alias))
	}
	w.origins = append(w.origins, o)
}

// withoutStays returns a route without the stages that leave all fields in place.
func withoutStays(route schema.Route) schema.Route {
	return slices.DeleteFunc(slices.Clone(route), func(m schema.Mapping) bool {
		return !m.Guessed && !m.Relocates() && slices.ContainsFunc(m.Moves, func(move schema.Move) bool { return len(move.To) == 0 && len(move.From) > 0 })
	})
}

// TopicAliases tells the links of other clusters which fields have several names in the plain JSON of a topic. The zero
// value is ready, and safe for concurrent use.
type TopicAliases struct {
	mu      sync.Mutex // guards listers
	listers map[metadata.TopicID]*serde.AliasLister
}

// Of returns aliases that cover every record that the topic had before the call.
func (a *TopicAliases) Of(ctx context.Context, l *Loader, t *metadata.Topic) (serde.AliasReport, error) {
	a.mu.Lock()
	lister := a.listers[t.ID]
	if lister == nil {
		if a.listers == nil {
			a.listers = map[metadata.TopicID]*serde.AliasLister{}
		}
		image, name := l.Image(), t.Name
		maps.DeleteFunc(a.listers, func(id metadata.TopicID, _ *serde.AliasLister) bool { return image.TopicByID(id) == nil })
		lister = &serde.AliasLister{Upstream: l.origins(func(w *originWalk, at position) { w.topic(name, at) })}
		a.listers[t.ID] = lister
	}
	a.mu.Unlock()
	return lister.List(ctx, l.schemas)
}
