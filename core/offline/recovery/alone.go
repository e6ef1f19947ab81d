package recovery

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/offline/internal/genesis"
	"github.com/wasmill/wasmill/core/storage/anchor"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// continueAlone makes the copy of a single broker skip the ids that its original may have issued since, and leave
// the original's tiered records alone. A snapshot at the end of the metadata log has the new counters.
// If a crash repeats this, more ids are skipped.
func continueAlone(fsys vfs.FS, dir datadir.Layout, own *inventory) error {
	if own.Metadata.Index > 0 {
		next, err := metadata.Successor(own.image, own.image.ClusterID(), nil, own.image.Topics())
		if err != nil {
			return err
		}
		encoded, err := metadata.Lineage{Image: next}.Copied().Recovered(own.image).Encode()
		if err != nil {
			return err
		}
		at := raft.SnapshotMeta{Index: own.Metadata.Index, Term: own.Metadata.Term, Configuration: own.members}
		if err := genesis.WriteSnapshot(fsys, metadataSnapshots(dir), at, encoded); err != nil {
			return fmt.Errorf("continue from the copy in %s: %w", dir.Root(), err)
		}
	}
	return errors.Join(forgetOriginal(fsys, dir), fsys.SyncDir(dir.Root()))
}

// forgetOriginal removes what ties a directory to the cluster that it has left. The anchor of a copy that was not declared
// as one stays, because a recovery from lost brokers keeps the original's place in the tier store.
func forgetOriginal(fsys vfs.FS, dir datadir.Layout) error {
	if fsys == vfs.OS() && exists(fsys, dir.Restored()) {
		if err := anchor.Set(dir.Anchor()); err != nil {
			return err
		}
	}
	return errors.Join(fsys.RemoveAll(dir.Epochs()), fsys.RemoveAll(dir.Restored()))
}
