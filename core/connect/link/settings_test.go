package link

import (
	"fmt"
	"maps"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
)

func TestSettingsOfOtherBrokers(t *testing.T) {
	for _, c := range []struct{ key, value, want string }{
		{"redpanda.remote.read", "true", "map[] []"},
		{"delete.retention.ms", "-1", "map[delete.retention.ms:" + never + "] []"},
		{"max.compaction.lag.ms", "9223372036854", "map[] []"},
		{"min.cleanable.dirty.ratio", "-1", "map[min.cleanable.dirty.ratio:0] []"},
		{"retention.ms", "-2", "map[retention.ms:-1] []"},
		{"cleanup.policy", "", "map[retention.ms:-1] []"},
		{"cleanup.policy", "delete, compact", "map[cleanup.policy:delete, compact] []"},
		{"max.message.bytes", "2147483647", "map[max.message.bytes:16777216] []"},
		{"retention.ms", "soon", `map[retention.ms:-1] [retention.ms="soon"]`},
		{"message.timestamp.type", "Other", `map[] [message.timestamp.type="Other"]`},
	} {
		values := maps.Clone(metadata.ExtendedDefaults(1))
		values[c.key] = c.value
		if got := fmt.Sprint(topicSettings{values: values}.followed(&metadata.TopicLink{})); got != c.want {
			t.Errorf("%s=%s gives %s, want %s", c.key, c.value, got, c.want)
		}
	}
}
