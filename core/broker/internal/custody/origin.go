// Package custody decides whether this broker may act for its cluster outside the data directory: in the tier store and at
// the destinations of sinks. A copy of a data directory may not, until its original is known to be gone.
package custody

import (
	"fmt"
	"log/slog"
	"os"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/anchor"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/boltlog"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// ErrCopied is the error of Origin.Check.
var ErrCopied = errcode.New(errcode.DirectoryCopied, "this broker runs on a copy of its data directory, and the original may still be "+
	"in use; if the original will never run again, run wasmill cluster take-over")

// Origin records whether the data directory is a file copy. It is safe for concurrent use. The zero value is an original.
type Origin struct {
	file   string
	copied atomic.Bool
	mu     sync.Mutex // serializes writes of the file; a leaf lock
}

// Open reads or creates the anchor file. It must precede the start of the metadata group, whose last entry dates a
// directory of an earlier release.
func Open(dir datadir.Layout, logger *slog.Logger) *Origin {
	file := dir.Anchor()
	o := &Origin{file: file}
	copied, err := true, anchor.Inherit(file, dir.Stable(), func() time.Time { return lastMetadataEntry(dir) })
	if err == nil {
		copied, err = anchor.Copied(file)
	}
	if err != nil {
		logger.Warn("cannot use the file that identifies the original data directory", "file", file, "error", err)
	}
	if copied {
		logger.Warn("the data directory is a copy; tiering and sinks wait until an original broker of the cluster " +
			"is reached, or until 'wasmill cluster take-over' is run")
	}
	o.copied.Store(copied)
	return o
}

// lastMetadataEntry returns when the newest entry of the metadata log was appended, or zero if that is unknown. The
// controller reports a log that cannot be read.
func lastMetadataEntry(dir datadir.Layout) time.Time {
	name := path.Join(dir.Metadata(), "log.db")
	if _, err := os.Stat(name); err != nil {
		return time.Time{}
	}
	log, err := boltlog.Open(vfs.OS(), name, func(error) {})
	if err != nil {
		return time.Time{}
	}
	defer func() { _ = log.Close() }() // nothing was stored
	var entry raft.Log
	if last, err := log.LastIndex(); err != nil || log.GetLog(last, &entry) != nil {
		return time.Time{}
	}
	return entry.AppendedAt
}

// Check returns ErrCopied for a copy.
func (o *Origin) Check() error {
	if o.copied.Load() {
		return ErrCopied
	}
	return nil
}

// accept makes a copy the original.
func (o *Origin) accept() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.copied.Load() {
		return nil
	}
	if err := anchor.Set(o.file); err != nil {
		return disk.StorageError(fmt.Errorf("record that the data directory is the original: %w", err))
	}
	o.copied.Store(false)
	return nil
}
