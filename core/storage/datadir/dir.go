package datadir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// format is the version of the data directory's layout; a newer one is never touched.
const format = 1

// journalFormat replaces format while a journal may exist. A version that ignored the journal would lose records.
const journalFormat = 2

// Errors of a data directory that cannot be opened.
var (
	// ErrInUse is returned when another broker has the directory open.
	ErrInUse = errors.New("the data directory is in use by another broker")
	// ErrNewer is returned when a later version of Wasmill wrote the directory.
	ErrNewer = errors.New("the data directory was written by a newer version of Wasmill")
	// ErrOtherBroker is returned when the directory is that of a broker with another id: its Raft groups have
	// that broker as a member, and would never elect this one.
	ErrOtherBroker = errors.New("the data directory belongs to another broker")
	// ErrUnusable is returned when the directory cannot be made, read or written.
	ErrUnusable = errors.New("the data directory cannot be used")
)

// formatInfo is the content of the format file:
//
//	{"format": 1, "created_by": "v0.1.0", "broker_id": "1", "directory": "QOTK...", "cluster_id": "M2XV..."}
//
// The first versions wrote the first two members only, and do not look at the others.
type formatInfo struct {
	Format    int    `json:"format"`
	CreatedBy string `json:"created_by"`
	BrokerID  string `json:"broker_id,omitempty"`
	Directory string `json:"directory,omitempty"`
	ClusterID string `json:"cluster_id,omitempty"`
	Joined    bool   `json:"joined,omitempty"`
}

// Identity says whose a data directory is.
type Identity struct {
	Broker string // id of the broker; "" before one has served from it
	// Directory is random text that no other directory has, unless it is a copy. A broker that comes back with
	// another one has lost its data, and what it has promised to others.
	Directory string
	Cluster   string // id of the cluster whose data this is; "" while that is not decided
	Joined    bool   // others had founded it
}

// Dir is a data directory whose lock this process holds.
type Dir struct {
	Layout
	fs     vfs.FS
	broker string
	close  func() error

	mu   sync.Mutex // covers info and the format file after Open
	info formatInfo // as it was found or written last
}

// Identify returns whose the data directory at root is. It makes the directory when it is missing. The errors are
// those of Open.
func Identify(fsys vfs.FS, root, version string) (Identity, error) {
	d, err := Open(fsys, root, version, "")
	if err != nil {
		return Identity{}, err
	}
	id, err := d.Identity()
	return id, errors.Join(err, d.Close())
}

