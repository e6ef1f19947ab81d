package backup

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/tier"
)

// cluster names the cluster of a backup as the tier store does.
func (m *Manifest) cluster() string { return tier.ClusterName(witness.Origin(m.ClusterID), m.Copy) }

// isOfCopy reports whether the original of the backup's cluster may still be in use.
func (m *Manifest) isOfCopy() bool {
	return len(m.Directories) > 0 && !slices.ContainsFunc(m.Directories, func(d api.BackupDirectory) bool { return !d.Copied })
}

// noteTakeOver sets Replaces and TookOverAt. A file copy has the metadata of its original, but replaces nothing.
func (m *Manifest) noteTakeOver(lineage metadata.Lineage) {
	at := lineage.TookOverAt(m.cluster())
	if at.IsZero() || m.isOfCopy() {
		return
	}
	for _, a := range lineage.Ancestors() {
		m.Replaces = append(m.Replaces, tier.ClusterName(witness.Origin(a.ClusterID), a.Copy))
	}
	m.Replaces, m.TookOverAt = slices.Compact(slices.Sorted(slices.Values(m.Replaces))), at
}

// supersedes reports whether m ends the history whose newest backup is other. That includes the history of an earlier
// take-over from the same original, and excludes that of a cluster which has kept running.
func (m *Manifest) supersedes(other *Manifest) bool {
	replaced := func(cluster string) bool { return slices.Contains(m.Replaces, cluster) }
	return other.TakenAt.Before(m.TookOverAt) && (replaced(other.cluster()) || slices.ContainsFunc(other.Replaces, replaced))
}

// series maps each history to the one that supersedes it, or to itself.
type series map[string]string

// of returns the series of a backup.
func (s series) of(id string) string { return s[clusterOf(id)] }

// series joins the histories of ids. One whose newest manifest cannot be read stays apart.
func (r *Repository) series(ctx context.Context, ids []string) series {
	s := series{}
	var newer []*Manifest
	for _, id := range slices.Backward(ids) {
		history := clusterOf(id)
		if s[history] != "" {
			continue
		}
		s[history] = history
		newest, err := r.identified(ctx, id)
		if err != nil {
			continue
		}
		if i := slices.IndexFunc(newer, func(m *Manifest) bool { return m.supersedes(newest) }); i >= 0 {
			s[history] = s.of(newer[i].ID)
		}
		newer = append(newer, newest)
	}
	return s
}
