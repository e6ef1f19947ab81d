package tiered

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/tests/harness"
)

// Writes and reads continue while the store's file system is full or read-only, and uploads resume afterward.
func TestUnwritableStore(t *testing.T) {
	slow(t)
	store := harness.NewDirectoryStore(t)
	mount := func(flags uintptr, options string) error {
		return syscall.Mount("tmpfs", store.Dir, "tmpfs", flags, options)
	}
	err := mount(0, "size=1m")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		t.Skipf("cannot mount a file system: %v", err)
	}
	check(t, err)
	t.Cleanup(func() { check(t, syscall.Unmount(store.Dir, syscall.MNT_DETACH)) })
	b := start(t, store, harness.Options{})
	b.createTopic()
	end := int64(perMiB / 2)
	b.write(0, end)
	b.awaitRemote(end)

	for _, fault := range []struct {
		flags uintptr
		says  string
	}{{0, "no space left"}, {syscall.MS_RDONLY, "read-only"}} {
		harness.Eventually(t, patience, func(context.Context) error { return mount(syscall.MS_REMOUNT|fault.flags, "") }) // fails while a file is open for writing
		b.write(end, end+2*perMiB)
		end += 2 * perMiB
		state := b.await("reports "+fault.says, func(p api.PartitionState) bool { return strings.Contains(p.Tier.Error, fault.says) })
		if tier := state.Tier; tier.UploadLagBytes == 0 || tier.LocalStartOffset > tier.RemoteEndOffset {
			t.Errorf("%s: the partition is %+v", fault.says, state)
		}
		b.expect(0, end)
		check(t, mount(syscall.MS_REMOUNT, "size=16m"))
		b.awaitRemote(end)
	}
	awaitNoOrphans(t, store)
	b.expect(0, end)
}
