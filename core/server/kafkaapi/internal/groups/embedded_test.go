package groups

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FuzzEmbedded compares the decoders, which read only a prefix, with kmsg's.
func FuzzEmbedded(f *testing.F) {
	f.Add((&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"a", "b"}, UserData: []byte{1}}).AppendTo(nil))
	f.Add((&kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "a", Partitions: []int32{1, 2}}},
	}).AppendTo(nil))
	f.Add([]byte{0, 0, 0x7f, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, data []byte) {
		topics, partitions := subscribedTopics(data), assignedPartitions(data)
		var m kmsg.ConsumerMemberMetadata
		if m.ReadFrom(data) == nil &&
			!slices.EqualFunc(topics, m.Topics, func(a, b string) bool { return a == text(b) }) {
			t.Errorf("the topics are %q, want %q", topics, m.Topics)
		}
		var a kmsg.ConsumerMemberAssignment
		if a.ReadFrom(data) != nil {
			return
		}
		want := map[string][]int32{}
		for _, topic := range a.Topics {
			for _, p := range topic.Partitions {
				want[text(topic.Topic)] = append(want[text(topic.Topic)], p)
			}
		}
		if !maps.EqualFunc(partitions, want, slices.Equal) {
			t.Errorf("the partitions are %v, want %v", partitions, want)
		}
	})
}
