package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// fillDefaults completes the on_error and the dead-letter topic of stages, in place. name is that of the derivation or view, or
// of the write pipeline's topic.
func (svc *Transforms) fillDefaults(place abi.Place, name string, stages []metadata.Stage) {
	mayPause := place == abi.PlaceDerivation || svc.Meta.Image().Upgraded()
	for i := range stages {
		s := &stages[i]
		if s.OnError == "" && s.DeadLetterTopic == "" && !mayPause { // until an upgrade is finalized
			continue
		}
		s.OnError, s.DeadLetterTopic = metadata.DefaultPolicy(place, name, s.OnError, s.DeadLetterTopic)
	}
}

// missingDeadLetterTopics returns the commands that create the dead-letter topics of stages which read source.
func (svc *Topics) missingDeadLetterTopics(
	image *metadata.Image, source string, stages []metadata.Stage,
) (missing []metadata.CreateTopic, _ error) {
	from := image.Topic(source)
	if source == "" {
		from = new(metadata.Topic)
	} else if from == nil {
		return nil, nil // the proposal reports it
	}
	for _, s := range stages {
		name := s.DeadLetterTopic
		if name == "" || image.Topic(name) != nil || slices.ContainsFunc(missing, func(c metadata.CreateTopic) bool { return c.Name == name }) {
			continue
		}
		if err := catalog.RefuseInternal(name); err != nil {
			return nil, err
		}
		c := metadata.DeadLetterTopicFor(name, from)
		c.Replication = max(min(c.Replication, Accepting(image)), svc.MinReplication.Default(image))
		c.Replicas = placement.Places(image, svc.Directory.Unavailable(), nil, 1, c.Replication)
		if err := svc.MinReplication.Check(image, c); err != nil {
			return nil, err
		}
		missing = append(missing, c)
	}
	return missing, nil
}

// EnsureDeadLetterTopic creates the dead-letter topic for the records of a topic or view, unless it exists or name is empty.
// source is empty if it is not known yet.
func (svc *Topics) EnsureDeadLetterTopic(ctx context.Context, name, source string) error {
	if name == "" {
		return nil
	}
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return err
	}
	image := svc.Meta.Image()
	if v := image.View(source); v != nil {
		source = v.Topic
	}
	missing, err := svc.missingDeadLetterTopics(image, source, []metadata.Stage{{DeadLetterTopic: name}})
	if err != nil || len(missing) == 0 {
		return err
	}
	if err := svc.CreatePlaced(ctx, missing[0]); !errcode.Is(err, errcode.TopicAlreadyExists) {
		return err
	}
	return nil
}
