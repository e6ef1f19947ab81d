package coordination_test

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestRetentionOutlastsTheDelayedJobsOfARecreatedTopic(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "jobs", 1)
	w := newWorker(t, b, "q", api.QueueSpec{Topic: "jobs", DueHeader: "due"})
	w.must(b.DeleteTopic(t.Context(), "jobs"))
	brokertest.MakeTopic(t, b, "jobs", 1)
	w.schedule("later", dueIn(72*time.Hour))
	w.expect()
	w.await(api.QueueBacklog{Total: 1, Delayed: 1})
	brokertest.WantCode(t, "a lower retention", w.alter("retention.ms", "1000"), errcode.InvalidConfig)
	brokertest.WantCode(t, "removing the due header", w.set(api.QueueSpec{Topic: "jobs"}), errcode.InvalidRequest)
}
