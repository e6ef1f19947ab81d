package produce

import (
	"math"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

// timestamps are those that the records of the request may have.
func (r *produceRequest) timestamps() record.TimeRange {
	if r.ManualTime {
		return record.Around(streamtime.TestNow, math.MaxInt64, r.topic.Config.TimestampAfterMs)
	}
	return r.topic.Timestamps()
}
