package deploy_test

import (
	"os"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func earlierBuild(t *testing.T, plugin string) []byte {
	t.Helper()
	return must(os.ReadFile("../../../../plugins/testdata/v0.4.0/" + plugin + ".wasm"))(t)
}

func TestNewDefaultsAloneBlockNoSwitch(t *testing.T) {
	t.Parallel()
	b := single(t, "in", "mid")
	for _, plugin := range []string{"filter", "redact"} {
		brokertest.Push(t, b, plugin, earlierBuild(t, plugin))
	}
	flow := func(former bool, keep string) []api.DeploymentChange {
		first, second := pipeline("in", stages(`redact {"mask":["email"]}`)), pipeline("mid", stages(`redact {"mask":["last.id"]}`))
		shown, window := stages(`filter {"keep":"`+keep+`"}`), stages(`aggregate {"size":"1h","last":["id"]}`)
		first.Pipeline.AllWrites, second.Pipeline.AllWrites = new(!former), new(!former)
		if former {
			first.Pipeline.Stages[0].Version, second.Pipeline.Stages[0].Version, shown[0].Version = 1, 1, 1
			shown[0].OnError, window[0].OnError = api.OnErrorDrop, api.OnErrorDrop
		}
		return []api.DeploymentChange{first, second, view("large", "in", shown), derivation("in", "mid", window)}
	}
	deploy(t, b, flow(true, "value.id > 5")...)
	keep(t, b, "in", "mid")

	wider, skipping, unmasked := flow(false, "value.id > 0"), flow(false, "value.id > 5"), flow(false, "value.id > 5")
	skipping[2].View.Stages[0].OnError = api.OnErrorSkip
	unmasked[0].Pipeline.Stages = stages("pass")
	for name, changes := range map[string][]api.DeploymentChange{"a wider filter": wider, "skip": skipping, "no mask": unmasked} {
		brokertest.WantCode(t, name, try(t, b, api.DeploymentSwitch{Changes: changes}), errcode.DeploymentBlocked)
	}
	deploy(t, b, flow(false, "value.id > 5")...)
}

func TestAStageWithoutAVersionGetsTheCurrentBuild(t *testing.T) {
	t.Parallel()
	b := single(t, "old", "new")
	set := func(topic, text string, version int) int {
		t.Helper()
		spec := api.PipelineSpec{Stages: stages(text)}
		spec.Stages[0].Version = version
		p, _, err := b.SetPipeline(t.Context(), topic, spec, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p.Stages[0].Version
	}
	const mask = `redact {"mask":["email"]}`
	brokertest.Push(t, b, "redact", earlierBuild(t, "redact"))
	if got := []int{set("old", mask, 1), set("new", mask, 0), set("new", mask, 0)}; !slices.Equal(got, []int{1, 2, 2}) {
		t.Errorf("the versions are %v", got)
	}
	if got := must(b.Pipeline(t.Context(), "old"))(t).Stages[0].Version; got != 1 {
		t.Errorf("the stored stage has version %d", got)
	}
	brokertest.Push(t, b, "redact", earlierBuild(t, "redact"))
	if got := set("new", mask, 0); got != 3 {
		t.Errorf("after a return to the earlier build, the stage has version %d", got)
	}
	brokertest.Push(t, b, "pass", wasmtest.Identity())
	if got := set("new", "pass", 0); got != 1 {
		t.Errorf("a user's module with the name of a plugin has version %d", got)
	}
}
