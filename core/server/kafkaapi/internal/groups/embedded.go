package groups

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
)

// consumerProtocol is the protocol type whose metadata and assignments have a standard layout. They are decoded only to
// show lag and owners and to protect offsets, so data that cannot be decoded is no error. All versions of both
// layouts begin alike.
const consumerProtocol = classicgroup.ConsumerType

// maxDecodedBytes keeps data that the facade will refuse from being decoded first.
const maxDecodedBytes = 1 << 20

func subscribedTopics(metadata []byte) (topics []string) {
	if len(metadata) > maxDecodedBytes {
		return nil
	}
	r := kbin.Reader{Src: metadata}
	r.Int16()
	for n := r.ArrayLen(); n > 0 && r.Ok(); n-- {
		topics = append(topics, text(r.String()))
	}
	if !r.Ok() {
		return nil
	}
	return topics
}

func assignedPartitions(assignment []byte) map[string][]int32 {
	if len(assignment) > maxDecodedBytes {
		return nil
	}
	partitions := map[string][]int32{}
	r := kbin.Reader{Src: assignment}
	r.Int16()
	for topics := r.ArrayLen(); topics > 0 && r.Ok(); topics-- {
		topic := text(r.String())
		for n := r.ArrayLen(); n > 0 && r.Ok(); n-- {
			partitions[topic] = append(partitions[topic], r.Int32())
		}
	}
	if !r.Ok() || len(partitions) == 0 {
		return nil
	}
	return partitions
}

// embed presents a member to which the coordinator assigns as a classic consumer.
func embed(m *broker.MemberView) (metadata, assignment []byte) {
	return (&kmsg.ConsumerMemberMetadata{Topics: m.Topics}).AppendTo(nil),
		(&kmsg.ConsumerMemberAssignment{Topics: claimed(m, true)}).AppendTo(nil)
}

// claimed returns a member's partitions by topic, with or without those that it has to give up.
func claimed(m *broker.MemberView, withRevoked bool) (topics []kmsg.ConsumerMemberAssignmentTopic) {
	for _, c := range m.Claims {
		if c.Until != 0 && !withRevoked {
			continue
		}
		if len(topics) == 0 || topics[len(topics)-1].Topic != c.Topic {
			topics = append(topics, kmsg.ConsumerMemberAssignmentTopic{Topic: c.Topic})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, c.Number)
	}
	return topics
}
