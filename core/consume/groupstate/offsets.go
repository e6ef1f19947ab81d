package groupstate

import (
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata/immutable"
)

// MaxMetadataBytes limits Detail.Metadata (Kafka: offset.metadata.max.bytes).
const MaxMetadataBytes = 4096

// Detail is what a commit through Kafka's protocol stores with an offset. Other commits have the zero value.
type Detail struct {
	CommittedMS int64  `json:"committed_ms"` // Unix time, set by Store
	LeaderEpoch int32  `json:"leader_epoch"` // as sent by the client; -1 for none
	Metadata    string `json:"metadata,omitempty"`
	Recovery    int32  `json:"recovery,omitempty"` // the first leader epoch after the cluster's last recovery
	// LogEpoch is the greatest leader epoch that a record before the offset can have, or 0 if that is unknown. The
	// coordinator sets it.
	LogEpoch int32 `json:"log_epoch,omitempty"`
	Gap      Gap   `json:"gap,omitzero"` // set by SetGap and kept by Store
	// Copied means that a link stored the offset, and may replace it.
	Copied bool `json:"copied,omitempty"`
}

// EpochAfter returns LogEpoch, given the first leader epoch after the cluster's last recovery. If LogEpoch is unknown and
// the commit precedes that recovery, it returns the last epoch before the recovery.
func (d Detail) EpochAfter(recovery int32) int32 {
	if d.LogEpoch == 0 && d.CommittedMS != 0 && d.Recovery < recovery {
		return recovery - 1
	}
	return d.LogEpoch
}

// BoundEpochs stores the result of EpochAfter with every committed offset, so that a further recovery does not raise
// it. It reports whether anything changed.
func (g *Group) BoundEpochs(recovery int32) (changed bool) {
	if recovery == 0 {
		return false
	}
	for p, d := range g.details.All() {
		if epoch := d.EpochAfter(recovery); epoch != d.LogEpoch {
			d.LogEpoch, changed = epoch, true
			g.setDetail(p, d)
		}
	}
	return changed
}

// Details returns the details of the committed offsets that have any.
func (g *Group) Details() immutable.Map[Partition, Detail] { return g.details }

// MetadataBytes is the total size of the metadata in Details.
func (g *Group) MetadataBytes() int { return g.metadataBytes }

// CommittedSince reports whether Store has committed an offset after a time.
func (g *Group) CommittedSince(t time.Time) bool {
	for _, d := range g.details.All() {
		if d.CommittedMS > t.UnixMilli() {
			return true
		}
	}
	return false
}

func (g *Group) setOffset(o Offset) {
	g.offsets = g.offsets.With(o.Partition, o.Offset)
	g.setDetail(o.Partition, o.Detail)
}

func (g *Group) setDetail(p Partition, d Detail) {
	old, had := g.details.Lookup(p)
	g.metadataBytes += len(d.Metadata) - len(old.Metadata)
	if d != (Detail{}) {
		g.details = g.details.With(p, d)
	} else if had {
		g.details = g.details.Without(p)
	}
}

func (g *Group) dropOffset(p Partition) {
	g.offsets = g.offsets.Without(p)
	g.setDetail(p, Detail{})
}

// Store commits offsets as Kafka does: the last commit wins, even if it is lower. With a transaction, it merges them
// into those that wait for Resolve. Offsets of partitions that no longer exist are dropped. Call CheckCommit first.
func (g *Group) Store(transaction string, offsets []Offset, topics Topics, now time.Time) {
	taken, unknownEpochs := map[Partition]Offset{}, map[Partition]int32{}
	for _, o := range offsets {
		if t := topics.Topic(o.Topic); o.Number >= 0 && o.Number < t.Partitions {
			g.track(o.Topic, t)
			o.Detail.CommittedMS, o.Detail.Gap = now.UnixMilli(), g.gapAt(o)
			taken[o.Partition], unknownEpochs[o.Partition] = o, 0
		}
	}
	if transaction != "" {
		g.keepEpochsInDetails(unknownEpochs) // the committed offsets remain if the transaction aborts
	}
	g.SetLeaderEpochs(unknownEpochs) // a Kafka client's fetches do not raise them
	if transaction == "" {
		g.dropPending(func(o Offset) bool { _, overtaken := taken[o.Partition]; return overtaken })
		for _, o := range taken {
			g.setOffset(o)
		}
		return
	}
	for _, o := range g.pending.Get(transaction) {
		if _, replaced := taken[o.Partition]; !replaced {
			taken[o.Partition] = o
		}
	}
	byPartition := func(a, b Offset) int { return a.Compare(b.Partition) }
	g.pending = g.pending.With(transaction, slices.SortedFunc(maps.Values(taken), byPartition))
}

// DeleteOffsets drops the committed and pending offsets of some partitions.
func (g *Group) DeleteOffsets(partitions map[Partition]bool) {
	g.dropPending(func(o Offset) bool { return partitions[o.Partition] })
	unused := map[string]bool{} // topics that must no longer count as lag
	for p := range partitions {
		g.dropOffset(p)
		unused[p.Topic] = true
	}
	for p := range g.offsets.All() {
		delete(unused, p.Topic)
	}
	for _, offsets := range g.pending.All() {
		for _, o := range offsets {
			delete(unused, o.Topic)
		}
	}
	g.topics = maps.Clone(g.topics)
	for name := range unused {
		delete(g.topics, name)
		g.setEpochs(name, nil)
	}
}
