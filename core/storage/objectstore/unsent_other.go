//go:build !linux && !darwin

package objectstore

import "syscall"

func limitUnsent(string, string, syscall.RawConn) error { return nil }
