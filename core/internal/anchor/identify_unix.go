//go:build unix

package anchor

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Identify returns the identity of a file.
func Identify(name string) (Identity, error) {
	var s unix.Stat_t
	if err := unix.Stat(name, &s); err != nil {
		return Identity{}, fmt.Errorf("stat %s: %w", name, err)
	}
	return Identity{Inode: s.Ino, BornAt: birthTime(name)}, nil
}
