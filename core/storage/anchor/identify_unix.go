//go:build unix

package anchor

import (
	"os"
	"syscall"
)

// Identify returns the identity of a file.
func Identify(name string) (Identity, error) {
	info, err := os.Stat(name)
	if err != nil {
		return Identity{}, err
	}
	s := info.Sys().(*syscall.Stat_t)
	id := Identity{BornAt: birthTime(name), ModifiedAt: info.ModTime().UnixNano()}
	id.Links = uint64(s.Nlink) //nolint:unconvert // its type depends on the platform
	if keepsInodes(name) {
		id.Inode = s.Ino
	}
	return id, nil
}
