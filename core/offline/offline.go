// Package offline gives the wasmill command access to backup locations and to the data directories of stopped
// brokers. It exists only because the command cannot import core/internal. It is not meant for users, and its API may
// change in any release. Use 'wasmill backup', 'wasmill restore' and 'wasmill recover' instead.
package offline

import (
	"context"

	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/internal/objectstore"
	"github.com/wasmill/wasmill/core/internal/offline/backup"
	"github.com/wasmill/wasmill/core/internal/offline/recovery"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Backup and restore. See core/internal/offline/backup.
type (
	Repository     = backup.Repository
	Manifest       = backup.Manifest
	CreateOptions  = backup.CreateOptions
	Created        = backup.Created
	PruneOptions   = backup.PruneOptions
	RestoreOptions = backup.RestoreOptions
	Restored       = backup.Restored
	TopicOptions   = backup.TopicOptions
	RestoredTopic  = backup.RestoredTopic
)

// Limits that the source of a backup needs to size its connection pool and to bound its responses.
const (
	Parallelism    = backup.Parallelism
	MaxObjectBytes = backup.MaxObjectBytes
)

// Errors of a Repository.
var (
	ErrNoBackup     = backup.ErrNoBackup
	ErrNewer        = backup.ErrNewer
	ErrDamaged      = backup.ErrDamaged
	ErrIncomplete   = backup.ErrIncomplete
	ErrNoTopic      = backup.ErrNoTopic
	ErrBadResponse  = backup.ErrBadResponse
	ErrStoreTimeout = objectstore.ErrTimeout
)

// Recovery from a lost majority. See core/internal/offline/recovery.
type (
	RecoveryRequest = recovery.Request
	RecoveryOptions = recovery.Options
)

// Errors of Recover.
var (
	ErrStandalone = recovery.ErrStandalone
	ErrReachable  = recovery.ErrReachable
	ErrNoReplica  = recovery.ErrNoReplica
)

// RecoveryPending reports whether a broker must call Recover before it opens a directory.
func RecoveryPending(fsys vfs.FS, dir datadir.Layout) bool { return recovery.Pending(fsys, dir) }

// ErrNoMetadata is an error of ReadMetadata.
var ErrNoMetadata = recovery.ErrNoMetadata

// ReadMetadata returns the metadata in a copy of a data directory.
func ReadMetadata(fsys vfs.FS, dir datadir.Layout) (*metadata.Image, error) {
	return recovery.ReadMetadata(fsys, dir)
}

// Recover runs one broker's part of a recovery.
func Recover(ctx context.Context, o RecoveryOptions) error { return recovery.Run(ctx, o) }
