package broker

import "github.com/wasmill/wasmill/core/errcode"

// groupsTopic is the internal topic of consumer groups.
const groupsTopic = "__consumer_groups"

// queuesTopic is the internal topic of work queues.
const queuesTopic = "__work_queues"

// transactionsTopic is the internal topic of transactional ids.
const transactionsTopic = "__transactions"

// keptIn is what the broker keeps in a topic; empty if that is no internal one.
func keptIn(topic string) string {
	switch topic {
	case groupsTopic:
		return "consumer groups"
	case queuesTopic:
		return "work queues"
	case transactionsTopic:
		return "transactions"
	default:
		return ""
	}
}

// refuseInternal refuses a change of a topic that the broker keeps for itself.
func refuseInternal(topic string) error {
	if what := keptIn(topic); what != "" {
		return errcode.New(errcode.InvalidTopic, "topic %s is the broker's own, which keeps the %s in it; choose another name", topic, what)
	}
	return nil
}
