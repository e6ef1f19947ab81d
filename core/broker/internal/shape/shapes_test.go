package shape

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// TestShapesAreWhole converts structs whose every field is set: no field of a shape stays zero but those
// that do not come from the metadata.
func TestShapesAreWhole(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	stages := []metadata.Stage{{
		Module: "m", Version: 2, Config: json.RawMessage(`{}`), OnError: abi.OnErrorDeadLetter,
		DeadLetterTopic: "dead", Limits: metadata.StageLimits{MemoryBytes: 1 << 20}, Capabilities: []string{"log"},
		Routes: []string{"eu-*"}, Decode: true, Encode: "destination", SchemaID: 1, Tables: []string{"t"}, ID: "first",
		KeepsKeys: true,
	}}
	candidate := &metadata.Candidate{Stages: stages, Percent: 10, Partitions: []int32{1}}
	for _, c := range []struct {
		shape   any
		foreign []string
	}{
		{Topic(&metadata.Topic{
			ID: 1, Name: "t", Partitions: 2, Replication: 3, Config: map[string]string{"a": "b"}, CreatedAt: at, Restoring: "b/t", PromotedFrom: 4,
			Promotion: &metadata.Promotion{Unread: []int64{1}},
		}), []string{
			"Effective", "Records", "SizeBytes", "Failing", "State", "Replicas", "PipelineVersion", "ViewOf", "Link",
			"RemoteBytes", "UploadLagBytes", "TierFailing",
		}},
		{*Module(&metadata.Module{
			Name: "m", Version: 1, SHA256: "aa", Size: 2, ABI: "v1", Fields: []string{"key"}, CreatedAt: at,
		}), []string{"Builtin"}},
		{*Pipeline(&metadata.Pipeline{
			Topic: "t", Version: 1, Stages: stages, UpdatedAt: at, Candidate: candidate, AllWrites: true,
		}), []string{"Error", "Failures", "Stats", "Bypassed", "Warnings", "Account"}},
		{Pipeline(&metadata.Pipeline{Candidate: candidate}).Candidate.CandidateSpec, nil},
		{*View(&metadata.View{
			Name: "v", Topic: "t", Version: 1, Stages: stages, UpdatedAt: at, Skips: []metadata.ViewSkip{{Offset: 1}},
			HiddenRows: api.HiddenRowsOmit,
		}), []string{"Error", "Failures", "Stats", "Warnings", "Account", "Stop"}},
		{Derivation(&metadata.Derivation{
			ID: 1, Name: "d", Topic: "t", Output: "o", StartFrom: "latest", Version: 1, Paused: true, Stages: stages, UpdatedAt: at,
			IdleTimeoutMS: 1, Halted: "it loops", Inputs: []metadata.Input{{Topic: "t"}, {Topic: "u"}},
		}), []string{
			"Progress", "Failures", "Stats", "Warnings", "Account", "Repartition", "SplitGroups", "PausedRecord", "DiscardedRecord", "FailingSince",
			"MisreadsRows", "Rebuild",
		}},
		{Stages(stages)[0], nil},
	} {
		v := reflect.ValueOf(c.shape)
		for i := range v.NumField() {
			name := v.Type().Field(i).Name
			if v.Field(i).IsZero() && !slices.Contains(c.foreign, name) {
				t.Errorf("%T: %s is not converted", c.shape, name)
			}
		}
	}
	if back := StoredStages(Stages(stages)); !reflect.DeepEqual(back, stages) {
		t.Errorf("stages come back as %+v", back)
	}
	if back := StoredCandidate(&Pipeline(&metadata.Pipeline{Candidate: candidate}).Candidate.CandidateSpec); !reflect.DeepEqual(back, candidate) {
		t.Errorf("a candidate comes back as %+v", back)
	}
	if Stages(nil) != nil || StoredStages(nil) != nil {
		t.Error("no stages must stay nil")
	}
	if api.MaxStages != abi.MaxStages {
		t.Errorf("the API allows %d stages, the pipelines %d", api.MaxStages, abi.MaxStages)
	}
}
