package link

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/transforms/linkquery"
	"github.com/wasmill/wasmill/core/metadata"
)

// Plain JSON does not name the schema that it was made from. A Wasmill source therefore reports the renamed fields of a
// topic, and the copy has them before the first record with a new name. A local redaction would otherwise miss that field.

// retryAliasesAfter is how long a cluster that cannot store aliases is assumed not to be upgraded.
const retryAliasesAfter = 10 * time.Second

// aliasUpdates serializes the updates of a link's partitions, most of which then have nothing left to do.
type aliasUpdates struct {
	mu        sync.Mutex // guards refusedAt; held during an update
	refusedAt time.Time
}

// followAliases stores the aliases of a topic's original if a response shows that they have changed.
func (l *Link) followAliases(ctx context.Context, id metadata.TopicID, p *fetched) error {
	field := linkquery.Tagged(&p.UnknownTags)
	if len(field) < 12 {
		return nil
	}
	digest := binary.BigEndian.Uint64(field[4:])
	if t := l.Local.Image().TopicByID(id); t == nil || aliasDigest(t) == digest {
		return nil
	}
	l.aliases.mu.Lock()
	defer l.aliases.mu.Unlock()
	t := l.Local.Image().TopicByID(id)
	if t == nil || aliasDigest(t) == digest || time.Since(l.aliases.refusedAt) < retryAliasesAfter {
		return nil
	}
	results, err := l.query(ctx, []*metadata.Topic{t}, &linkquery.Question{Aliases: true})
	if err == nil && len(results[t.Name].answers) == 0 {
		err = errOmitted
	}
	if err != nil {
		return fmt.Errorf("ask the source for renamed fields: %w", err)
	}
	answer := results[t.Name].answers[0]
	if answer.AliasDigest == aliasDigest(t) {
		return nil
	}
	report := &metadata.FieldAliases{Digest: answer.AliasDigest}
	for _, alias := range answer.Aliases {
		report.List = append(report.List, metadata.FieldAlias(alias))
	}
	err = l.Local.AlterTopic(ctx, metadata.AlterTopic{Name: t.Name, Linked: t.ID, Extended: true, Aliases: report})
	if errcode.Is(err, errcode.UnsupportedVersion) { // copying continues during an upgrade
		l.aliases.refusedAt = time.Now()
		return nil
	}
	return err
}

func aliasDigest(t *metadata.Topic) uint64 {
	if t.Aliases == nil {
		return 0
	}
	return t.Aliases.Digest
}
