package broker_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestChangesAreLogged: each change has one line that says what changed and who did it; what changes nothing has none.
func TestChangesAreLogged(t *testing.T) {
	var log strings.Builder
	b := brokertest.Start(t, broker.Options{})
	b.Parts.Changes.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
	ctx := broker.CalledBy(t.Context(), broker.Caller{Address: "10.0.0.1:5", Agent: "curl/8", RequestID: "r1"})
	const by = ` by=10.0.0.1:5 agent=curl/8 request_id=r1`
	stages := []api.Stage{{Module: "commands", Config: []byte(`{"secret":"s"}`)}}
	ten := "10000"
	for _, c := range []struct {
		change func() error
		want   string
	}{
		{func() error { _, err := b.CreateTopic(ctx, api.TopicSpec{Name: "orders", Partitions: 2}); return err },
			`msg="topic created" topic=orders partitions=2 config=map[]` + by},
		{func() error { _, err := b.CreateTopic(ctx, api.TopicSpec{Name: "orders", Partitions: 2}); return err }, ""}, // refused
		{func() error {
			_, err := b.AlterTopic(ctx, "orders", api.TopicChange{Partitions: 3, Config: map[string]*string{"retention.ms": &ten}})
			return err
		}, `msg="topic changed" topic=orders partitions=3 config=map[retention.ms:10000]` + by},
		{func() error { _, err := b.AlterTopic(ctx, "orders", api.TopicChange{Partitions: 3}); return err }, ""},
		{func() error { _, _, err := b.PutModule(ctx, "commands", wasmtest.Commands(0)); return err }, `msg="module added" module=commands@1 sha256=`},
		{func() error { _, _, err := b.PutModule(ctx, "commands", wasmtest.Commands(0)); return err }, ""},
		{func() error {
			_, _, err := b.SetPipeline(ctx, "orders", api.PipelineSpec{Stages: stages}, nil)
			return err
		},
			`msg="pipeline set" topic=orders version=1 stages=[commands@1] all_writes=true` + by},
		{func() error { return b.DeletePipeline(ctx, "orders", nil) }, `msg="pipeline deleted" topic=orders` + by},
		{func() error {
			_, _, err := b.PutView(ctx, "seen", api.ViewSpec{Topic: "orders", Stages: stages}, nil)
			return err
		},
			`msg="view set" view=seen topic=orders version=1 stages=[commands@1]` + by},
		{func() error { return b.DeleteView(ctx, "seen", nil) }, `msg="view deleted" view=seen` + by},
		{func() error { _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "out"}); return err }, `msg="topic created" topic=out partitions=1 config=map[]`},
		{func() error {
			_, _, err := b.PutDerivation(ctx, "derive", api.DerivationSpec{Topic: "orders", Output: "out", Stages: stages}, nil)
			return err
		}, `msg="derivation set" derivation=derive topic=orders output=out version=1 stages=[commands@1]` + by},
		{func() error { return b.DeleteDerivation(ctx, "derive", nil) }, `msg="derivation deleted" derivation=derive` + by},
		{func() error { return b.DeleteModule(ctx, "commands", 0) }, `msg="module deleted with all versions" module=commands` + by},
		{func() error { return b.DeleteTopic(ctx, "orders") }, `msg="topic deleted" topic=orders` + by},
		{func() error { _, err := b.AllocateProducerID(ctx); return err }, ""},
	} {
		log.Reset()
		if err := c.change(); err != nil && c.want != "" {
			t.Errorf("%s: %v", c.want, err)
		}
		got := log.String()
		if !strings.HasPrefix(got, "level=INFO "+c.want) && c.want != "" || strings.Count(got, "\n") != min(len(c.want), 1) {
			t.Errorf("logged %q, want %q", got, c.want)
		}
		if strings.Contains(got, "secret") {
			t.Errorf("the configuration of a stage is told: %s", got)
		}
	}
	if message, _ := request.DescribeChange(metadata.SettleDerivation{}, metadata.Result{}); message != "" {
		t.Errorf("%q is logged as if somebody had asked for it", message)
	}
}

func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
