package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"sync"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// unfinishedFormat marks a directory that is being restored. Earlier releases refuse it as a newer format.
const unfinishedFormat = math.MaxInt32

var (
	// ErrUnfinished is returned by Open for a directory whose restore was interrupted.
	ErrUnfinished = errors.New("the data directory holds an unfinished restore; run the restore again")
	// ErrNotEmpty is returned by BeginRestore for a directory that has other files.
	ErrNotEmpty = errors.New("the data directory is not empty")
)

// Unfinished is a locked data directory that no broker opens before Finish.
type Unfinished struct {
	*Dir
	version string
}

// BeginRestore takes a directory that is missing, empty or left by an interrupted restore, and empties it.
func BeginRestore(fsys vfs.FS, root, version string) (*Unfinished, error) {
	if err := vfs.MkdirAllSynced(fsys, root); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	if _, err := leftovers(fsys, root); err != nil { // before the lock file is created
		return nil, err
	}
	lock, err := Lock(fsys, root)
	if err != nil {
		return nil, err
	}
	d := &Dir{Layout: At(root), fs: fsys, close: sync.OnceValue(lock.Close)}
	names, err := leftovers(fsys, root)
	if err == nil {
		err = d.writeFormat(formatInfo{Format: unfinishedFormat, CreatedBy: version})
	}
	for _, name := range names {
		if err == nil {
			err = fsys.RemoveAll(path.Join(root, name))
		}
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return &Unfinished{d, version}, nil
}

// leftovers lists the files of an interrupted restore. Files of any other origin give ErrNotEmpty.
func leftovers(fsys vfs.FS, root string) (names []string, err error) {
	entries, err := fsys.ReadDir(root)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	for _, e := range entries {
		switch e.Name() {
		case lockFile, formatFile, formatFile + ".tmp", "lost+found":
		default:
			names = append(names, e.Name())
		}
	}
	f, err := fsys.OpenReadOnly(path.Join(root, formatFile))
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(names) == 0:
		return nil, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s contains %s", ErrNotEmpty, root, names[0])
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	defer f.Close()
	var info formatInfo
	if json.NewDecoder(io.NewSectionReader(f, 0, 1<<16)).Decode(&info) != nil || info.Format != unfinishedFormat {
		return nil, fmt.Errorf("%w: %s holds the data of a broker", ErrNotEmpty, root)
	}
	return names, nil
}

// Finish gives the directory its identity. All other files must be durable.
func (u *Unfinished) Finish(id Identity) error {
	if err := u.fs.SyncDir(u.root); err != nil {
		return err
	}
	return u.writeFormat(formatInfo{
		Format: format, CreatedBy: u.version,
		BrokerID: id.Broker, Directory: id.Directory, ClusterID: id.Cluster, Joined: id.Joined,
	})
}
