package link

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/transforms/linkquery"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
)

// Records do not show the flow that has written them. A Wasmill source therefore describes a topic with each response, and the
// copy has that description before the records. A local redaction would otherwise miss a renamed field, and a window would
// discard records that derivations have merged.

// askForOriginals makes a Wasmill source add a linkquery.Original to each partition of the response.
func askForOriginals(q *kmsg.FetchRequest) { q.UnknownTags.Set(linkquery.Tag, []byte{}) }

// followOriginal updates a topic if a response shows that its original has changed. During an upgrade, copying continues
// without the update, and the result makes the stages that need it wait.
func (l *Link) followOriginal(ctx context.Context, id metadata.TopicID, p *fetched) (none linkquery.Unstored, _ error) {
	original, described := linkquery.DecodeOriginal(linkquery.Tagged(&p.UnknownTags))
	if !described {
		return none, nil
	}
	if err := l.checkGrowth(id, original.Partitions); err != nil {
		return none, err
	}
	lacking := func(t *metadata.Topic) linkquery.Unstored {
		return linkquery.Unstored{Fed: t != nil && original.Fed && !t.Fed, Aliases: t != nil && aliasDigest(t) != original.AliasDigest}
	}
	if lacks := lacking(l.Local.Image().TopicByID(id)); lacks == none || l.Local.Held() && original.AliasDigest != linkquery.UnknownAliases {
		return lacks, nil
	}
	l.updating.Lock()
	defer l.updating.Unlock()
	t := l.Local.Image().TopicByID(id)
	if lacking(t) == none {
		return none, nil
	}
	aliases, err := l.changedAliases(ctx, t, original.AliasDigest)
	lacks := linkquery.Unstored{Fed: lacking(t).Fed, Aliases: aliases != nil}
	if err != nil || lacks == none {
		return none, err
	}
	err = l.Local.AlterTopic(ctx, metadata.AlterTopic{Name: t.Name, Linked: t.ID, Extended: true, Aliases: aliases, Fed: original.Fed})
	if errcode.Is(err, errcode.UnsupportedVersion) {
		return lacks, nil
	}
	return none, err
}

// Unstored asks the source what some topics lack of their originals, by topic. They lack nothing unless the format is held.
func (l *Link) Unstored(ctx context.Context, topics []*metadata.Topic) (map[string]linkquery.Unstored, error) {
	if !l.Local.Held() {
		return nil, nil
	}
	results, err := l.query(ctx, topics, &linkquery.Question{Aliases: true})
	lacks := map[string]linkquery.Unstored{}
	for name, r := range results {
		for _, a := range r.answers {
			lacks[name] = linkquery.Unstored{Fed: lacks[name].Fed || a.Fed, Aliases: lacks[name].Aliases || a.AliasDigest != 0}
		}
	}
	return lacks, err
}

// UnstoredIn returns what a topic lacks for the records that a replica has.
func UnstoredIn(t *metadata.Topic, replica *partition.Partition) linkquery.Unstored {
	copier, _ := partition.NewCopier(replica) // a follower has the note too
	_, text := copier.State()
	if !strings.Contains(text, `"unstored"`) { // stages ask for each batch
		return linkquery.Unstored{}
	}
	n, _ := parseNote(text) // the copier reports the error
	return linkquery.Unstored{Fed: n.Unstored.Fed && !t.Fed, Aliases: n.Unstored.Aliases && t.Aliases == nil}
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
