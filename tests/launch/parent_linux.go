package launch

import "syscall"

// EndWithParent lets the kernel kill a child when this process dies, so that a killed test or benchmark leaves no server behind.
func EndWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
