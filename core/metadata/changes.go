package metadata

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// Changes names what differs between two images: what was created, changed or removed. Lists are sorted.
// Producer ids are left out, since only their owner needs to know.
type Changes struct {
	Cluster     bool // the cluster got its id
	Topics      []string
	Modules     []string
	Pipelines   []string // names of their topics
	Views       []string
	Derivations []string
	// Brokers are named by id. When the first one is registered, it has the topics without assignments, which do not
	// show as changed.
	Brokers []string
}

// Empty reports whether nothing differs.
func (c Changes) Empty() bool {
	return !c.Cluster && len(c.Topics)+len(c.Modules)+len(c.Pipelines)+len(c.Views)+len(c.Derivations)+len(c.Brokers) == 0
}

// Diff compares two images with any number of commands between them, in either order. What was removed
// and created again under its name is one name: compare ids or versions to detect it.
//
// Entries of an image never change and are shared by the images after it, so they are compared by pointer, and
// what whole parts of a table share is not looked at: it costs what has changed. An image that was restored from a
// snapshot shares no entries with others, so it differs in everything.
func Diff(old, now *Image) Changes {
	return Changes{
		Cluster:     old.clusterID != now.clusterID,
		Topics:      differing(old.topics, now.topics, same),
		Modules:     differing(old.modules, now.modules, slices.Equal),
		Pipelines:   differing(old.pipelines, now.pipelines, same),
		Views:       differing(old.views, now.views, same),
		Derivations: differing(old.derivations, now.derivations, same),
		Brokers:     differing(old.brokers, now.brokers, same),
	}
}

func same[V any](a, b *V) bool { return a == b }

// differing lists the keys whose entries are not equal in both tables.
func differing[V any](old, now immutable.Map[string, V], equal func(a, b V) bool) []string {
	return slices.Sorted(immutable.Differing(old, now, equal))
}
