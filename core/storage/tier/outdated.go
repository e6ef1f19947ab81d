package tier

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// laterObject is an object that only a later copy of the cluster can have written. It exposes an outdated snapshot whose
// original has no claim. It is saved, because the snapshot may use the same topic id before it restarts.
type laterObject struct {
	Name string `json:"name"`
	Than string `json:"than"` // what it is newer than
}

func (o *laterObject) err() error {
	return errcode.New(errcode.DirectoryCopied, "object %s in the tier store is newer than %s, so this cluster runs on a copy of its data "+
		"directories; if the original will never run again, run wasmill cluster take-over", o.Name, o.Than)
}

func (c *claim) laterFile() string { return path.Join(path.Dir(c.File), "tier-outdated.json") }

// noteOutdated makes prove fail for as long as an object exists, and returns that error.
func (s *Store) noteOutdated(object, than string) error {
	later := &laterObject{object, than}
	if old := s.later.Swap(later); s.claim != nil && (old == nil || *old != *later) {
		text, _ := json.Marshal(later) // only strings
		if err := vfs.ReplaceFileSynced(s.claim.FS, s.claim.laterFile(), text); err != nil {
			s.Logger.Warn("cannot save that the data directory is outdated", "error", err)
		}
	}
	return later.err()
}

// loadLater reads the object that an earlier process has found.
func (c *claim) loadLater() error {
	text, err := vfs.ReadFile(c.FS, c.laterFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if later := new(laterObject); json.Unmarshal(text, later) == nil {
		c.store.later.CompareAndSwap(nil, later)
	}
	return nil
}

// checkNotOutdated ignores an object in the cluster's former directory.
func (c *claim) checkNotOutdated(ctx context.Context, cluster Cluster) error {
	s, later := c.store, c.store.later.Load()
	if later == nil || !strings.HasPrefix(later.Name, cluster.Name+"/") {
		return nil
	}
	if _, err := s.Objects.GetRange(ctx, nil, later.Name, objectstore.Range{Length: 1}); !errors.Is(err, fs.ErrNotExist) {
		return later.err()
	}
	if err := c.FS.Remove(c.laterFile()); err != nil && !errors.Is(err, fs.ErrNotExist) { // this cluster may use the name again
		return errcode.New(errcode.TierUnavailable, "remove the note that the data directory is outdated: %w", err)
	}
	s.later.CompareAndSwap(later, nil)
	return nil
}
