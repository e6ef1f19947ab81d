package measure

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// sumFields adds up the numbers after some names in a file of /proc. A missing file has none.
func sumFields(path string, names ...string) (all int64) {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		for _, name := range names {
			if value, found := strings.CutPrefix(line, name+":"); found {
				n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
				all += n
			}
		}
	}
	return all
}

// TransferCalls is the number of system calls of the read and write families that processes have made. Linux counts no others
// without tracing.
func TransferCalls(pids ...int) (all int64) {
	for _, pid := range pids {
		all += sumFields(fmt.Sprintf("/proc/%d/io", pid), "syscr", "syscw")
	}
	return all
}

// ContextSwitches is their number for the current threads of processes; 0 where the system does not report it.
func ContextSwitches(pids ...int) (all int64) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
		for _, status := range threads {
			all += sumFields(status, "voluntary_ctxt_switches", "nonvoluntary_ctxt_switches")
		}
	}
	return all
}

// Metric is the sum of a metric's series in the text format of Prometheus, which must have no timestamps.
func Metric(text []byte, name string) (sum float64, found bool) {
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
			if value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64); err == nil {
				sum, found = sum+value, true
			}
		}
	}
	return sum, found
}
