package groups_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestFirstRebalanceIsDelayed(t *testing.T) {
	t.Parallel()
	const delay = 3 * time.Second
	var o kafkatest.Options
	o.Kafka.RebalanceDelay = delay
	cluster := kafkatest.Start(t, o)
	q := &kmsg.JoinGroupRequest{
		Version: 3, Group: group, SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000, ProtocolType: "test",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "test"}},
	}
	began := time.Now()
	joined := kafkatest.Ask[*kmsg.JoinGroupResponse](cluster.Nodes[0].Dial(), q)
	expect(t, "join", joined.ErrorCode, nil)
	if waited := time.Since(began); waited < delay || joined.Generation != 1 {
		t.Errorf("generation %d began after %v, want generation 1 after at least %v", joined.Generation, waited, delay)
	}
}
