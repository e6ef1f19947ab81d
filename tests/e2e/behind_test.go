package e2e

import (
	"errors"
	"sync"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// A broker that cannot catch up must not deny what was created while it was stopped.
func TestBrokerThatIsBehindDeniesNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	brokers := harness.StartCluster(t, 3, harness.Options{}).Brokers
	first, second, behind := brokers[0], brokers[1], brokers[2]
	c, ctx := first.Client(t), deadline(t)
	topic(t, c, "old", 1)
	must(behind.Client(t).Topic(ctx, "old"))(t)
	behind.Stop(t)

	harness.CreateTopic(t, c, client.TopicSpec{Name: "new", Partitions: 1, Replication: 1})
	must(c.PutModule(ctx, "keep", wasmtest.Identity()))(t)
	stages := []client.Stage{{Module: "keep"}}
	must(c.SetPipeline(ctx, "old", stages))(t)
	must(c.PutView(ctx, "view", "old", stages))(t)
	must(c.PutDerivation(ctx, "copy", client.DerivationSpec{Topic: "old", Output: "new", StartFrom: client.Earliest, Stages: stages}))(t)
	first.Kill(t)
	second.Kill(t)
	behind = behind.Restart(t)
	stale := behind.ClientWith(t, client.Options{Retries: -1})

	var asking sync.WaitGroup
	for name, ask := range map[string]func() (any, error){
		"topic":                    func() (any, error) { return stale.Topic(ctx, "new") },
		"pipeline of a new topic":  func() (any, error) { return stale.Pipeline(ctx, "new") },
		"pipeline of an old topic": func() (any, error) { return stale.Pipeline(ctx, "old") },
		"purge":                    func() (any, error) { return stale.DeleteRecords(ctx, "new", 0, client.Latest) },
		"view":                     func() (any, error) { return stale.View(ctx, "view") },
		"derivation":               func() (any, error) { return stale.Derivation(ctx, "copy") },
		"module":                   func() (any, error) { return stale.Module(ctx, "keep", 0) },
	} {
		asking.Go(func() {
			_, err := ask()
			if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Code != errcode.NotLeaderOrFollower {
				t.Errorf("%s: %v, want NOT_LEADER_OR_FOLLOWER", name, err)
			}
		})
	}
	asking.Wait()
	behind.Kill(t)
}
