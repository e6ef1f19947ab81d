package crash

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
)

// diskBytes is more than a broker writes while others fail.
const diskBytes = 2 << 30

// disk is a small file system that can be made full without writing to it.
type disk struct {
	t   *testing.T
	dir string
}

// newDisk mounts a disk. It is nil where that is not allowed.
func newDisk(t *testing.T) *disk {
	t.Helper()
	d := &disk{t: t, dir: t.TempDir()}
	err := d.mount(0, diskBytes)
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		t.Logf("no disk will be full: %v", err)
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(d.dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", d.dir, err)
		}
	})
	return d
}

func (d *disk) mount(flags uintptr, size uint64) error {
	if err := syscall.Mount("tmpfs", d.dir, "tmpfs", flags, fmt.Sprintf("size=%d", size)); err != nil {
		return fmt.Errorf("mount %s with %d bytes: %w", d.dir, size, err)
	}
	return nil
}

// fill leaves no free block.
func (d *disk) fill() {
	for {
		var now syscall.Statfs_t
		err := syscall.Statfs(d.dir, &now)
		if err == nil {
			err = d.mount(syscall.MS_REMOUNT, max(now.Blocks-now.Bfree, 1)*uint64(now.Bsize)) // 0 would mean no limit
		}
		if errors.Is(err, syscall.EINVAL) {
			continue // somebody has written meanwhile: it cannot be that small any more
		}
		if err != nil {
			d.t.Fatal(err)
		}
		return
	}
}

// free ends that the disk is full.
func (d *disk) free() {
	if err := d.mount(syscall.MS_REMOUNT, diskBytes); err != nil {
		d.t.Error(err)
	}
}
