//go:build unix

package anchor

import (
	"fmt"

	"golang.org/x/sys/unix"
)

func identify(name string) (identity, error) {
	var s unix.Stat_t
	if err := unix.Stat(name, &s); err != nil {
		return identity{}, fmt.Errorf("stat %s: %w", name, err)
	}
	return identity{Inode: s.Ino, BornAt: birthTime(name)}, nil
}
