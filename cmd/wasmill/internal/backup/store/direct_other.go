//go:build !linux

package store

import "github.com/wasmill/wasmill/raftstore/vfs"

func writeDirect(vfs.FS, string, []byte) int { return 0 }
