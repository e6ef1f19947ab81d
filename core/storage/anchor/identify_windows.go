package anchor

import (
	"os"
	"syscall"
)

// Identify returns only the file index, because Windows gives a renamed file the creation time of the one that it replaces.
func Identify(name string) (Identity, error) {
	f, err := os.Open(name)
	if err != nil {
		return Identity{}, err
	}
	defer f.Close()
	var info syscall.ByHandleFileInformation
	err = syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &info)
	return Identity{Inode: uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)}, err
}
