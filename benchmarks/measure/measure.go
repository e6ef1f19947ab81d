// Package measure is what every benchmark needs: the machine that figures come from, the processor time of
// another process, and medians and ratios of measurements that were made in turns.
package measure

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Machine describes the machine in one line.
func Machine() string {
	cpu := "unknown processor"
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if _, model, ok := strings.Cut(line, ":"); ok && strings.HasPrefix(line, "model name") {
				cpu = strings.TrimSpace(model)
				break
			}
		}
	}
	return fmt.Sprintf("%d processors (%s), %s, %s/%s", runtime.NumCPU(), cpu, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// ProcessorTime is what a process has used so far, of all its threads; 0 where the system does not say.
func ProcessorTime(pid int) time.Duration { return statTime(fmt.Sprintf("/proc/%d/stat", pid)) }

// CompilerTime is the CPU time of a JVM's just-in-time compiler threads. It is 0 for other processes.
func CompilerTime(pid int) (all time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
	for _, thread := range threads {
		name, err := os.ReadFile(filepath.Join(thread, "comm"))
		if err == nil && strings.Contains(string(name), " CompilerThre") { // Linux cuts names at 15 bytes
			all += statTime(filepath.Join(thread, "stat"))
		}
	}
	return all
}

// statTime reads the CPU time from the stat file of a process or thread.
func statTime(path string) time.Duration {
	const ticksPerSecond = 100 // the kernel's unit for user space, on every architecture
	b, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	// The name, in brackets, may hold anything; the fields behind it begin with the third.
	fields := strings.Fields(string(b[strings.LastIndexByte(string(b), ')')+1:]))
	if len(fields) < 13 {
		return 0
	}
	var ticks int64
	for _, f := range fields[11:13] { // utime and stime
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0
		}
		ticks += n
	}
	return time.Duration(ticks) * time.Second / ticksPerSecond
}

// Median of at least one value.
func Median(v []float64) float64 {
	s := slices.Sorted(slices.Values(v))
	return s[len(s)/2]
}

// Ratio compares two series round by round: the median of this/base, with the lowest and the highest in
// brackets. Rounds whose base is 0 do not count.
func Ratio(base, this []float64) string {
	var ratios []float64
	for i := range base {
		if base[i] > 0 {
			ratios = append(ratios, this[i]/base[i])
		}
	}
	if len(ratios) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f (%.2f–%.2f)", Median(ratios), slices.Min(ratios), slices.Max(ratios))
}
