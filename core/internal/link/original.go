package link

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/transforms/linkquery"
	"github.com/wasmill/wasmill/core/metadata"
)

// Records do not show the flow that has written them. A Wasmill source therefore describes a topic with each response, and the
// copy has that description before the records. A local redaction would otherwise miss a renamed field, and a window would
// discard records that derivations have merged.

// retryUpdateAfter is how long a cluster that cannot store a description is assumed not to be upgraded.
const retryUpdateAfter = 10 * time.Second

// topicUpdates serializes the updates of a link's partitions, most of which then have nothing left to do.
type topicUpdates struct {
	mu        sync.Mutex // guards refusedAt; held during an update
	refusedAt time.Time
}

// askForOriginals makes a Wasmill source add a linkquery.Original to each partition of the response.
func askForOriginals(q *kmsg.FetchRequest) { q.UnknownTags.Set(linkquery.Tag, []byte{}) }

// followOriginal updates a topic if a response shows that its original has changed.
func (l *Link) followOriginal(ctx context.Context, id metadata.TopicID, p *fetched) error {
	original, described := linkquery.DecodeOriginal(linkquery.Tagged(&p.UnknownTags))
	if !described {
		return nil
	}
	if err := l.checkGrowth(id, original.Partitions); err != nil {
		return err
	}
	outdated := func(t *metadata.Topic) bool {
		return t != nil && (aliasDigest(t) != original.AliasDigest || original.Fed && !t.Fed)
	}
	if !outdated(l.Local.Image().TopicByID(id)) {
		return nil
	}
	l.updates.mu.Lock()
	defer l.updates.mu.Unlock()
	t := l.Local.Image().TopicByID(id)
	if !outdated(t) || time.Since(l.updates.refusedAt) < retryUpdateAfter {
		return nil
	}
	aliases, err := l.changedAliases(ctx, t, original.AliasDigest)
	if err != nil || aliases == nil && (t.Fed || !original.Fed) {
		return err
	}
	err = l.Local.AlterTopic(ctx, metadata.AlterTopic{Name: t.Name, Linked: t.ID, Extended: true, Aliases: aliases, Fed: original.Fed})
	if errcode.Is(err, errcode.UnsupportedVersion) { // copying continues during an upgrade
		l.updates.refusedAt = time.Now()
		return nil
	}
	return err
}

// changedAliases returns the aliases of a topic's original, or nil if the topic has them.
func (l *Link) changedAliases(ctx context.Context, t *metadata.Topic, digest uint64) (*metadata.FieldAliases, error) {
	if digest == aliasDigest(t) {
		return nil, nil
	}
	results, err := l.query(ctx, []*metadata.Topic{t}, &linkquery.Question{Aliases: true})
	if err == nil && len(results[t.Name].answers) == 0 {
		err = errOmitted
	}
	if err != nil {
		return nil, fmt.Errorf("ask the source for renamed fields: %w", err)
	}
	answer := results[t.Name].answers[0]
	if answer.AliasDigest == aliasDigest(t) {
		return nil, nil
	}
	report := &metadata.FieldAliases{Digest: answer.AliasDigest}
	for _, alias := range answer.Aliases {
		report.List = append(report.List, metadata.FieldAlias(alias))
	}
	return report, nil
}

func aliasDigest(t *metadata.Topic) uint64 {
	if t.Aliases == nil {
		return 0
	}
	return t.Aliases.Digest
}
