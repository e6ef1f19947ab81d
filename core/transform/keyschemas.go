package transform

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/internal/schema"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// UnifyKeys rewrites the keys of some records of a topic in the schema with an id, so that equal values have equal bytes. It
// concerns the versions of the key subjects of the topic and of those upstream, and reports whether it has changed a key.
// With metadata.KeySchemaUnseen, it only returns the id of the first such key, or 0.
func (p Placement) UnifyKeys(ctx context.Context, topic string, id int, records []record.Record) (first int, changed bool, err error) {
	idOf := func(r record.Record) int { // 0 for a key that stays as it is
		if len(r.Key) == 0 || r.Key[0] != 0 {
			return 0
		}
		if own, err := schema.ID(r.Key); err == nil && own != id {
			return own
		}
		return 0
	}
	if !slices.ContainsFunc(records, func(r record.Record) bool { return idOf(r) > 0 }) {
		return 0, false, nil
	}
	session := p.Loader.schemas.Begin(ctx)
	defer session.Close()
	var versions []int
	for _, name := range append(topicNames(p.Graph.Upstream(flow.Carries, flow.Topic.Named(topic))), topic) {
		ids, err := session.IDs(cmp.Or(requirement(p.Image, name).Key, name+"-key"))
		if err != nil {
			return 0, false, runError(err)
		}
		if id == metadata.KeySchemaUnseen || slices.Contains(ids, id) { // the keys of another subject identify other things
			versions = append(versions, ids...)
		}
	}
	for i, r := range records {
		own := idOf(r)
		if !slices.Contains(versions, own) {
			continue
		}
		if id == metadata.KeySchemaUnseen {
			return own, false, nil
		}
		key, err := session.Respell(r.Key, id)
		if err != nil {
			return 0, false, runError(err)
		}
		if key != nil {
			records[i].Key, changed = key, true
		}
	}
	return 0, changed, nil
}
