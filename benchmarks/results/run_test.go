//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("error %v, want %q", err, text)
	}
}

// runOf starts a run whose origin is whatever o is at the time.
func runOf(t *testing.T, root string, o *origin) *run {
	t.Helper()
	r, err := newRun(t.Context(), root, func(context.Context) (origin, error) { return *o, nil })
	check(t, err)
	return r
}

func TestRunResumesOnlyItsOwnOrigin(t *testing.T) {
	root := t.TempDir()
	// mkdir fails if it runs twice, and cat fails until its file exists.
	steps := []section{{name: "a", command: "mkdir a"}, {name: "b", command: "cat b"}}
	o := origin{Commit: "1", Hostname: "x"}
	wantError(t, runOf(t, root, &o).measure(t.Context(), steps), "b: exit status 1")
	check(t, os.WriteFile(filepath.Join(root, "b"), []byte("figures\n"), 0o644))
	r := runOf(t, root, &o)
	check(t, r.measure(t.Context(), steps))
	if got, err := readOutput(r.dir, "b"); err != nil || got != (output{Command: "cat b", text: "figures\n"}) {
		t.Errorf("output %q, error %v", got, err)
	}
	for _, other := range []origin{{Commit: "2", Hostname: "x"}, {Commit: "1", Hostname: "y"}, {Commit: "1", Hostname: "x", Trial: true}} {
		wantError(t, runOf(t, root, &other).measure(t.Context(), steps), "a: exit status 1")
	}
}

func TestRefusedSectionsLeaveNoOutput(t *testing.T) {
	o := origin{Commit: "1"}
	r := runOf(t, t.TempDir(), &o)
	wantError(t, r.measure(t.Context(), []section{{name: "a", command: "true", diskGB: 1 << 30}}), "GB free")
	o.Commit = "2"
	wantError(t, r.measure(t.Context(), []section{{name: "a", command: "true"}}), "changed during the measurement")
	if _, err := readOutput(r.dir, "a"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the output was kept: %v", err)
	}
}

func TestUncommittedChangesAreRefused(t *testing.T) {
	root := t.TempDir()
	check(t, exec.Command("git", "init", "--quiet", root).Run())
	check(t, os.WriteFile(filepath.Join(root, "new.go"), nil, 0o644))
	if _, err := openRun(t.Context(), root, false); !errors.Is(err, errUncommitted) {
		t.Errorf("error %v", err)
	}
}
