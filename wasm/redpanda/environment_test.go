package redpanda

import (
	"slices"
	"testing"
)

func TestEnvironment(t *testing.T) {
	topics := Topics{Input: "a", Output: "b"}
	got, err := topics.Environment(map[string]string{"PATTERN": "x=y", "REDPANDA_OUTPUT_TOPIC_1": "c"})
	want := []string{"REDPANDA_INPUT_TOPIC=a", "REDPANDA_OUTPUT_TOPIC_0=b", "PATTERN=x=y", "REDPANDA_OUTPUT_TOPIC_1=c"}
	if err != nil || !slices.Equal(got, want) || !slices.Equal(topics.Others, []string{"c"}) {
		t.Errorf("got %q, %q, %v", got, topics.Others, err)
	}
	for name, value := range map[string]string{
		"REDPANDA_INPUT_TOPIC": "x", "REDPANDA_OUTPUT_TOPIC_0": "x", "REDPANDA_OUTPUT_TOPIC_1": "not a valid topic name",
		"": "x", "a=b": "x", "a\x00b": "x", "a": "x\x00b=c",
	} {
		if _, err := new(Topics).Environment(map[string]string{name: value}); err == nil {
			t.Errorf("%q=%q is accepted", name, value)
		}
	}
}
