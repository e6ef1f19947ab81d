package recovery

import (
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TrimPlan removes the metadata image from the plan of the last finished recovery, if there is one. The image would
// otherwise keep the values of secrets that are later deleted or encrypted.
func TrimPlan(fsys vfs.FS, dir datadir.Layout) error {
	last, err := readDecision(fsys, dir.Recovered())
	if err != nil || last == nil || last.Plan.Image == nil {
		return err
	}
	last.Plan.Image = nil
	return last.store(fsys, dir.Recovered())
}
