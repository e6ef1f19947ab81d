package catalog

import (
	"fmt"
	"io/fs"
	"syscall"
)

// changeOf tells a file from the one that was there before, where its size and its time of modification do not: tools that
// restore backups set that time to what it was. What is not on a disk has no such mark.
func changeOf(info fs.FileInfo) string {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return fmt.Sprint(s.Ino, " ", s.Ctim.Nano())
	}
	return ""
}
