package reconcile_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestRestoredPartitionIsServedAgain: a damaged partition's log is not read again and again, and opened when its
// files have been restored.
func TestRestoredPartitionIsServedAgain(t *testing.T) {
	dir := brokertest.TwoTopics(t)
	file := flipByte(t, dir, "a.1/0", "first")
	sound, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sound[bytes.Index(sound, []byte("virst"))] = 'f'
	var opened atomic.Int64
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if op.Kind == vfs.OpOpen && op.Name == file {
			opened.Add(1)
		}
		return nil
	})
	b := brokertest.Start(t, broker.Options{DataDir: dir, FS: fsys, MaintainEvery: 10 * time.Millisecond})
	state := func() string {
		t.Helper()
		b.Parts.Reconciler.Retry()
		info, err := b.Topic(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		return info.State[0].State
	}
	before := opened.Load()
	for range 5 {
		if s := state(); s != api.PartitionDamaged || opened.Load() != before {
			t.Fatalf("%s, and its log was read %d times again", s, opened.Load()-before)
		}
	}
	restored := filepath.Join(dir, "restored")
	if err := errors.Join(os.WriteFile(restored, sound, 0o600), os.Rename(restored, file)); err != nil {
		t.Fatal(err)
	}
	replicatest.Await(t, "the partition is served", func() bool { return state() == api.PartitionServing })
	brokertest.Put(t, b, "a", 0, "second")
	brokertest.Await(t, b, "a", 0, "first", "second")
}
