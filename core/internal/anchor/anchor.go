// Package anchor tells a file copy of a directory from its original.
//
// An anchor is a file that contains its own inode number and birth time. Copying the file preserves its content but not
// those attributes. Renaming the directory, changing its owner or attaching its disk to another machine preserves both.
// So does a block-level snapshot, which an anchor therefore cannot detect.
package anchor

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Identity tells a file from its copies, and is the content of an anchor. An attribute that the system does not report is 0.
type Identity struct {
	Inode  uint64 `json:"inode"`
	BornAt int64  `json:"born_at"` // Unix nanoseconds
}

// matches prefers the birth time, because a new file can reuse an inode, and some file systems renumber theirs.
func (id Identity) matches(other Identity) bool {
	if id.BornAt != 0 && other.BornAt != 0 {
		return id.BornAt == other.BornAt
	}
	return id.Inode == other.Inode
}

// Copied reports whether the anchor was written in another place. An anchor that cannot be read counts as copied. If
// there is none, the directory counts as the original and gets one.
func Copied(name string) (bool, error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, Set(name)
	}
	var recorded, actual Identity
	if err == nil {
		err = json.Unmarshal(text, &recorded)
	}
	if err == nil {
		actual, err = Identify(name)
	}
	return err != nil || !recorded.matches(actual), err
}

// Inherit gives a copy of a directory without an anchor one that does not match. first is a file that was created with the
// directory and is never replaced. In a copy, it was born after its last modification, or after the last use of the
// directory, which lastUse returns unless it is zero.
func Inherit(name, first string, lastUse func() time.Time) error {
	if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return nil // Copied reports any other error
	}
	info, err := os.Stat(first)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var id Identity
	if err == nil {
		id, err = Identify(first)
	}
	if err != nil {
		return err
	}
	predatesBirth := func(t time.Time) bool { return !t.IsZero() && t.UnixNano() < id.BornAt }
	if !predatesBirth(info.ModTime()) && !predatesBirth(lastUse()) {
		return nil
	}
	return replace(name, func(string) (Identity, error) { return Identity{}, nil })
}

// Set makes the directory an original.
func Set(name string) error { return replace(name, Identify) }

// replace writes an anchor atomically and durably.
func replace(name string, identify func(string) (Identity, error)) error {
	temporary := name + ".tmp"
	f, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	id, err := identify(temporary)
	if err == nil {
		err = json.NewEncoder(f).Encode(id)
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary, name); err != nil {
		return err
	}
	return vfs.OS().SyncDir(filepath.Dir(name))
}
