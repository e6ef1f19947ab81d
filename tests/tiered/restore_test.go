package tiered

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/tests/harness"
)

// localRecords counts the records in the log of a stopped broker.
func localRecords(t *testing.T, data string) (n int64) {
	t.Helper()
	dirs := must(filepath.Glob(filepath.Join(data, "partitions", topic+".*", "0")))(t)
	if len(dirs) != 1 {
		t.Fatalf("the replicas of the partition in %s are %q", data, dirs)
	}
	check(t, log.Dump(vfs.OS(), dirs[0], func(f log.Frame) error {
		n += f.NextOffset - f.BaseOffset
		return nil
	}))
	return n
}

// awaitSound waits until three brokers vote and have all their replicas.
func (b broker) awaitSound() {
	b.t.Helper()
	harness.AwaitReplicas(b.t, patience, b.client, harness.Health{
		Brokers: 3, InSync: true, CaughtUp: true, NoFailures: true, NoMoves: true, NoLearners: true,
	})
}

// A replaced broker copies only the local tail. It is then the only survivor, and has every record.
func TestReplaceAndRecover(t *testing.T) {
	slow(t)
	store := harness.NewStore(t)
	brokers := startCluster(t, store, harness.BrokerIDs)
	first := brokers[0]
	first.awaitSound()
	first.createTopic("local.retention.ms", "-1", "local.retention.bytes", "262144")
	const end = 8 * perMiB
	first.write(0, end)
	first.awaitRemote(end - perMiB)
	harness.Eventually(t, patience, func(context.Context) error { // whichever broker leads next
		for _, b := range brokers[:2] {
			if files := must(filepath.Glob(b.Data + "/partitions/" + topic + ".*/0/*.seg"))(t); len(files) > 4 {
				return fmt.Errorf("a replica keeps %q", files)
			}
		}
		return nil
	})

	brokers[2].Kill(t)
	o := harness.Options{HTTP: strings.TrimPrefix(brokers[2].URL, "http://"), Args: []string{"--broker-id", "3", "--join", first.URL}}
	survivor := start(t, store, o)
	harness.Eventually(t, patience, func(context.Context) error {
		if len(must(filepath.Glob(survivor.Data+"/partitions/"+topic+".*/0/*.seg"))(t)) == 0 {
			return errors.New("the new broker has no replica")
		}
		return nil
	})
	survivor.awaitSound()
	brokers[1].Stop(t) // from here on, every commit needs the new broker
	survivor.write(end, end+1)
	first.Kill(t)
	survivor.Kill(t)
	if n := localRecords(t, survivor.Data); n == 0 || n > perMiB+1 {
		t.Errorf("the new broker has %d of %d records, want only the local tail", n, end)
	}

	wasmill(t, nil, "recover", "--data", survivor.Data, "--http", o.HTTP, "--lost", "1,2")
	survivor = start(t, store, harness.Options{Data: survivor.Data, HTTP: o.HTTP})
	survivor.write(end+1, end+2*perMiB)
	survivor.awaitRemote(end)
	survivor.expect(0, end+2*perMiB)
	awaitNoOrphans(t, store)
	survivor.deleteTopic(store, nil)
}

// diverge has a restored broker read the history, extend and purge it, and delete the topic. The other objects in the
// store must not change.
func (b broker) diverge(store *harness.Store, end int64, others map[string]int64) {
	b.t.Helper()
	b.expect(0, end)
	b.write(end, end+perMiB)
	b.awaitRemote(end + perMiB)
	must(b.client.DeleteRecords(deadline(b.t), topic, 0, fmt.Sprint(end/2+1)))(b.t)
	b.expect(end/2+1, end+perMiB)
	b.deleteTopic(store, others)
}

func TestBackupAndRestore(t *testing.T) {
	slow(t)
	store, backup := harness.NewStore(t), t.TempDir()
	original := start(t, store, harness.Options{})
	original.createTopic()
	const remote, end = 2 * perMiB, 2*perMiB + 100
	original.write(0, perMiB)
	wasmill(t, nil, "backup", "create", backup, "--server", original.URL) // the next one is incremental
	original.write(perMiB, remote)
	original.awaitRemote(remote)
	original.alter("remote.log.copy.disable", "true")
	original.write(remote, end)
	wasmill(t, nil, "backup", "create", backup, "--server", original.URL)
	awaitNoOrphans(t, store)
	objects := store.Objects()

	local := filepath.Join(t.TempDir(), "data")
	wasmill(t, nil, "restore", backup, "--data", local)
	if n := localRecords(t, local); n != end {
		t.Errorf("a restore without a store has %d local records, want %d", n, end)
	}
	restored := start(t, nil, harness.Options{Data: local})
	restored.expect(0, end)
	restored.Stop(t)

	tiered := filepath.Join(t.TempDir(), "data")
	wasmill(t, store.Env, "restore", backup, "--data", tiered, "--tier-store", store.Location)
	if n := localRecords(t, tiered); n != end-remote {
		t.Errorf("a restore with a store has %d local records, want %d", n, end-remote)
	}
	for _, data := range []string{tiered, local} {
		restored = start(t, store, harness.Options{Data: data})
		restored.alter("remote.log.copy.disable", "false")
		restored.diverge(store, end, objects)
		restored.Stop(t)
	}

	original.Stop(t) // empties the cache
	start(t, store, harness.Options{Data: original.Data}).expect(0, end)
}

func TestFileCopies(t *testing.T) {
	slow(t)
	store := harness.NewStore(t)
	original := start(t, store, harness.Options{})
	original.createTopic()
	const copied, end = perMiB, 2 * perMiB
	original.write(0, copied)
	original.awaitRemote(copied)
	original.Stop(t)
	marked, unmarked := t.TempDir(), t.TempDir()
	for _, dir := range []string{marked, unmarked} {
		check(t, os.CopyFS(dir, os.DirFS(original.Data)))
	}
	check(t, os.WriteFile(filepath.Join(marked, "RESTORED"), nil, 0o600))
	original = start(t, store, harness.Options{Data: original.Data})
	for _, from := range []int64{copied, copied + perMiB/2} { // at least two objects
		original.write(from, from+perMiB/2)
		original.awaitRemote(from + perMiB/2)
	}
	awaitNoOrphans(t, store)
	objects := store.Objects()

	start(t, store, harness.Options{Data: marked}).diverge(store, copied, objects)

	// A copy that was not marked shares the original's place in the store, so it must neither upload nor delete.
	stale := start(t, store, harness.Options{Data: unmarked})
	stale.write(copied, copied+100)
	stale.await("notices that it is a copy", func(p api.PartitionState) bool { return strings.Contains(p.Tier.Error, "a copy") })
	stale.expect(0, copied+100)
	stale.Stop(t)
	if now := store.Objects(); fmt.Sprint(now) != fmt.Sprint(objects) {
		t.Errorf("the store has %v, and had %v", now, objects)
	}
	original.expect(0, end)
}
