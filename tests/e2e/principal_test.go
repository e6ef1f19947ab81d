package e2e

import (
	"encoding/json"
	"testing"

	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// One of the two brokers must forward the request to the partition's leader.
func TestModulesSeeTheProducerOnEveryBroker(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), harness.NewSecurity(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	brokers := harness.StartCluster(t, 2, harness.Options{Security: s}).Brokers
	c := brokers[0].Client(t)
	check(c.CreateTopic(ctx, client.TopicSpec{Name: "t", Partitions: 1}))
	check(c.PutModule(ctx, "probe", wasmtest.Probe()))
	check(c.SetPipeline(ctx, "t", []client.Stage{{Module: "probe"}}))
	for _, b := range brokers {
		check(b.Client(t).ProduceRecords(ctx, "t", []client.JSONRecord{{Value: json.RawMessage(`"p"`)}}))
	}
	got, err := c.FetchPartition(ctx, client.PartitionFetch{Topic: "t"})
	check(nil, err)
	values := recordtest.ValuesOf(t, got.Partitions[0].Batches)
	if len(values) != 2 || values[0] != "User:admin" || values[1] != "User:admin" {
		t.Errorf("the module read %q", values)
	}
}
