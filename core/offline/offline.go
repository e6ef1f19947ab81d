// Package offline gives the wasmill command access to backup locations and to the data directories of stopped
// brokers. It exists only because the command cannot import core/internal. It is not meant for users, and its API may
// change in any release. Use 'wasmill backup', 'wasmill restore' and 'wasmill recover' instead.
package offline

import (
	"context"
	"path/filepath"
	"time"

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
	ErrBadResponse  = backup.ErrBadResponse
	ErrStoreTimeout = objectstore.ErrTimeout
)

// NewDirectoryRepository returns the repository in a directory. The timeout applies to each operation on the store.
func NewDirectoryRepository(dir string, timeout time.Duration) (*Repository, error) {
	root, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	return newRepository(objectstore.Directory{FS: vfs.OS(), Root: filepath.ToSlash(root)}, dir, timeout), nil
}

// NewS3Repository returns the repository at s3://BUCKET/PREFIX without connecting to it. An empty endpoint selects
// the one in the environment, or AWS.
func NewS3Repository(location, endpoint string, getenv func(string) string, timeout time.Duration) (*Repository, error) {
	backend, err := objectstore.NewS3(objectstore.S3Options{Location: location, Endpoint: endpoint, Getenv: getenv})
	if err != nil {
		return nil, err
	}
	return newRepository(backend, location, timeout), nil
}

func newRepository(backend objectstore.Backend, location string, timeout time.Duration) *Repository {
	return &Repository{Store: &objectstore.Store{Backend: backend, Location: location, Timeout: timeout}}
}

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
