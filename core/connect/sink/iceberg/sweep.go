package iceberg

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"

	"github.com/wasmill/wasmill/core/connect/sink/iceberg/catalog"
)

// ownManifestList matches the names that commit.writeSnapshot chooses.
var ownManifestList = regexp.MustCompile(`/snap-\d+-[A-Z2-7]{26,}\.avro$`)

// sweep deletes the manifest lists of removed snapshots, and the sink's manifests that no other snapshot has. It deletes
// no data file. The lists go last, so that a failed sweep can be repeated.
func (e *expiry) sweep(ctx context.Context) error {
	if len(e.unswept) == 0 {
		return nil
	}
	state, err := e.table.catalog.LoadHistory(ctx)
	if err != nil {
		return err
	}
	if state.UUID != e.unsweptTable || state.Current() == nil { // a renamed table may still use the files
		e.unswept = nil
		return nil
	}
	lists := map[string]bool{}
	for _, s := range e.unswept {
		if ownManifestList.MatchString(s.ManifestList) {
			lists[s.ManifestList] = true
		}
	}
	for _, s := range state.Snapshots {
		delete(lists, s.ManifestList)
	}
	manifests, err := e.unreachable(ctx, state, lists)
	if err != nil {
		return err
	}
	for _, location := range slices.AppendSeq(manifests, maps.Keys(lists)) {
		if err := e.table.storage.delete(ctx, state, location); err != nil {
			return err
		}
	}
	e.unswept = nil
	return nil
}

// unreachable returns the sink's manifests in some lists that no snapshot of t has. A snapshot has only the manifests that
// it added and those of its parent, so it suffices to read the snapshots whose parent is gone.
func (e *expiry) unreachable(ctx context.Context, t *catalog.Table, lists map[string]bool) ([]string, error) {
	live, candidates := t.SnapshotsByID(), map[string]int64{} // the sequence number at which each manifest was added
	for list := range lists {
		manifests, err := e.table.storage.getManifestList(ctx, t, list)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // another broker may have deleted it
			return nil, err
		}
		for _, m := range manifests {
			if live[m.SnapshotID()] == nil && ownManifest.MatchString(m.FilePath()) {
				candidates[m.FilePath()] = m.SequenceNum()
			}
		}
	}
	for _, s := range slices.Backward(slices.SortedFunc(slices.Values(t.Snapshots), bySequence)) {
		if s.Parent != nil && live[*s.Parent] != nil {
			continue
		}
		if len(candidates) == 0 || s.Sequence < slices.Min(slices.Collect(maps.Values(candidates))) {
			break
		}
		manifests, err := e.table.storage.getManifestList(ctx, t, s.ManifestList)
		if err != nil {
			return nil, err
		}
		for _, m := range manifests {
			delete(candidates, m.FilePath())
		}
	}
	return slices.Collect(maps.Keys(candidates)), nil
}
