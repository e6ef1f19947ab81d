package groups_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
)

func TestANewMatchIsDividedAmongTheMembersThatMaySeeIt(t *testing.T) {
	t.Parallel()
	cluster, svc, restricted := secured(t, allowRead("group", "g"), allowRead("topic", "a1"))
	callers := map[string]context.Context{"first": cluster.Admin(), "second": cluster.Admin(), "restricted": restricted}
	epochs := map[string]int32{}
	beat := func(b broker.MemberBeat) (topics []string, newPartitions int) {
		t.Helper()
		b.Epoch = epochs[b.Member]
		own, err := svc.Reconcile(callers[b.Member], "g", b)
		kafkatest.Must(t, err)
		epochs[b.Member] = own.Epoch
		for _, c := range own.Claims {
			if c.Topic == "a3" {
				newPartitions++
			}
		}
		return own.Topics, newPartitions
	}
	for member := range callers {
		beat(broker.MemberBeat{Member: member, RebalanceTimeout: time.Minute, Pattern: new("a.")})
	}
	cluster.CreateTopic("a3", 12)
	if _, n := beat(broker.MemberBeat{Member: "first"}); n == 0 || n > 6 {
		t.Errorf("the first member to see the topic gets %d of its 12 partitions", n)
	}
	if topics, _ := beat(broker.MemberBeat{Member: "restricted"}); !slices.Equal(topics, []string{"a1"}) {
		t.Errorf("a member that may not see the topic subscribes to %v", topics)
	}
}
