package main

import (
	"strings"
	"testing"
)

func TestTheBrokerCreatesDeadLetterTopics(t *testing.T) {
	t.Parallel()
	const topics = "topics: [{name: in}, {name: out}]\n"
	const manifest = topics + `
pipelines: [{topic: in, stages: [{module: rekey, on_error: dead_letter, config: {fields: [id]}}]}]
derivations:
  - {name: d, topic: in, output: out, stages: [{module: rekey, dead_letter_topic: named, config: {fields: [shop]}}]}
`
	s := newSession(t, "off")
	s.want(0, manifest, "apply -f -")
	s.want(0, manifest, "diff --prune -f -")
	s.want(0, "{\"shop\":1}\n{\"id\":2}", "produce in")
	s.want(0, "", "dead-letter list dead-letters.pipeline.in", "id is missing")
	s.await("the dead letter", func() bool { return strings.Contains(s.want(0, "", "dead-letter list named"), "shop is missing") })
	s.want(0, "", "topic describe named --json", `"retention.ms": "-1"`)
	if code, output := s.try("", "topic delete named"); code == 0 || !strings.Contains(output, "is used by") {
		t.Errorf("deleting a dead-letter topic in use: exit code %d:\n%s", code, output)
	}

	if code, _ := s.try("", "derive create loop --topic out --output in --stage aggregate,dead_letter_topic=unused"); code == 0 {
		t.Error("a cycle was accepted")
	}
	if listed := s.want(0, "", "topic list"); strings.Contains(listed, "unused") {
		t.Errorf("a refused change has created its topic:\n%s", listed)
	}
}
