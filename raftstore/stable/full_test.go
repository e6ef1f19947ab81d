package stable

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestFullDiskIsRetried, but only if the transaction has certainly changed nothing.
func TestFullDiskIsRetried(t *testing.T) {
	for kind, retried := range map[vfs.OpKind]bool{vfs.OpWrite: true, vfs.OpSync: false} {
		faulty := vfs.NewFaulty(vfs.OS(), nil)
		store := openOn(t, faulty, filepath.Join(t.TempDir(), "stable")).Group("a")
		faulty.SetHook(func(op vfs.Op) error {
			if op.Kind == kind {
				return syscall.ENOSPC
			}
			return nil
		})
		if err := store.SetUint64([]byte(currentTermKey), 6); err == nil || errors.Is(err, syscall.ENOSPC) != retried {
			t.Errorf("%s on a full disk: %v", kind, err)
		}
		faulty.SetHook(nil)
		if err := store.SetUint64([]byte(currentTermKey), 7); (err == nil) != retried {
			t.Errorf("%s when there is space again: %v", kind, err)
		}
	}
}
