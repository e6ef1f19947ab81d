//go:build !linux

package launch

import "syscall"

// EndWithParent has an effect only on Linux.
func EndWithParent() *syscall.SysProcAttr { return nil }
