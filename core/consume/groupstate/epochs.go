package groupstate

import (
	"maps"
	"slices"
)

// LeaderEpoch returns the greatest leader epoch that a record delivered to the group from a partition can have, or 0 if
// that is unknown. It applies to the committed offset, to pending offsets and to the position of the partition's
// member, so clients do not send epochs. A record of a later epoch before any of these offsets has replaced a lost one.
// After a commit through Kafka's protocol, it is the Detail.LogEpoch of the committed offset.
func (g *Group) LeaderEpoch(p Partition) int32 {
	return max(g.fetchEpoch(p), g.details.Get(p).LogEpoch)
}

// fetchEpoch returns the epoch that SetLeaderEpochs has stored.
func (g *Group) fetchEpoch(p Partition) int32 {
	if epochs := g.epochs[p.Topic]; p.Number >= 0 && int(p.Number) < len(epochs) {
		return epochs[p.Number]
	}
	return 0
}

// SetLeaderEpochs replaces the leader epochs of some partitions.
func (g *Group) SetLeaderEpochs(epochs map[Partition]int32) {
	changed := map[string][]int32{}
	for p, epoch := range epochs {
		if p.Number < 0 || epoch == g.fetchEpoch(p) {
			continue
		}
		list, copied := changed[p.Topic]
		if !copied {
			list = slices.Clone(g.epochs[p.Topic])
		}
		list = append(list, make([]int32, max(0, int(p.Number)+1-len(list)))...)
		list[p.Number] = epoch
		changed[p.Topic] = list
	}
	for topic, list := range changed {
		g.setEpochs(topic, list)
	}
}

// keepEpochsInDetails copies the leader epochs of some partitions into the details of their committed offsets.
func (g *Group) keepEpochsInDetails(partitions map[Partition]int32) {
	for p := range partitions {
		if _, committed := g.offsets.Lookup(p); !committed || g.fetchEpoch(p) == 0 {
			continue
		}
		d, has := g.details.Lookup(p)
		if !has {
			d.LeaderEpoch = -1
		}
		d.LogEpoch = g.LeaderEpoch(p)
		g.setDetail(p, d)
	}
}

// keepEpochsOfDetails preserves the leader epochs of committed offsets that offsets without details will replace.
func (g *Group) keepEpochsOfDetails(offsets []Offset) {
	if g.details.Len() == 0 {
		return
	}
	epochs := map[Partition]int32{}
	for _, o := range offsets {
		if o.Detail == (Detail{}) {
			epochs[o.Partition] = g.LeaderEpoch(o.Partition)
		}
	}
	g.SetLeaderEpochs(epochs)
}

func (g *Group) setEpochs(topic string, epochs []int32) {
	next := map[string][]int32{}
	maps.Copy(next, g.epochs)
	if next[topic] = epochs; len(epochs) == 0 {
		delete(next, topic)
	}
	if g.epochs = next; len(next) == 0 {
		g.epochs = nil
	}
}

// Truncate lowers committed and pending offsets to the offsets at which logs have lost records. Members resume from the
// committed offsets, and commits of their earlier positions are refused.
func (g *Group) Truncate(ends map[Partition]int64) {
	if len(ends) == 0 {
		return
	}
	for p, end := range ends {
		if g.offsets.Get(p) > end {
			g.setOffset(Offset{Partition: p, Offset: end})
		}
	}
	for transaction, offsets := range g.pending.All() {
		offsets = slices.Clone(offsets)
		for i, o := range offsets {
			if end, lost := ends[o.Partition]; lost {
				offsets[i].Offset = min(o.Offset, end)
			}
		}
		g.pending = g.pending.With(transaction, offsets)
	}
	g.Generation++
	g.restartClaims(ends)
}

// Holds reports whether the member has held its claim on a partition without interruption since a generation.
func (m *Member) Holds(p Partition, generation int32) bool {
	c, has := m.claim(p)
	return has && generation >= c.Since
}

type epochsValue struct {
	LeaderEpochs []int32 `json:"leader_epochs"`
}

// epochChanges is the part of Changes for leader epochs.
func epochChanges(name string, before, after *Group) (out []Record) {
	topics := slices.AppendSeq(slices.Collect(maps.Keys(before.epochs)), maps.Keys(after.epochs))
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		epochs := after.epochs[topic]
		if slices.Equal(before.epochs[topic], epochs) {
			continue
		}
		r := Record{Key: encode([]string{kindEpochs, name, topic})}
		if epochs != nil {
			r.Value = encode(epochsValue{epochs})
		}
		out = append(out, r)
	}
	return out
}
