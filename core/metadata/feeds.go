package metadata

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// Feed is a way in which a write pipeline or a derivation writes to a topic, as far as its definition shows.
type Feed struct {
	From       string // the pipeline's topic, or the derivation's name
	Derivation bool
	Kind       FeedKind
	To         string // an existing topic
}

// FeedKind says which records a Feed carries.
type FeedKind int

const (
	// FeedOutput is the output of a derivation.
	FeedOutput FeedKind = iota
	// FeedDeadLetters are the dead letters of a stage.
	FeedDeadLetters
	// FeedRoute is a likely route: a stage's configuration or its routes name the topic. Only the module decides.
	FeedRoute
)

// PipelineFeeds returns the feeds of a write pipeline and its candidate.
func PipelineFeeds(i *Image, p *Pipeline) []Feed {
	stages := p.Stages
	if p.Candidate != nil {
		stages = slices.Concat(stages, p.Candidate.Stages)
	}
	return stageFeeds(i, Feed{From: p.Topic}, stages, "")
}

// DerivationFeeds returns the feeds of a derivation.
func DerivationFeeds(i *Image, d *Derivation) []Feed {
	output := Feed{From: d.Name, Derivation: true, Kind: FeedOutput, To: d.Output}
	return append([]Feed{output}, stageFeeds(i, output, d.Stages, d.Output)...)
}

// FeedsInto returns the feeds of all pipelines and derivations that write to a topic.
func FeedsInto(i *Image, topic string) (feeds []Feed) {
	for _, p := range i.Pipelines() {
		feeds = append(feeds, PipelineFeeds(i, p)...)
	}
	for _, d := range i.Derivations() {
		feeds = append(feeds, DerivationFeeds(i, d)...)
	}
	return slices.DeleteFunc(feeds, func(f Feed) bool { return f.To != topic })
}

// stageFeeds returns copies of from for the destinations of stages, except routes to output.
func stageFeeds(i *Image, from Feed, stages []Stage, output string) (feeds []Feed) {
	add := func(kind FeedKind, to string) {
		if i.Topic(to) != nil {
			from.Kind, from.To = kind, to
			feeds = append(feeds, from)
		}
	}
	for _, s := range stages {
		add(FeedDeadLetters, s.DeadLetterTopic)
		for _, name := range slices.Concat(s.Routes, configStrings(s.Config)) {
			if name != output && s.MayRoute(name) {
				add(FeedRoute, name)
			}
		}
	}
	slices.SortFunc(feeds, func(a, b Feed) int { return cmp.Or(strings.Compare(a.To, b.To), cmp.Compare(a.Kind, b.Kind)) })
	return slices.Compact(feeds)
}

// configStrings returns the string values of a stage's configuration.
func configStrings(config json.RawMessage) (found []string) {
	var walk func(any)
	walk = func(v any) {
		switch v := v.(type) {
		case string:
			found = append(found, v)
		case []any:
			for _, item := range v {
				walk(item)
			}
		case map[string]any:
			for _, member := range v {
				walk(member)
			}
		}
	}
	var root any
	d := json.NewDecoder(bytes.NewReader(config))
	d.UseNumber()
	if d.Decode(&root) == nil {
		walk(root)
	}
	return found
}
