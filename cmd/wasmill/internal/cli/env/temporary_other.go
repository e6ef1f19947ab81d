//go:build !linux

package env

import "syscall"

// endWithParent has no effect on this system.
func endWithParent() *syscall.SysProcAttr { return nil }
