//go:build !linux

package objectstore

import "github.com/wasmill/wasmill/raftstore/vfs"

func writeDirect(vfs.FS, string, []byte, int64) int { return 0 }
