package boltlog

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestFullDisk: a commit that found no space can be retried, unless it became visible and may not be durable.
func TestFullDisk(t *testing.T) {
	changes := map[string]struct {
		do   func(*Log) error
		want string
	}{
		"append": {func(l *Log) error { return l.StoreLogs(entries(3, "c")) }, "1-3: a b c"},
		"delete": {func(l *Log) error { return l.DeleteRange(1, 1) }, "2-2: b"},
	}
	for name, change := range changes {
		for kind, resumes := range map[vfs.OpKind]bool{vfs.OpWrite: true, vfs.OpSync: false} {
			faulty, failed := vfs.NewFaulty(vfs.OS(), nil), false
			l, err := Open(faulty, filepath.Join(t.TempDir(), "log.db"), func(error) { failed = true })
			if err != nil {
				t.Fatal(err)
			}
			if err := l.StoreLogs(entries(1, "a", "b")); err != nil {
				t.Fatal(err)
			}
			faulty.SetHook(func(op vfs.Op) error {
				if op.Kind == kind {
					return syscall.ENOSPC
				}
				return nil
			})
			if err := change.do(l); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("%s, full at %s: %v", name, kind, err)
			}
			faulty.SetHook(nil)
			err = change.do(l)
			if got, _ := content(l); (err == nil) != resumes || failed == resumes || resumes && got != change.want {
				t.Errorf("%s, full at %s: the retry gives %q, %v; failed: %v", name, kind, got, err, failed)
			}
			if err := l.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}
