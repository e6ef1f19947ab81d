package anchor

import (
	"os"
	"syscall"
)

// identify uses the file index. Windows gives a renamed file the creation time of the one that it replaces.
func identify(name string) (identity, error) {
	f, err := os.Open(name)
	if err != nil {
		return identity{}, err
	}
	defer f.Close()
	var info syscall.ByHandleFileInformation
	err = syscall.GetFileInformationByHandle(syscall.Handle(f.Fd()), &info)
	return identity{Inode: uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)}, err
}
