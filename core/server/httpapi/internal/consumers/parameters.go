package consumers

import (
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/records"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// defaultPollWait is how long a consumer of a group or a queue waits for records that does not say how long: whoever asks in a
// loop, as with curl, is not to ask all the time.
const defaultPollWait = 10 * time.Second

// pollWait is the wait that a request's wait_ms asks for, within the server's limit. A negative one stays negative.
func pollWait(c *wire.Call, ms *int64) time.Duration {
	wait := defaultPollWait
	if ms != nil {
		wait = time.Duration(max(-1, min(*ms, 1<<31))) * time.Millisecond
	}
	return min(wait, c.Limits.MaxWait)
}

// parseStart reads where a group or a queue begins.
func parseStart(start string) (broker.OffsetSpec, error) {
	if start == "" {
		return broker.OffsetSpec{}, nil
	}
	at, perPartition, err := records.ParseOffset(start)
	if err == nil && (at.Offset >= 0 || perPartition) {
		err = errcode.New(errcode.InvalidRequest, "start is %q; it must be earliest, latest or a time", wire.Clip([]byte(start)))
	}
	return at.OffsetSpec, err
}
