package resource

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
)

// Link copies topics from another cluster. Manifests reference its topics, but do not declare them.
type Link struct {
	connector
	api.LinkSpec
}

func (l *Link) bind() *connector {
	l.kind, l.spec = KindLink, &l.LinkSpec
	return &l.connector
}

// Load implements Resource.
func (l *Link) Load(r *Report) { l.bind().load(r) }

// Needs implements Resource.
func (l *Link) Needs() []Need { return l.bind().needs() }

func (l *Link) selects(topic string) (selected bool) {
	for _, pattern := range l.Topics {
		pattern, excludes := strings.CutPrefix(pattern, "!")
		matches, _ := path.Match(pattern, topic) // the broker has validated the pattern
		if matches && excludes {
			return false
		}
		selected = selected || matches
	}
	return selected
}

// promise adds a stand-in for a topic that does not exist, if a link that is already planned would create it from its
// source. It reports whether there is such a link.
func (s *Setup) promise(name string) bool {
	for _, r := range s.Declared {
		if l, ok := r.(*Link); ok && l.redefines && !l.Paused && l.selects(name) {
			if s.promised == nil {
				s.promised = map[Ref]*Topic{}
			}
			s.promised[Ref{KindTopic, name}] = &Topic{Name: name, link: l.Name}
			return true
		}
	}
	return false
}

// promoted reports whether a live connector is a link that the promotion of all its topics has paused.
func (c *connector) promoted(ctx context.Context, cluster *Cluster) (promoted bool, _ error) {
	if c.kind != KindLink || !c.Paused {
		return false, nil
	}
	topics, err := cluster.Live(ctx, KindTopic)
	for _, r := range topics {
		if LinkOf(r) == c.Name {
			return false, nil
		}
		promoted = promoted || r.(*Topic).promotedFrom == c.stored.ID
	}
	return promoted, err
}

// LinkOf returns the name of the link that fills a live resource, or "" if it is not a linked topic.
func LinkOf(r Resource) string {
	if t, ok := r.(*Topic); ok {
		return t.link
	}
	return ""
}

// ImportsSchemas reports whether a declared link registers subjects, which manifests then do not own.
func (s *Setup) ImportsSchemas() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Declared)), func(r Resource) bool {
		l, ok := r.(*Link)
		return ok && l.SchemaRegistry != nil
	})
}
