//go:build !race

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
)

// cgroup is a memory cgroup below that of the test's process, so every outer limit still applies.
type cgroup struct {
	dir    string
	events string // the file that counts the processes that the kernel has killed
}

// newCgroup creates a cgroup with a memory limit, which is removed when the test ends. It fails without the permission,
// and if the memory controller is not enabled for the children of the process's cgroup.
func newCgroup(t *testing.T, limit int64) (*cgroup, error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, err
	}
	parent, limitFile, g := "", "memory.max", &cgroup{events: "memory.events"}
	for line := range strings.Lines(string(text)) {
		if _, path, v1 := strings.Cut(strings.TrimSpace(line), ":memory:"); v1 {
			parent, limitFile, g.events = "/sys/fs/cgroup/memory"+path, "memory.limit_in_bytes", "memory.oom_control"
			break
		} else if path, v2 := strings.CutPrefix(strings.TrimSpace(line), "0::"); v2 {
			parent = "/sys/fs/cgroup" + path
		}
	}
	if _, err := os.Stat(filepath.Join(parent, "cgroup.procs")); err != nil {
		return nil, errors.Join(errors.New("the process's cgroup is not mounted"), err)
	}
	if g.dir, err = os.MkdirTemp(parent, "wasmill-test-"); err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		if err := os.Remove(g.dir); err != nil {
			t.Error(err)
		}
	})
	if err := os.WriteFile(filepath.Join(g.dir, limitFile), fmt.Append(nil, limit), 0o600); err != nil {
		return nil, err
	}
	for _, swap := range []string{"memory.swap.max", "memory.swappiness"} { // each version has one, if the kernel can swap
		_ = os.WriteFile(filepath.Join(g.dir, swap), []byte("0"), 0o600)
	}
	return g, nil
}

// binary returns a program that enters the cgroup and becomes the broker.
func (g *cgroup) binary(t *testing.T) string {
	script := filepath.Join(t.TempDir(), "wasmill")
	text := fmt.Sprintf("#!/bin/sh\necho $$ >'%s/cgroup.procs' && exec '%s' \"$@\"\n", g.dir, must(harness.Binary())(t))
	must(0, os.WriteFile(script, []byte(text), 0o700))(t)
	return script
}

// wantNoKills also detects a killed compiler, which the broker survives.
func (g *cgroup) wantNoKills(t *testing.T) {
	if events := string(must(os.ReadFile(filepath.Join(g.dir, g.events)))(t)); !strings.Contains(events, "oom_kill 0\n") {
		t.Errorf("the kernel has killed a process of the cgroup:\n%s", events)
	}
}
