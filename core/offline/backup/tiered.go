package backup

import (
	"context"
	"log/slog"
	"slices"

	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/tier"
)

func (rs *restoration) tierStore(ctx context.Context) *tier.Store {
	return tier.NewStore(ctx, tier.Options{Objects: rs.TierStore, Logger: slog.New(slog.DiscardHandler)})
}

func (rs *restoration) tierDirectory() string {
	return tier.ClusterName(witness.Origin(rs.image.ClusterID()), metadata.Lineage{Image: rs.image}.Copy())
}

// markTierStore ties the new cluster to the store that gets records of it. Every replica's restore writes the same mark.
func (rs *restoration) markTierStore(ctx context.Context, m *Manifest) (err error) {
	if !slices.ContainsFunc(m.Partitions, func(p Partition) bool { return rs.tieredChunks(p.filled()) > 0 }) {
		return nil
	}
	c := metadata.MarkTierStore{Directory: rs.tierDirectory(), Mark: 1}
	if rs.image, _, err = metadata.Apply(rs.image, metadata.Entry{At: m.TakenAt, Command: c}); err != nil {
		return err
	}
	return rs.tierStore(ctx).PutMark(ctx, c.Directory, c.Mark)
}

// tieredChunks returns how many of a partition's first chunks go to the tier store.
func (rs *restoration) tieredChunks(p *Partition) int {
	if rs.TierStore == nil {
		return 0
	}
	if n := slices.IndexFunc(p.Chunks, func(k Chunk) bool { return k.To > p.TieredEnd }); n >= 0 {
		return n
	}
	return len(p.Chunks)
}

// writeTiered copies chunks to the restored cluster's own directory in the tier store. Names and contents depend only on
// the backup, so the restores of all replicas write the same objects and arrive at the same manifest.
func (rs *restoration) writeTiered(ctx context.Context, p *Partition, chunks []Chunk) (tier.Manifest, error) {
	store := rs.tierStore(ctx)
	w := tier.Writer{
		Remote: store.Partition(p.TopicID, p.Number), Term: p.Term, Nonce: func() uint64 { return 0 },
		Cluster: rs.tierDirectory(),
	}
	if err := store.Register(ctx, w.Cluster, p.TopicID); err != nil {
		return w.Manifest, err
	}
	end := chunks[len(chunks)-1].To
	in := tier.Entries{CompactedEnd: p.CompactedEnd}
	source := func(ctx context.Context, _ int64) (_ tier.Entries, err error) {
		in.Data, err = rs.readChunk(ctx, in.Data[:0], chunks[0])
		chunks = chunks[1:]
		return in, err
	}
	for start := p.StartOffset; start < end; start = w.Manifest.End() {
		c, err := w.Append(ctx, source, start, end)
		for more := true; more && err == nil; c, more, err = w.Fold(ctx, p.StartOffset) {
			w.Manifest = w.Manifest.Apply(c, p.StartOffset, 0)
		}
		if err != nil {
			return w.Manifest, err
		}
	}
	return w.Manifest, nil
}
