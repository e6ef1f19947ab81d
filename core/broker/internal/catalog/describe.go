package catalog

import (
	"cmp"
	"strconv"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Describe leaves it to the caller how much there is in the topic.
func (t *TopicState) Describe() api.Topic {
	info := shape.Topic(t.Meta)
	info.Effective = t.Config.Map()
	for key, value := range t.Meta.Config {
		if _, hasDefault := info.Effective[key]; !hasDefault {
			info.Effective[key] = value
		}
	}
	if t.Config.Tiering != (metadata.Tiering{}) {
		describeTiering(t.Config.Tiering, info.Effective)
	}
	info.PipelineVersion = t.Write.Current().Version()
	if link := t.Meta.Link; link != nil {
		info.Link = link.Name
	}
	for i := range t.Places {
		if t.Places[i].Problem() != nil {
			info.Failing++
		}
	}
	return info
}

func describeTiering(t metadata.Tiering, settings map[string]string) {
	const asRetention = -2
	settings["remote.storage.enable"] = strconv.FormatBool(t.Enabled)
	settings["remote.log.copy.disable"] = strconv.FormatBool(t.CopyDisabled)
	settings["remote.log.delete.on.disable"] = strconv.FormatBool(t.DeleteOnDisable)
	settings["local.retention.ms"] = strconv.FormatInt(cmp.Or(t.LocalMs, asRetention), 10)
	settings["local.retention.bytes"] = strconv.FormatInt(cmp.Or(t.LocalBytes, asRetention), 10)
}

// Size is how much there is in the replica that this broker has; nothing if it has none.
func (at *Place) Size() (records, bytes int64) {
	if at.Replica == nil {
		return 0, 0
	}
	bounds := at.Replica.Bounds()
	return bounds.HighWatermark - bounds.LogStart, at.Replica.SizeBytes()
}

// DescribeTier describes the tiered storage of a replica, which may be nil.
func DescribeTier(p *partition.Partition) api.PartitionTier {
	if p == nil {
		return api.PartitionTier{}
	}
	archive, ok := partition.ArchiveOf(p)
	if !ok {
		return api.PartitionTier{}
	}
	s := archive.State()
	if s.Discards && len(s.Extents) == 0 {
		return api.PartitionTier{}
	}
	t := api.PartitionTier{
		Enabled: true, LocalStartOffset: s.LocalStart, RemoteEndOffset: max(s.End(), s.LogStart), RemoteBytes: s.Bytes(),
		UploadLagBytes: s.LagBytes,
	}
	if err := archive.Remote().Problem(); err != nil {
		t.Error = err.Error()
	}
	return t
}

// Describe describes a partition that self, this broker, or another leads.
func (at *Place) Describe(number int32, self raft.ServerID) api.PartitionState {
	state := api.PartitionState{Partition: number}
	switch {
	case at.Here():
		state.Leader = string(self)
	case at.Replica != nil:
		state.Leader = string(at.Replica.Leader())
	default:
		if known := at.known(); known != nil {
			state.Leader = string(known.ID)
		}
	}
	if p := at.Replica; p != nil {
		bounds := p.Bounds()
		state.LogStartOffset, state.HighWatermark, state.SizeBytes = bounds.LogStart, bounds.HighWatermark, p.SizeBytes()
		state.Tier = DescribeTier(p)
	}
	state.State = at.state()
	if err := at.Problem(); err != nil {
		state.Error = err.Error()
	}
	return state
}
