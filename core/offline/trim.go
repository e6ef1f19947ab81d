package offline

import (
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/internal/offline/recovery"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TrimRecoveryPlan removes the metadata, which includes secrets, from the plan of the last finished recovery.
func TrimRecoveryPlan(fsys vfs.FS, dir datadir.Layout) error { return recovery.TrimPlan(fsys, dir) }
