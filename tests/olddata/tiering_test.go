package olddata

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// checkTiering continues what make/tiering.go stored: new objects follow the old ones. The comparison of states has read
// the old ones.
func checkTiering(t *testing.T, c *client.Client) {
	ctx, tick := deadline(t), time.Tick(20*time.Millisecond)
	for _, name := range []string{"early-tiered", "late-tiered"} {
		state := func() client.PartitionState {
			topic, err := c.Topic(ctx, name)
			succeed(t, err)
			return topic.State[0]
		}
		before := state()
		if before.Tier.LocalStartOffset <= before.LogStartOffset || before.Tier.Error != "" {
			t.Fatalf("%s has no records that are only remote: %+v", name, before)
		}
		for range 6 {
			produce(t, c, name, 0, recordtest.Build(t, record.BuilderOptions{}, recordtest.Values(strings.Repeat("x", 60_000))...))
		}
		for state().Tier.LocalStartOffset < before.HighWatermark {
			<-tick
		}
		_, rows, err := ReadLog(ctx, c, name, 0)
		const hidden = 2 // an aborted record and its marker
		if succeed(t, err); int64(len(rows)) != before.HighWatermark-before.LogStartOffset-hidden+6 {
			t.Errorf("%s has %d records, after 6 were added to %+v", name, len(rows), before)
		}
	}
}
