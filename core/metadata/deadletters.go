package metadata

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
)

// DefaultDeadLetterTopic returns the dead-letter topic of stages that name none. name is that of the derivation, or of the
// write pipeline's topic. The result does not begin with name, because a dead letter may be unmasked, and a grant on a prefix
// of that name must not cover it.
func DefaultDeadLetterTopic(place abi.Place, name string) string {
	topic := "dead-letters.derivation." + name
	if place == abi.PlaceWrite {
		topic = "dead-letters.pipeline." + name
	}
	if len(topic) <= abi.MaxNameBytes {
		return topic
	}
	sum := sha256.Sum256([]byte(topic))
	suffix := fmt.Sprintf("-%x", sum[:8])
	return topic[:abi.MaxNameBytes-len(suffix)] + suffix
}

// DefaultPolicy completes the on_error and the dead-letter topic that a user gives a stage. name is as in
// DefaultDeadLetterTopic.
func DefaultPolicy(place abi.Place, name string, onError abi.OnError, topic string) (abi.OnError, string) {
	switch {
	case onError == "" && topic != "":
		onError = abi.OnErrorDeadLetter
	case onError == "" && place == abi.PlaceWrite:
		onError = abi.OnErrorReject
	case onError == "":
		onError = abi.OnErrorPause
	case onError == abi.OnErrorDeadLetter && topic == "":
		topic = DefaultDeadLetterTopic(place, name)
	}
	return onError, topic
}

// DeadLetterTopicFor returns the settings of a dead-letter topic that the broker creates for records of a source. The topic
// has no retention limit, because a dead letter keeps the timestamp of its record and may be its only copy.
func DeadLetterTopicFor(name string, source *Topic) CreateTopic {
	c := CreateTopic{Name: name, Replication: source.Replication, Config: map[string]string{keyRetentionMs: "-1"}}
	if limit, set := source.Config[keyMaxMessageBytes]; set {
		c.Config[keyMaxMessageBytes] = limit
	}
	return c
}

// NewTopics are dead-letter topics of a command's stages, which the command creates unless they exist.
type NewTopics []CreateTopic

// provide creates the topics, and refuses stages whose dead-letter topic is still missing.
func (topics NewTopics) provide(next *Image, stages []Stage, at time.Time) error {
	for _, c := range topics {
		if next.topics.Get(c.Name) != nil {
			continue
		}
		if _, err := c.apply(next, at); err != nil {
			return err
		}
	}
	for n, s := range stages {
		if s.DeadLetterTopic == "" {
			continue
		}
		if _, err := next.mustTopic(s.DeadLetterTopic); err != nil {
			return inStage(n, err)
		}
	}
	return nil
}

// keepsLateRecords reports whether a stage has a dead-letter topic that its on_error does not use.
func keepsLateRecords(stages []Stage) bool {
	return slices.ContainsFunc(stages, func(s Stage) bool { return s.DeadLetterTopic != "" && s.OnError != abi.OnErrorDeadLetter })
}
