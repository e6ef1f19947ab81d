package link

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// Records do not show the flow that has written them. A Wasmill source therefore describes a topic with each response, and the
// copy has that description before the records. A local redaction would otherwise miss a renamed field, and a window would
// discard records that derivations have merged.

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
	lacksFlags := func(t *metadata.Topic) bool { return original.Fed && !t.Fed || original.Merged && !t.Merged }
	if t := l.Local.Image().TopicByID(id); t == nil || aliasDigest(t) == original.AliasDigest && !lacksFlags(t) {
		return nil
	}
	l.updating.Lock()
	defer l.updating.Unlock()
	t := l.Local.Image().TopicByID(id)
	if t == nil {
		return nil
	}
	aliases, err := l.changedAliases(ctx, t, original.AliasDigest)
	if err != nil || aliases == nil && !lacksFlags(t) {
		return err
	}
	return l.Local.AlterTopic(ctx, metadata.AlterTopic{
		Name: t.Name, Linked: t.ID, Extended: true, Aliases: aliases, Fed: original.Fed, Merged: original.Merged,
	})
}

// UnstoredFed reports whether a link has copied records into a replica while it could not set Topic.Fed.
func UnstoredFed(replica *partition.Partition) bool {
	copier, _ := partition.NewCopier(replica) // a follower has the note too
	_, text := copier.State()
	return strings.Contains(text, `"unstored_fed":true`) // derivations ask for each fetch, so the note is not parsed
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
