package measure

import (
	"fmt"
	"os"
)

// ResidentBytes is the total resident memory of processes; 0 where the system does not report it.
func ResidentBytes(pids ...int) (all int64) {
	for _, pid := range pids {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
		if err != nil {
			continue
		}
		var size, resident int64
		if _, err := fmt.Sscan(string(b), &size, &resident); err == nil {
			all += resident * int64(os.Getpagesize())
		}
	}
	return all
}

// WrittenBytes is the total that processes have written to storage so far, including pages that are still dirty; 0
// where the system does not report it. Unlike file sizes, it is not distorted by preallocation.
func WrittenBytes(pids ...int) (all int64) {
	for _, pid := range pids {
		all += sumFields(fmt.Sprintf("/proc/%d/io", pid), "write_bytes")
	}
	return all
}
