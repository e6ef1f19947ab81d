package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// FillPageCache reads a file without content until little memory is free, as on a machine that has run for a while.
// Free memory of a virtual machine may be its host's for the time being, and is slow when it is touched first: a
// broker that writes 1 GB/s would be measured at half of that, now and then. What was read gives way to what the
// peers write. The file takes no room on the disk; it stays for the next run, which finds it in memory.
func FillPageCache(ctx context.Context, tools string) error {
	const leave = 1 << 30
	if memory("MemFree") <= leave {
		return nil
	}
	f, err := os.OpenFile(filepath.Join(tools, "page-cache"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	err = f.Truncate(memory("MemTotal"))
	buf := make([]byte, 16<<20)
	for err == nil && ctx.Err() == nil && memory("MemFree") > leave {
		_, err = f.Read(buf)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, f.Close())
}

// memory is a value of /proc/meminfo in bytes; 0 where the system does not say.
func memory(name string) (n int64) {
	b, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if _, err := fmt.Sscanf(line, name+": %d kB", &n); err == nil {
			return n << 10
		}
	}
	return 0
}