// Join records which broker of which cluster a directory belongs to, before there is data in it. The errors are those
// of Open.
func Join(fsys vfs.FS, root, version, broker, cluster string) error {
	d, err := Open(fsys, root, version, broker)
	if err != nil {
		return err
	}
	info := d.info
	if info.ClusterID != cluster { // it may have founded the cluster that it joins again
		info.BrokerID, info.ClusterID, info.Joined = broker, cluster, true
	}
	if err = d.writeFormat(info); err != nil {
		err = fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	return errors.Join(err, d.Close())
}

// Open makes the directory when it is missing, takes its lock, and checks its format and whose it is; "" for broker
// leaves that open. version is this program's, for a directory that is new. The errors are, or wrap, ErrInUse,
// ErrNewer, ErrOtherBroker and ErrUnusable.
func Open(fsys vfs.FS, root, version, broker string) (*Dir, error) {
	if err := vfs.MkdirAllSynced(fsys, root); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	lock, err := Lock(fsys, root)
	if err != nil {
		return nil, err
	}
	d := &Dir{Layout: At(root), fs: fsys, broker: broker, close: sync.OnceValue(lock.Close)}
	if err := d.checkFormat(version); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// Lock takes the lock of the data directory at root, which must exist, without reading anything in it.
// Closing the result releases it.
func Lock(fsys vfs.FS, root string) (io.Closer, error) {
	lock, err := fsys.Lock(path.Join(root, lockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w: %s", ErrInUse, root)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	return lock, nil
}

// Close releases the lock. Idempotent.
func (d *Dir) Close() error { return d.close() }

// checkFormat refuses a directory of a newer format, or of another broker, and writes the format file of a new one.
func (d *Dir) checkFormat(version string) error {
	name := path.Join(d.root, formatFile)
	f, err := d.fs.OpenReadOnly(name)
	if errors.Is(err, fs.ErrNotExist) {
		return d.writeFormat(formatInfo{Format: format, CreatedBy: version, BrokerID: d.broker})
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnusable, err)
	}
	defer f.Close()
	if err := json.NewDecoder(io.NewSectionReader(f, 0, 1<<16)).Decode(&d.info); err != nil {
		return fmt.Errorf("%w: %s: %w; restore the file", ErrUnusable, name, err)
	}
	if d.info.Format == unfinishedFormat {
		return fmt.Errorf("%w: %s", ErrUnfinished, d.root)
	}
	if d.info.Format > journalFormat {
		return fmt.Errorf("%w: %s has format %d, this broker supports %d", ErrNewer, d.root, d.info.Format, journalFormat)
	}
	if id := d.info.BrokerID; id != "" && d.broker != "" && id != d.broker {
		return d.otherBroker(id)
	}
	return nil
}

func (d *Dir) otherBroker(id string) error {
	return fmt.Errorf("%w: %s belongs to broker %s, and this is broker %s", ErrOtherBroker, d.root, id, d.broker)
}

func (d *Dir) writeFormat(info formatInfo) error {
	b, err := json.Marshal(info)
	if err != nil {
		return err
	}
	if err := vfs.ReplaceFileSynced(d.fs, path.Join(d.root, formatFile), append(b, '\n')); err != nil {
		return err
	}
	d.info = info
	return nil
}

// Identity returns whose the directory is. One that was made by a version which did not tell directories apart is
// given its text now; with an error it has none yet.
func (d *Dir) Identity() (id Identity, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.info.Directory == "" {
		info := d.info
		info.Directory = rand.Text()
		if err = d.writeFormat(info); err != nil {
			err = fmt.Errorf("%w: %w", ErrUnusable, err)
		}
	}
	return Identity{Broker: d.info.BrokerID, Directory: d.info.Directory, Cluster: d.info.ClusterID, Joined: d.info.Joined}, err
}

// RecordCluster records to which cluster the data belongs, if that is not recorded yet.
func (d *Dir) RecordCluster(id string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.info.ClusterID != "" {
		return nil
	}
	info := d.info
	info.ClusterID = id
	return d.writeFormat(info)
}

// Succeed makes the directory a member of the cluster that a recovery has made of its own.
func (d *Dir) Succeed(cluster string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	info := d.info
	info.ClusterID, info.Joined = cluster, true
	return d.writeFormat(info)
}

// RecordBroker records whose directory this is, if it was made by a version that did not. members are those of the
// metadata group that lies in it: ErrOtherBroker if this broker is none of them. After another error nothing is
// recorded, and the next start can do that.
func (d *Dir) RecordBroker(members []string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.info.BrokerID != "" {
		return nil
	}
	if len(members) > 0 && !slices.Contains(members, d.broker) {
		return d.otherBroker(strings.Join(members, ", "))
	}
	info := d.info
	info.BrokerID = d.broker
	return d.writeFormat(info)
}

// findDepth is how many directories up Find looks: a partition's lies three below the root.
const findDepth = 4

// Find returns the data directory that dir, an absolute path, is or lies in; false when there is none.
func Find(fsys vfs.FS, dir string) (Layout, bool) {
	for range findDepth {
		if _, err := fsys.Stat(path.Join(dir, formatFile)); err == nil {
			return At(dir), true
		}
		dir = path.Dir(dir)
	}
	return Layout{}, false
}
