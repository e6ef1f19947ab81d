package records_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func (f *fixture) leaderEpoch() int32 {
	q := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	return kafkatest.Ask[*kmsg.MetadataResponse](f.conn, q).Topics[0].Partitions[0].LeaderEpoch
}

// A fenced consumer must refresh its metadata, which can delay the record by seconds.
func TestFirstWriteDoesNotFenceConsumers(t *testing.T) {
	f := start(t)
	before := int32(-1)
	for offset, want := range []string{"0:a", "1:a"} {
		q := fetchRequest("orders", int64(offset))
		epoch := f.leaderEpoch()
		if q.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch; epoch <= before {
			t.Errorf("the epoch is %d after a restart, and was %d", epoch, before)
		}
		f.write(batch("a"), int64(offset))
		f.expect(q, want)
		f.node.Restart()
		f.conn, before = f.node.Dial(), epoch
	}
}
