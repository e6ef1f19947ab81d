package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
)

// A history is a series of backups in which each supersedes those before it. Prune counts within a history, chunks are
// reused only within one, and Find refuses to choose between several, unless a take-over has joined them into a series.
// A file copy of a cluster has the cluster's id,
// but must not supersede its backups, so it gets a history of its own. A history's name is the end of its backups' ids:
// the beginning of the cluster id, and a random suffix if that name is taken.

// predecessor returns the newest backup among ids whose history m may continue, or nil. taken reports whether a history
// without a suffix exists, unless all its manifests are damaged.
func (r *Repository) predecessor(ctx context.Context, ids []string, m *Manifest) (_ *Manifest, taken bool, _ error) {
	plain, seen := clusterOf(m.ID), map[string]bool{}
	for _, id := range slices.Backward(ids) {
		history := clusterOf(id)
		if seen[history] || !strings.HasPrefix(history, plain) {
			continue
		}
		newest, err := r.identified(ctx, id)
		switch {
		case errors.Is(err, ErrDamaged):
			continue
		case errors.Is(err, ErrNewer):
			taken = taken || history == plain
			continue
		case err != nil:
			return nil, false, err
		case m.continues(newest):
			return newest, true, nil
		}
		seen[history], taken = true, taken || history == plain
	}
	return nil, taken, nil
}

// identified reads a manifest, and completes the Copy of one that release 0.4.0 wrote.
func (r *Repository) identified(ctx context.Context, id string) (*Manifest, error) {
	m, err := r.Manifest(ctx, id)
	if err != nil || len(m.Directories) > 0 {
		return m, err
	}
	image, err := r.image(ctx, m)
	if err == nil {
		m.Copy = metadata.Lineage{Image: image}.Copy()
	}
	return m, err
}

// continues reports whether m was taken from the same cluster as an older backup, and not from a file copy. One common
// data directory suffices, because brokers are replaced. Brokers that cannot identify theirs are given the benefit of
// the doubt: their backups would otherwise never be pruned. A copy's backups are separated instead of refused, because
// a location cannot tell which cluster is the original.
func (m *Manifest) continues(older *Manifest) bool {
	if witness.Origin(m.ClusterID) != witness.Origin(older.ClusterID) || m.Copy != older.Copy {
		return false
	}
	unknown := func(d api.BackupDirectory) bool { return d.Fingerprint == "" }
	if len(m.Directories) == 0 || slices.ContainsFunc(m.Directories, unknown) {
		return m.isOfCopy() == older.isOfCopy()
	}
	olderUnknown := len(older.Directories) == 0 || slices.ContainsFunc(older.Directories, unknown)
	return slices.ContainsFunc(m.Directories, func(d api.BackupDirectory) bool {
		same := func(was api.BackupDirectory) bool { return was.Fingerprint == d.Fingerprint }
		return slices.ContainsFunc(older.Directories, same) || olderUnknown && d.CreatedAt.Before(older.TakenAt)
	})
}

// name completes the id of m with its history, and reports whether that is a new one beside another. The first
// backup after a take-over begins one too, but supersedes the others.
func (c *creation) name(ctx context.Context, m, previous *Manifest) (forked bool, _ error) {
	taken := true
	if previous == nil { // another backup may have finished since this one began
		ids, err := c.IDs(ctx)
		if err != nil {
			return false, err
		}
		if previous, taken, err = c.predecessor(ctx, ids, m); err != nil {
			return false, err
		}
	}
	switch {
	case previous != nil && !c.diverged.Load():
		m.ID = m.ID[:len(idTime)+1] + clusterOf(previous.ID)
	case taken:
		m.ID, forked = m.ID+"."+rand.Text()[:6], previous != nil || len(m.Replaces) == 0
	}
	return forked, nil
}
