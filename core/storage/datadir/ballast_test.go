package datadir

import (
	"errors"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

const mib = 1 << 20

func freeBytes(t *testing.T, fsys vfs.FS) int64 {
	t.Helper()
	free, err := fsys.FreeBytes("/data")
	if err != nil {
		t.Fatal(err)
	}
	return int64(free)
}

func openBallast(t *testing.T, d *Dir) *Ballast {
	t.Helper()
	b, err := d.OpenBallast()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestBallast gives up and renews the ballast of a disk of 400 MiB: the space is really there.
func TestBallast(t *testing.T) {
	fsys := vfs.NewMem(vfs.WithCapacity(400 * mib))
	d := open(t, fsys)
	empty := freeBytes(t, fsys)
	b := openBallast(t, d)
	renew := func(free int64, wantTaken int64) {
		t.Helper()
		if err := b.Renew(free); err != nil {
			t.Error(err)
		}
		if taken := empty - freeBytes(t, fsys); taken < wantTaken-8<<10 || taken > wantTaken+8<<10 {
			t.Errorf("with %d bytes free the ballast is %d bytes, want %d", free, taken, wantTaken)
		}
	}
	giveUp := func(n, keep, want int64) {
		t.Helper()
		before := freeBytes(t, fsys)
		if got := b.GiveUp(n, keep); got != want || freeBytes(t, fsys)-before != want {
			t.Errorf("%d bytes, of which %d are kept: gave up %d, of which %d are free; want %d", n, keep, got, freeBytes(t, fsys)-before, want)
		}
	}
	giveUp(mib, 0, 0) // there is none yet
	renew(400*mib, 4*mib)
	renew(400*mib, 4*mib)
	giveUp(64<<10, 0, 64<<10)
	giveUp(4*mib, 3*mib, 960<<10)
	giveUp(mib, 3*mib, 0)
	giveUp(mib, 4*mib, 0)
	b = openBallast(t, d) // as the next start does
	giveUp(2*mib, 0, 2*mib)
	renew(5*mib, mib) // what there is, is enough for so little
	giveUp(10*mib, 0, mib)
	giveUp(mib, 0, 0)
	renew(2*mib-1, 0) // it would take more than it leaves
	renew(2*mib, mib)
	renew(200*mib, 2*mib)
	renew(1<<40, maxBallast)
}

// TestBallastThatCannotBeRenewed: a failure leaves it as it was.
func TestBallastThatCannotBeRenewed(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpCreate, vfs.OpAllocate} {
		var fault error
		fsys := vfs.NewFaulty(vfs.NewMem(vfs.WithCapacity(400*mib)), func(op vfs.Op) error {
			if op.Kind == kind {
				return fault
			}
			return nil
		})
		d := open(t, fsys)
		empty := freeBytes(t, fsys)
		b := openBallast(t, d)
		fault = syscall.ENOSPC
		if err := b.Renew(400 * mib); !errors.Is(err, syscall.ENOSPC) || freeBytes(t, fsys) != empty || b.GiveUp(mib, 0) != 0 {
			t.Errorf("%s: %v, %d bytes are gone", kind, err, empty-freeBytes(t, fsys))
		}
		fault = nil
		if err := b.Renew(400 * mib); err != nil || b.GiveUp(mib, 0) != mib {
			t.Errorf("after %s failed: %v", kind, err)
		}
	}
}

// TestBallastThatCannotBeChanged: nothing is claimed to be free that is not.
func TestBallastThatCannotBeChanged(t *testing.T) {
	failing := vfs.OpKind("")
	fsys := vfs.NewFaulty(vfs.NewMem(vfs.WithCapacity(400*mib)), func(op vfs.Op) error {
		if op.Kind == failing {
			return syscall.EIO
		}
		return nil
	})
	d := open(t, fsys)
	b := openBallast(t, d)
	if err := b.Renew(400 * mib); err != nil {
		t.Fatal(err)
	}
	for _, failing = range []vfs.OpKind{vfs.OpOpen, vfs.OpTruncate} {
		if n := b.GiveUp(mib, 0); n != 0 {
			t.Errorf("%s fails, and %d bytes are given up", failing, n)
		}
	}
	failing = vfs.OpStat
	if _, err := d.OpenBallast(); !errors.Is(err, syscall.EIO) {
		t.Errorf("stat fails: %v", err)
	}
}
