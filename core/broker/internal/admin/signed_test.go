package admin_test

import (
	"crypto/ed25519"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/module/signature"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestUnsignedModulesKeepRunningButGetNoNewUse(t *testing.T) {
	ctx, o := t.Context(), broker.Options{DataDir: t.TempDir()}
	s := newSandbox(t, brokertest.Start(t, o), "in", "other")
	brokertest.SetPipeline(t, s.Broker, "in", s.probe)
	brokertest.CloseBroker(t, s.Broker)

	public, private, err := ed25519.GenerateKey(nil)
	s.check(err)
	o.ModuleKeys = []ed25519.PublicKey{public}
	s.Broker = brokertest.Start(t, o)
	s.produce(s.as("User:alice"), "in", "p")
	brokertest.WantValues(t, s.fetch(ctx, "in", 0), "User:alice")

	_, _, err = s.PutModule(ctx, "probe", wasmtest.Probe())
	brokertest.WantCode(t, "upload", err, errcode.InvalidModule)
	unsigned := []api.Stage{s.probe}
	_, _, err = s.SetPipeline(ctx, "other", api.PipelineSpec{Stages: unsigned}, nil)
	brokertest.WantCode(t, "pipeline", err, errcode.InvalidPipeline)
	_, _, err = s.PutView(ctx, "view", api.ViewSpec{Topic: "in", Stages: unsigned}, nil)
	brokertest.WantCode(t, "view", err, errcode.InvalidPipeline)
	_, _, err = s.PutDerivation(ctx, "d", api.DerivationSpec{Topic: "in", Output: "other", Stages: unsigned}, nil)
	brokertest.WantCode(t, "derivation", err, errcode.InvalidPipeline)
	_, err = s.DryRun(ctx, "probe", 0, broker.DryRunRequest{Topic: "in", Records: recordtest.Values("a")})
	brokertest.WantCode(t, "dry run", err, errcode.InvalidPipeline)
	_, err = s.DryRun(ctx, "probe", 0, broker.DryRunRequest{Draft: wasmtest.Probe()})
	brokertest.WantCode(t, "draft", err, errcode.InvalidModule)
	req := brokertest.FetchOf("in", 0, 0)
	req.Partitions[0].Stages = unsigned
	resp, err := s.Fetch(ctx, req)
	s.check(err)
	defer resp.Release()
	brokertest.WantCode(t, "ad hoc", resp.Partitions[0].Err, errcode.InvalidPipeline)

	wasm, err := signature.Sign(wasmtest.Probe(), private)
	s.check(err)
	canary := &api.CandidateSpec{Stages: []api.Stage{brokertest.Push(t, s.Broker, "probe", wasm)}, Percent: 10}
	_, _, err = s.SetPipeline(ctx, "in", api.PipelineSpec{Stages: unsigned, Candidate: canary}, nil)
	s.check(err)
	_, err = s.PromotePipeline(ctx, "in", nil)
	s.check(err)
	_, _, err = s.RollbackPipeline(ctx, "in", 0, nil)
	brokertest.WantCode(t, "rollback", err, errcode.InvalidPipeline)
}
