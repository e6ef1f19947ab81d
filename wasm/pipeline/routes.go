package pipeline

import (
	"fmt"
	"slices"
	"strings"
)

// routes are the topics that a stage may write to: names, or prefixes followed by "*". nil allows every topic.
type routes []string

// routesOf adds the destinations that a stage always has to its list. The source of a derivation is not one of them:
// a derivation's owner may only be allowed to read it.
func routesOf(in *Spec, s StageSpec) routes {
	if s.Routes == nil {
		return nil
	}
	own := in.Output
	if own == "" {
		own = in.Topic
	}
	return append(slices.Clone(s.Routes), own, s.DeadLetterTopic)
}

// check refuses a topic that is not listed. It does not look the topic up, so the error cannot reveal that it exists.
func (r routes) check(topic string) error {
	matches := func(pattern string) bool {
		prefix, wildcard := strings.CutSuffix(pattern, "*")
		return topic == pattern || wildcard && strings.HasPrefix(topic, prefix)
	}
	if r == nil || slices.ContainsFunc(r, matches) {
		return nil
	}
	return fmt.Errorf("route: the stage may not write to topic %q; add the topic to the stage's routes", topic)
}
