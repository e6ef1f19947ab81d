package access_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestDescriptionsHideStagesAndRecords(t *testing.T) {
	s := start(t, broker.AuthOn)
	stages := []api.Stage{{Module: "commands", Config: []byte(`{"inline":"hmac-key"}`), OnError: api.OnErrorDrop}}
	s.check(third(s.PutModule(s.admin, "identity", wasmtest.Identity())))
	s.check(third(s.PutView(s.admin, "masked", api.ViewSpec{Topic: "raw", Stages: stages}, nil)))
	s.check(third(s.PutDerivation(s.admin, "d", api.DerivationSpec{Topic: "raw", Output: "out", Stages: stages}, nil)))
	s.check(third(s.SetPipeline(s.admin, "raw", api.PipelineSpec{
		Stages: []api.Stage{{Module: "identity"}}, Candidate: &api.CandidateSpec{Stages: stages},
	}, nil)))
	for len(ok(s.Pipeline(s.admin, "raw"))(t).Candidate.Comparison.Samples) == 0 ||
		len(ok(s.Derivation(s.admin, "d"))(t).Failures) == 0 {
		s.produce(s.admin, "raw", "b") // the shadow skips records while it is loading
	}
	s.check(s.fetch(s.admin, "masked"))
	describe := []string{"describe view *", "describe pipeline *", "describe derivation *"}
	configs := append([]string{"alter view *", "describe_configs pipeline *", "describe_configs derivation *"}, describe...)
	for user, c := range map[string]struct {
		grants           []string
		configs, records bool
	}{
		"monitor": {describe, false, false}, "reviewer": {configs, true, false},
		"owner": {append(configs, "read topic raw", "alter pipeline raw"), true, true},
	} {
		ctx := s.as(user, c.grants...)
		for _, v := range []any{
			ok(s.Pipeline(ctx, "raw"))(t), ok(s.View(ctx, "masked"))(t), ok(s.Views(ctx))(t),
			ok(s.Derivation(ctx, "d"))(t), ok(s.Derivations(ctx))(t),
		} {
			text := string(ok(json.Marshal(v))(t))
			quotes := strings.Contains(text, wasmtest.FailureMessage) || strings.Contains(text, `"key":"key"`)
			if strings.Contains(text, "hmac-key") != c.configs || quotes != c.records || !strings.Contains(text, "last_error") {
				t.Errorf("%s sees %s", user, text)
			}
		}
	}
}

func TestReaderOfATopicDoesNotSeeTheInputOfItsPipeline(t *testing.T) {
	s := start(t, broker.AuthOn)
	s.check(third(s.PutModule(s.admin, "identity", wasmtest.Identity())))
	s.check(third(s.SetPipeline(s.admin, "raw", api.PipelineSpec{
		Stages:    []api.Stage{{Module: "commands", OnError: api.OnErrorDrop}},
		Candidate: &api.CandidateSpec{Stages: []api.Stage{{Module: "identity"}}},
	}, nil)))
	s.produce(s.admin, "raw", "t")
	for len(ok(s.Pipeline(s.admin, "raw"))(t).Candidate.Comparison.Samples) == 0 {
		s.produce(s.admin, "raw", "b") // the shadow skips records while it is loading
	}
	reader := s.as("reader", "read topic *", "describe_configs pipeline raw", "read module commands")
	text := string(ok(json.Marshal(ok(s.Pipeline(reader, "raw"))(t)))(t))
	if strings.Contains(text, wasmtest.FailureMessage) || strings.Contains(text, `"key":"key"`) {
		t.Errorf("the reader sees %s", text)
	}
	if lines := ok(s.ModuleLogs(reader, "commands", 0, 0))(t); len(lines) != 0 {
		t.Errorf("the reader sees %+v", lines)
	}
	s.produce(s.admin, "out", "t")
	s.check(s.fetch(s.admin, "out", commands...))
	if lines := ok(s.ModuleLogs(reader, "commands", 0, 0))(t); len(lines) == 0 {
		t.Error("the reader does not see the lines about stored records")
	}
}

func TestModuleLogsAndDryRunsShowOnlyPermittedTopics(t *testing.T) {
	s := start(t, broker.AuthOn)
	for _, topic := range []string{"raw", "out"} {
		s.check(third(s.SetPipeline(s.admin, topic, api.PipelineSpec{Stages: commands}, nil)))
		s.produce(s.admin, topic, "t")
	}
	developer := s.as("developer", "read module commands", "read topic out", "alter pipeline *")
	all, lines := ok(s.ModuleLogs(s.admin, "commands", 0, 0))(t), ok(s.ModuleLogs(developer, "commands", 0, 0))(t)
	if len(lines) == 0 || len(lines) == len(all) {
		t.Errorf("%d of %d lines are visible", len(lines), len(all))
	}
	for _, line := range lines {
		if line.Topic != "out" {
			t.Errorf("visible: %+v", line)
		}
	}
	s.check(s.DeleteTopic(s.admin, wasmtest.CommandTopic))
	req := broker.DryRunRequest{Records: recordtest.Values("x")}
	if len(ok(s.DryRun(s.admin, "commands", 0, req))(t).MissingTopics) != 1 ||
		len(ok(s.DryRun(developer, "commands", 0, req))(t).MissingTopics) != 0 {
		t.Error("a dry run must report a missing topic only to a caller who may describe it")
	}
}

func TestGroupHidesTopicsThatTheCallerMayNotDescribe(t *testing.T) {
	s := start(t, broker.AuthOn)
	ok(s.JoinGroup(s.admin, "g", api.GroupJoin{Topics: []string{"raw", "masked"}}, broker.OffsetSpec{}))(t)
	text := string(ok(json.Marshal(ok(s.Group(s.as("a", "describe group g", "read view masked"), "g"))(t)))(t))
	if strings.Contains(text, "raw") || !strings.Contains(text, "masked") {
		t.Errorf("got %s", text)
	}
}
