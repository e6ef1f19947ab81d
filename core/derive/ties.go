package derive

import "github.com/wasmill/wasmill/core/record"

// inputLanes is more than a topic has partitions.
const inputLanes = 1 << 24

// sourceLane returns pipeline.State.Lane for the batch at hand. A batch of a shuffle topic has records of one source partition.
func (s *stretch) sourceLane() int32 {
	if len(s.envelopes) == 0 {
		return s.number
	}
	return int32(s.envelopes[0].Input)*inputLanes + s.envelopes[0].Partition
}

// noteOrigin notes who has set the timestamps of a batch, and the source partition that orders its ties.
func (s *stretch) noteOrigin(batch record.Batch) {
	s.appendTime = batch.IsLogAppendTime()
	if s.state != nil {
		s.state.Lane = s.sourceLane()
	}
}
