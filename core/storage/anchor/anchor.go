// Package anchor tells a file copy of a directory from its original.
//
// An anchor is a file that contains its own attributes. Copying the file preserves its content but not all of those.
// Renaming the directory, changing its owner or attaching its disk to another machine preserves them. So does a
// block-level snapshot, which an anchor therefore cannot detect.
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

// Identity tells a file from its copies, and is the content of an anchor. An attribute is 0 if the system does not report
// it, or may change it in a restart. The change time is no attribute, because Kubernetes changes a volume's owner at
// each start.
type Identity struct {
	Inode      uint64 `json:"inode"`
	BornAt     int64  `json:"born_at"`               // Unix nanoseconds
	ModifiedAt int64  `json:"modified_at,omitempty"` // Unix nanoseconds
	Links      uint64 `json:"links,omitempty"`
}

// matches compares the best attribute that both have; a new file can reuse an inode. The last resort misses a copy that
// preserves both exact times and hard links.
func (id Identity) matches(actual Identity) bool {
	switch {
	case id == Identity{}: // see Inherit
		return false
	case id.BornAt != 0 && actual.BornAt != 0:
		return id.BornAt == actual.BornAt
	case id.Inode != 0 && actual.Inode != 0:
		return id.Inode == actual.Inode
	}
	return (id.ModifiedAt == 0 || id.ModifiedAt == actual.ModifiedAt) && actual.Links >= id.Links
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

// copyDuration bounds the time that a tool needs to write a copy of a small file.
const copyDuration = 5 * time.Second

// Inherit gives a copy of a directory without an anchor one that does not match. first is a small file that is never
// replaced, and that every user of the directory modifies. In an unused copy, it was born after its modification time if
// the tool preserves times, and otherwise after the time that lastUse finds in the content. lastUse returns zero for none.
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
	switch age := info.ModTime().Sub(time.Unix(0, id.BornAt)); {
	case id.BornAt == 0 || age > copyDuration:
		return nil
	case age >= 0:
		if used := lastUse(); used.IsZero() || used.UnixNano() >= id.BornAt {
			return nil
		}
	}
	return replace(name, func(string) (Identity, error) { return Identity{}, nil })
}

// Set makes the directory an original.
func Set(name string) error {
	return replace(name, func(temporary string) (Identity, error) {
		id, err := Identify(temporary)
		if id.BornAt != 0 || id.Inode != 0 {
			return Identity{Inode: id.Inode, BornAt: id.BornAt}, err
		}
		_ = os.Remove(name + linkSuffix)        // there is none at first
		_ = os.Link(temporary, name+linkSuffix) // some file systems have no hard links
		return Identify(temporary)
	})
}

// linkSuffix names a hard link to an anchor that has neither an inode number nor a birth time.
const linkSuffix = ".link"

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
	if err == nil && id.ModifiedAt != 0 { // after a sync, because a delayed write would change the time again
		err = errors.Join(f.Sync(), os.Chtimes(temporary, time.Time{}, time.Unix(0, id.ModifiedAt)))
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary, name); err != nil {
		return err
	}
	return vfs.OS().SyncDir(filepath.Dir(name))
}
