package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/storage/objectstore"
)

// PruneOptions select the backups to delete.
type PruneOptions struct {
	Keep   int      // newest backups of each series; 0 for all
	Delete []string // ids
	DryRun bool
}

// Pruned describes what Prune deleted.
type Pruned struct {
	Deleted    []string `json:"deleted"`
	Kept       []string `json:"kept"`
	FreedBytes int64    `json:"freed_bytes"`
	// Spared lists the backups that are kept in addition, each with the topics whose records the newer ones lack.
	Spared map[string][]string `json:"spared,omitempty"`
}

// Prune deletes backups, and then the chunks that no backup needs. It deletes nothing if it cannot read a manifest
// that stays, or if Keep would keep a damaged backup in place of an older one.
func (r *Repository) Prune(ctx context.Context, o PruneOptions) (*Pruned, error) {
	if _, err := r.IDs(ctx); err != nil { // before the lock is written
		return nil, err
	}
	held, err := acquire(ctx, r.Store, pruneLock, backupLock)
	if err != nil {
		return nil, err
	}
	defer held.release(ctx)
	result, unused, err := r.planPrune(ctx, o)
	if err != nil || o.DryRun {
		return result, err
	}
	for _, id := range result.Deleted {
		if err := r.Store.Delete(ctx, manifestName(id)); err != nil {
			return nil, err
		}
	}
	if err := r.Store.Flush(ctx, manifestsDir); err != nil { // no manifest may outlive its chunks
		return nil, err
	}
	g, deleting := errgroup.WithContext(ctx)
	g.SetLimit(bufferCount)
	for _, name := range unused {
		g.Go(func() error {
			if err := held.check(); err != nil {
				return err
			}
			return r.Store.Delete(deleting, name)
		})
	}
	return result, g.Wait()
}

func (r *Repository) planPrune(ctx context.Context, o PruneOptions) (result *Pruned, unused []string, err error) {
	ids, err := r.IDs(ctx)
	if err != nil {
		return nil, nil, err
	}
	series := r.series(ctx, ids)
	if result, err = o.choose(ids, series); err != nil {
		return nil, nil, err
	}
	kept := map[string][]*Manifest{} // by series
	for _, id := range result.Kept {
		m, err := r.Manifest(ctx, id)
		if err != nil {
			return nil, nil, fmt.Errorf("nothing was deleted: %w", err)
		}
		kept[series.of(id)] = append(kept[series.of(id)], m)
	}
	spared, err := r.spare(ctx, o, result, kept, series)
	if err != nil {
		return nil, nil, fmt.Errorf("nothing was deleted: %w", err)
	}
	stored, err := r.inventory(ctx)
	if err != nil {
		return nil, nil, err
	}
	needed := map[string]bool{}
	for _, m := range slices.Concat(append(slices.Collect(maps.Values(kept)), spared)...) {
		for b := range m.blobs() {
			if needed[b.name()] = true; o.Keep > 0 && len(result.Deleted) > 0 && !stored.has(b) {
				return nil, nil, fmt.Errorf("nothing was deleted: %s: %w", m.ID, damaged("%s is incomplete", b.name()))
			}
		}
	}
	for name, size := range stored {
		ours := checksumPattern.MatchString(path.Base(name)) || strings.HasSuffix(name, objectstore.TempSuffix)
		if ours && !needed[name] {
			unused, result.FreedBytes = append(unused, name), result.FreedBytes+size
		}
	}
	return result, unused, nil
}

// spare moves backups from result.Deleted to result.Kept: for each topic that is incomplete in the kept backups, the
// newest complete copy, and the newest copy of each missing record.
func (r *Repository) spare(
	ctx context.Context, o PruneOptions, result *Pruned, kept map[string][]*Manifest, series series,
) (spared []*Manifest, _ error) {
	lacking := map[string]*shortfall{}
	for history, manifests := range kept {
		lacking[history] = shortfallOf(manifests)
	}
	result.Spared = map[string][]string{}
	for _, id := range slices.Backward(result.Deleted) {
		s := lacking[series.of(id)]
		if slices.Contains(o.Delete, id) || s.empty() {
			continue
		}
		m, err := r.Manifest(ctx, id)
		if errors.Is(err, ErrDamaged) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if topics := s.reduce(m); len(topics) > 0 {
			spared, result.Kept, result.Spared[id] = append(spared, m), append(result.Kept, id), topics
		}
	}
	result.Deleted = slices.DeleteFunc(result.Deleted, func(id string) bool { return result.Spared[id] != nil })
	slices.Sort(result.Kept)
	return spared, nil
}

func (o PruneOptions) choose(ids []string, series series) (*Pruned, error) {
	var errs []error
	for _, id := range o.Delete {
		if !slices.Contains(ids, id) {
			errs = append(errs, fmt.Errorf("%w: %q", ErrNoBackup, id))
		}
	}
	result, kept := &Pruned{Deleted: []string{}, Kept: []string{}}, map[string]int{}
	for _, id := range slices.Backward(ids) {
		if slices.Contains(o.Delete, id) || o.Keep > 0 && kept[series.of(id)] == o.Keep {
			result.Deleted = append(result.Deleted, id)
		} else {
			result.Kept = append(result.Kept, id)
			kept[series.of(id)]++
		}
	}
	slices.Reverse(result.Deleted)
	slices.Reverse(result.Kept)
	return result, errors.Join(errs...)
}
