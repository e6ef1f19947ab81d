//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/wasmill/wasmill/benchmarks/measure"
)

// origin is what all figures of a page have in common.
type origin struct {
	Commit string
	Trial  bool

	Hostname, Machine, Kernel string
	MemoryGiB                 uint64
	FileSystem                string // of the temporary directory, where the benchmarks keep their data
	Java, Node                string
}

var errUncommitted = errors.New("the tree has uncommitted changes; commit them, or use -trial")

// findOrigin describes the repository at root and this host. Only a trial may have uncommitted changes.
func findOrigin(ctx context.Context, root, scratch string, trial bool) (o origin, err error) {
	firstLine := func(program string, args ...string) string {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir = root
		out, failure := cmd.Output()
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", cmd, failure))
		}
		line, _, _ := bytes.Cut(out, []byte("\n"))
		return strings.TrimSpace(string(line))
	}
	if firstLine("git", "status", "--porcelain") != "" && !trial {
		return o, errUncommitted
	}
	o = origin{
		Commit: firstLine("git", "rev-parse", "--short=12", "HEAD"), Trial: trial,
		Hostname: firstLine("uname", "-n"), Machine: measure.Machine(), Kernel: firstLine("uname", "-sr"),
		FileSystem: firstLine("findmnt", "--noheadings", "--output", "FSTYPE", "--target", scratch),
		Java:       firstLine("java", "--version"), Node: firstLine("node", "--version"),
	}
	var system unix.Sysinfo_t
	err = errors.Join(err, unix.Sysinfo(&system))
	o.MemoryGiB = (uint64(system.Totalram)*uint64(system.Unit) + 1<<29) >> 30 //nolint:unconvert // 32 bits
	return o, err
}

// key names the work directory. It changes with every field.
func (o origin) key() string {
	key := fmt.Sprintf("%s-%.4x", o.Commit, sha256.Sum256(fmt.Append(nil, o)))
	if o.Trial {
		key += "-trial"
	}
	return key
}
