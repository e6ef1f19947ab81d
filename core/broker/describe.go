package broker

import (
	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
)

// describe leaves it to the caller how much there is in the topic.
func (t *topicState) describe() api.Topic {
	info := shape.Topic(t.meta)
	info.Effective = t.config.Map()
	info.PipelineVersion = t.write.Current().Version()
	for i := range t.places {
		if t.places[i].problem() != nil {
			info.Failing++
		}
	}
	return info
}

// size is how much there is in the replica that this broker has; nothing if it has none.
func (at *place) size() (records, bytes int64) {
	if at.replica == nil {
		return 0, 0
	}
	bounds := at.replica.Bounds()
	return bounds.HighWatermark - bounds.LogStart, at.replica.SizeBytes()
}

// describe describes a partition that self, this broker, or another leads.
func (at *place) describe(number int32, self raft.ServerID) api.PartitionState {
	state := api.PartitionState{Partition: number, Leader: string(self)}
	if at.away() {
		state.Leader = string(at.leader().id)
	}
	if p := at.replica; p != nil {
		bounds := p.Bounds()
		state.LogStartOffset, state.HighWatermark, state.SizeBytes = bounds.LogStart, bounds.HighWatermark, p.SizeBytes()
	}
	state.State = at.state()
	if err := at.problem(); err != nil {
		state.Error = err.Error()
	}
	return state
}
