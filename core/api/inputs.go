package api

import "strconv"

// DerivationInput is one source of a derivation that has several.
type DerivationInput struct {
	Topic string `json:"topic"`
	// What the plugin join compares: key (default), or a field such as value.id.
	Key string `json:"key,omitempty"`
}

// JoinCounts counts the input records of the plugin join. A record is in at most one count.
type JoinCounts struct {
	Matched   int64 `json:"matched"`   // Has at least one partner.
	Unmatched int64 `json:"unmatched"` // Has none, and can no longer get one.
	Late      int64 `json:"late"`      // Arrived too late to be joined.
}

// Sources returns the topics that the derivation is to read.
func (s DerivationSpec) Sources() []string { return sourcesOf(s.Topic, s.Inputs) }

// Sources returns the topics that the derivation reads.
func (d *Derivation) Sources() []string { return sourcesOf(d.Topic, d.Inputs) }

func sourcesOf(topic string, inputs []DerivationInput) []string {
	if len(inputs) == 0 {
		return []string{topic}
	}
	topics := make([]string, len(inputs))
	for i, in := range inputs {
		topics[i] = in.Topic
	}
	return topics
}

// PartitionName names a partition of a derivation's source in messages. topic is empty unless there are several inputs.
func PartitionName(topic string, partition int32) string {
	name := "partition " + strconv.Itoa(int(partition))
	if topic != "" {
		name += " of " + topic
	}
	return name
}
