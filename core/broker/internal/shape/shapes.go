package shape

import (
	"cmp"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/rollout"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// This file is the only place where the structs of the metadata, which are stored, become the shapes of
// the API, which are answered. What both sides hold of slices and maps is shared: neither changes it.

func Topic(m *metadata.Topic) api.Topic {
	return api.Topic{
		ID: uint64(m.ID), Name: m.Name, Partitions: m.Partitions, Replication: m.Replication,
		Config: m.Config, CreatedAt: m.CreatedAt, Restoring: m.Restoring, PromotedFrom: m.PromotedFrom,
		RetentionSuspended: m.Promotion.SuspendsRetention(),
	}
}

// Broker is what the metadata knows of a broker.
func Broker(m *metadata.Broker) api.Broker {
	return api.Broker{
		ID: m.ID, HTTP: m.HTTP, Peer: m.Peer, Rack: m.Rack, Draining: m.Draining, Maintenance: m.Maintenance,
		State: api.BrokerServing, Metadata: api.MetadataLearner,
	}
}

func Module(m *metadata.Module) *api.Module {
	if m == nil {
		return nil
	}
	return &api.Module{
		Name: m.Name, Version: m.Version, SHA256: m.SHA256, Size: m.Size, ABI: m.ABI, Fields: m.Fields,
		CreatedAt: m.CreatedAt,
	}
}

func Pipeline(m *metadata.Pipeline) *api.Pipeline {
	if m == nil {
		return nil
	}
	p := &api.Pipeline{Topic: m.Topic, Version: m.Version, Stages: Stages(m.Stages), UpdatedAt: m.UpdatedAt, AllWrites: m.AllWrites}
	if c := m.Candidate; c != nil {
		p.Candidate = &api.Candidate{CandidateSpec: api.CandidateSpec{Stages: Stages(c.Stages), Percent: c.Percent, Partitions: c.Partitions}}
	}
	return p
}

// StoredCandidate is the way back.
func StoredCandidate(c *api.CandidateSpec) *metadata.Candidate {
	if c == nil {
		return nil
	}
	return &metadata.Candidate{Stages: StoredStages(c.Stages), Percent: c.Percent, Partitions: c.Partitions}
}

// ShowCandidate fills in what a candidate did on this broker.
func ShowCandidate(c *api.Candidate, s rollout.Status) {
	c.Failures, c.Stats = Failures(s.Failures), Stats(s.Stats)
	if s.Comparison == nil {
		return
	}
	c.Comparison = &api.Comparison{
		Compared: s.Comparison.Compared, Differing: s.Comparison.Differing, Skipped: s.Comparison.Skipped, Problem: s.Comparison.Problem,
		Samples: Convert(s.Comparison.Samples, func(d rollout.Difference) api.Difference {
			shown := api.Difference{
				Partition: d.Partition, Timestamp: time.UnixMilli(d.Timestamp).UTC(), Active: d.Active.String(), Candidate: d.Candidate.String(),
				Message: d.Message, Differs: d.Differs,
			}
			if d.Key != nil {
				key := strings.ToValidUTF8(string(d.Key), "\uFFFD")
				shown.Key = &key
			}
			return shown
		}),
	}
}

func View(m *metadata.View) *api.View {
	if m == nil {
		return nil
	}
	return &api.View{
		Name: m.Name, Topic: m.Topic, Version: m.Version, Stages: Stages(m.Stages), UpdatedAt: m.UpdatedAt, HiddenRows: m.HiddenRows,
		Skips: Convert(m.Skips, func(s metadata.ViewSkip) api.ViewSkip { return api.ViewSkip(s) }),
	}
}

// Derivation leaves the progress to the caller.
func Derivation(m *metadata.Derivation) api.Derivation {
	return api.Derivation{
		ID: m.ID, Name: m.Name, Topic: m.Topic, Output: m.Output, StartFrom: m.StartFrom, Version: m.Version, Paused: m.Paused,
		Inputs: inputs(m.Inputs), Reads: cmp.Or(m.Reading, api.ReadsEvents), ReadsByDefault: m.Reading == "",
		Stages: Stages(m.Stages), UpdatedAt: m.UpdatedAt, PauseReason: m.Halted, IdleTimeoutMS: m.IdleTimeoutMS,
	}
}

func Failures(failures []pipeline.Failures) []api.StageFailures {
	return Convert(failures, func(f pipeline.Failures) api.StageFailures {
		return api.StageFailures{
			Stage: f.Stage, Module: f.Module, Records: f.Records, BreakerOpen: f.Open, LastAt: f.LastAt.UTC().Truncate(time.Millisecond), LastError: f.Reason,
			BreakerOpenSince: f.OpenSince.UTC(),
		}
	})
}

func Stats(stats []pipeline.Stats) []api.StageStats {
	return Convert(stats, func(s pipeline.Stats) api.StageStats {
		return api.StageStats{
			Stage: s.Stage, Module: s.Module, Records: int64(s.In), Kept: int64(s.Kept), Emitted: int64(s.Emitted),
			Routed: int64(s.Routed), DeadLettered: int64(s.DeadLettered), Dropped: int64(s.Dropped), Rejected: int64(s.Rejected),
			Failed: int64(s.Failed), Fuel: s.Fuel, ElapsedNS: int64(s.Took), Replaced: int64(s.Replaced),
		}
	})
}

func Stages(stages []metadata.Stage) []api.Stage {
	return Convert(stages, func(s metadata.Stage) api.Stage {
		return api.Stage{
			Module: s.Module, Version: s.Version, Config: s.Config, OnError: api.OnError(s.OnError),
			DeadLetterTopic: s.DeadLetterTopic, Limits: api.StageLimits(s.Limits), Capabilities: s.Capabilities,
			Routes: s.Routes, Decode: s.Decode, Encode: s.Encode, SchemaID: s.SchemaID, Tables: s.Tables, ID: s.ID,
			KeepsKeys: s.KeepsKeys,
		}
	})
}

// StoredStages is the way back: stages as a request names them, for a command.
func StoredStages(stages []api.Stage) []metadata.Stage {
	return Convert(stages, func(s api.Stage) metadata.Stage {
		return metadata.Stage{
			Module: s.Module, Version: s.Version, Config: s.Config, OnError: abi.OnError(s.OnError),
			DeadLetterTopic: s.DeadLetterTopic, Limits: metadata.StageLimits(s.Limits), Capabilities: s.Capabilities,
			Routes: s.Routes, Decode: s.Decode, Encode: s.Encode, SchemaID: s.SchemaID, Tables: s.Tables, ID: s.ID,
			KeepsKeys: s.KeepsKeys, Secrets: metadata.SecretRefs(s.Config),
		}
	})
}

// Convert maps every element; a nil list stays nil, as JSON tells the two apart.
func Convert[From, To any](list []From, one func(From) To) []To {
	if list == nil {
		return nil
	}
	out := make([]To, len(list))
	for i, v := range list {
		out[i] = one(v)
	}
	return out
}

// List converts a list of pointers into a list of values that is never nil.
func List[From, To any](list []*From, one func(*From) *To) []To {
	out := make([]To, 0, len(list))
	for _, v := range list {
		out = append(out, *one(v))
	}
	return out
}

func inputs(stored []metadata.Input) (all []api.DerivationInput) {
	for _, in := range stored {
		all = append(all, api.DerivationInput{Topic: in.Topic, Key: in.Key})
	}
	return all
}

// StoredInputs converts the inputs of a request. The record's key is stored as an empty Key.
func StoredInputs(given []api.DerivationInput) (all []metadata.Input) {
	for _, in := range given {
		if in.Key == metadata.GroupByKey {
			in.Key = ""
		}
		all = append(all, metadata.Input{Topic: in.Topic, Key: in.Key})
	}
	return all
}
