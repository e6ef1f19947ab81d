package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/server/httpapi"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/raftstore/vfs"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/wasm/compile"
)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// served is a broker in this process, with a topic t.
type served struct {
	*client.Client
	broker  *broker.Broker
	options CreateOptions
	stop    func()
}

func serve(t *testing.T, dir string, changes ...func(*broker.Options)) served {
	t.Helper()
	options := broker.Options{DataDir: dir, Logger: slog.New(slog.DiscardHandler)}
	for _, change := range changes {
		change(&options)
	}
	if options.FS == nil { // a simulated file system has no compiled code
		options.Engine.Compile = compile.InProcess
	}
	b := must(broker.Open(t.Context(), options))(t)
	server, ln := must(httpapi.New(httpapi.Options{}, b))(t), must(net.Listen("tcp", "127.0.0.1:0"))(t)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(ln) })
	o := client.Options{Server: "http://" + ln.Addr().String()}
	s := served{Client: must(client.New(o))(t), broker: b, options: CreateOptions{Source: broker.NewBackups(b)}}
	s.stop = sync.OnceFunc(func() {
		ctx := context.Background()
		must(0, errors.Join(s.Close(), server.Shutdown(ctx), b.Close(ctx)))(t)
		serving.Wait()
	})
	t.Cleanup(s.stop)
	if _, err := s.Topic(t.Context(), "t"); err != nil {
		kafkaOnly := map[string]string{"segment.ms": "86400000", "min.insync.replicas": "1"}
		spec := client.TopicSpec{Name: "t", Partitions: 1, Config: kafkaOnly}
		must(broker.NewTopicAdmin(b).Create(t.Context(), spec, broker.TopicOptions{}))(t)
	}
	return s
}

// append writes records of 256 KiB that consist of one letter.
func (s served) append(t *testing.T, letters string) {
	t.Helper()
	for _, letter := range letters {
		r := record.Record{Value: []byte(strings.Repeat(string(letter), 256<<10)), Timestamp: time.Now().UnixMilli()}
		result := must(s.ProduceBatches(t.Context(), "t", 0, recordtest.Build(t, record.BuilderOptions{}, r)))(t)
		must(0, result.Err())(t)
	}
}

func (s served) letters(t *testing.T) (letters string) {
	t.Helper()
	result := must(s.Fetch(t.Context(), client.FetchRequest{Partitions: []client.FetchFrom{{Topic: "t", MaxBytes: 8 << 20}}}))(t)
	for _, r := range recordtest.Read(t, result.Partitions[0].Batches) {
		letters += string(r.Value[:1])
	}
	return letters
}

func repository(fsys vfs.FS) *Repository {
	return &Repository{Store: &objectstore.Store{Backend: objectstore.Directory{FS: fsys, Root: "/b"}, Location: "/b", Timeout: time.Hour}}
}

func restored(t *testing.T, r *Repository) string {
	t.Helper()
	return restore(t, r, must(r.Find(t.Context(), ""))(t)).letters(t)
}

func restore(t *testing.T, r *Repository, m *Manifest) served {
	t.Helper()
	dir := t.TempDir()
	must(r.Restore(t.Context(), m, RestoreOptions{FS: vfs.OS(), DataDir: dir, BrokerID: "1"}))(t)
	return serve(t, dir)
}

// verifyAll verifies every backup, and returns their number.
func verifyAll(t *testing.T, r *Repository) int {
	t.Helper()
	ids := must(r.IDs(t.Context()))(t)
	for _, id := range ids {
		must(0, r.Verify(t.Context(), must(r.Find(t.Context(), id))(t)))(t)
	}
	return len(ids)
}

func TestIncrementalBackup(t *testing.T) {
	s, r := serve(t, t.TempDir()), repository(vfs.NewMem())
	s.append(t, "abcdefghijkl")
	first := must(r.Create(t.Context(), s.options))(t)
	if unchanged := must(r.Create(t.Context(), s.options))(t); unchanged.WrittenBytes > 0 || unchanged.ReadBytes > 300<<10 {
		t.Errorf("without a change, %d bytes were read and %d written", unchanged.ReadBytes, unchanged.WrittenBytes)
	}
	s.append(t, "m")
	if next := must(r.Create(t.Context(), s.options))(t); next.WrittenBytes > 300<<10 || next.ReadBytes > 600<<10 {
		t.Errorf("for one record, %d bytes were read and %d written", next.ReadBytes, next.WrittenBytes)
	}
	must(0, r.Store.Put(t.Context(), first.Partitions[0].Chunks[0].name(), []byte("truncated")))(t)
	must(r.Create(t.Context(), s.options))(t)
	if got := restored(t, r); got != "abcdefghijklm" {
		t.Errorf("restored %q", got)
	}
}

func TestPruneNeedsNoSpace(t *testing.T) {
	s, disk := serve(t, t.TempDir()), vfs.NewFaulty(vfs.NewMem(), nil)
	r := repository(disk)
	for _, letter := range []string{"a", "b"} {
		s.append(t, letter)
		must(r.Create(t.Context(), s.options))(t)
	}
	disk.SetHook(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && op.Length > 0 {
			return syscall.ENOSPC
		}
		return nil
	})
	if pruned := must(r.Prune(t.Context(), PruneOptions{Keep: 1}))(t); len(pruned.Deleted) != 1 {
		t.Errorf("pruned %+v", pruned)
	}
}

// The store fills up, and then loses power, at every operation of a backup and of a prune.
func TestStoreFailsAnywhere(t *testing.T) {
	s, before := serve(t, t.TempDir()), vfs.NewMem()
	s.append(t, "a")
	must(repository(before).Create(t.Context(), s.options))(t)
	s.append(t, "b")
	for n, operation := range []func(*Repository) error{
		func(r *Repository) error { _, err := r.Create(t.Context(), s.options); return err },
		func(r *Repository) error { _, err := r.Prune(t.Context(), PruneOptions{Keep: 1}); return err },
	} {
		for k := uint64(1); ; k++ {
			disk := before.CrashClone(nil)
			err := operation(repository(vfs.NewFaulty(disk, vfs.FailFrom(k, syscall.ENOSPC))))
			if err != nil && !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("operation %d: %v", k, err)
			}
			if verifyAll(t, repository(disk.CrashClone(rand.New(rand.NewSource(int64(k)))))) == 0 {
				t.Fatalf("operation %d: no backup is left", k)
			}
			if err != nil {
				continue
			}
			if got := verifyAll(t, repository(disk.CrashClone(nil))); got != 2-n {
				t.Fatalf("%d backups are durable after a success, want %d", got, 2-n)
			}
			break
		}
		must(repository(before).Create(t.Context(), s.options))(t)
		must(0, errors.Join(before.RemoveAll("/b/locks"), before.SyncDir("/b")))(t)
	}
}

// Checksums do not prove that the chunks are the right ones.
func TestVerifyRefusesWhatRestoreRefuses(t *testing.T) {
	s, r := serve(t, t.TempDir()), repository(vfs.NewMem())
	s.append(t, "a")
	must(r.Create(t.Context(), s.options))(t)
	s.append(t, "b")
	m := must(r.Create(t.Context(), s.options))(t).Manifest
	m.Partitions[0].Chunks[1].Blob = m.Partitions[0].Chunks[0].Blob
	_, err := r.Restore(t.Context(), m, RestoreOptions{FS: vfs.OS(), DataDir: t.TempDir(), BrokerID: "1"})
	if verified := r.Verify(t.Context(), m); !errors.Is(err, ErrDamaged) || !errors.Is(verified, ErrDamaged) {
		t.Errorf("restore: %v; verify: %v", err, verified)
	}
}

func TestHungStoreTimesOut(t *testing.T) {
	s, disk, resume := serve(t, t.TempDir()), vfs.NewMem(), make(chan struct{})
	defer close(resume)
	r := repository(vfs.NewFaulty(disk, func(vfs.Op) error { <-resume; return nil }))
	r.Store.Timeout = time.Millisecond
	if _, err := r.Create(t.Context(), s.options); !errors.Is(err, objectstore.ErrTimeout) {
		t.Errorf("error: %v", err)
	}
}

// A restore that stops at any operation leaves a directory that is empty, refused or complete, and can be repeated.
func TestRestoreFailsAnywhere(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	s, r := serve(t, t.TempDir()), repository(vfs.NewMem())
	s.append(t, "ab")
	m := must(r.Create(t.Context(), s.options))(t).Manifest
	for k := uint64(1); ; k++ {
		dir := filepath.Join(t.TempDir(), "data")
		o := RestoreOptions{FS: vfs.NewFaulty(vfs.OS(), vfs.FailFrom(k, syscall.EIO)), DataDir: dir, BrokerID: "1"}
		_, err := r.Restore(t.Context(), m, o)
		if text, _ := os.ReadFile(filepath.Join(dir, "wasmill.json")); strings.Contains(string(text), `"format":1,`) {
			if got := serve(t, dir).letters(t); got != "ab" {
				t.Errorf("operation %d: restored %q", k, got)
			}
			return
		} else if entries, _ := os.ReadDir(dir); err == nil || len(entries) > 2 || text != nil {
			if _, err := datadir.Identify(vfs.OS(), dir, "test"); !errors.Is(err, datadir.ErrUnfinished) {
				t.Fatalf("operation %d: opening the directory: %v", k, err)
			}
		}
		if o.FS = vfs.OS(); k%8 == 0 {
			must(r.Restore(t.Context(), m, o))(t)
		}
	}
}

func TestLocks(t *testing.T) {
	root, ctx := t.TempDir(), t.Context()
	s := &objectstore.Store{Backend: objectstore.Directory{FS: vfs.OS(), Root: root}, Timeout: time.Hour}
	pruning := must(acquire(ctx, s, pruneLock, backupLock))(t)
	defer pruning.release(ctx)
	if _, err := acquire(ctx, s, backupLock, pruneLock); !errors.Is(err, ErrLocked) {
		t.Errorf("a backup during a prune: %v", err)
	}
	pruning.stop()
	past := time.Now().Add(-2 * lockExpiry)
	must(0, os.Chtimes(filepath.Join(root, pruning.name), past, past))(t)
	pruning.renewed.Store(past.UnixNano())
	for range 2 {
		defer must(acquire(ctx, s, backupLock, pruneLock))(t).release(ctx)
	}
	if pruning.check() == nil {
		t.Error("the owner still trusts an expired lock")
	}
}

func TestPruneKeepsEachCluster(t *testing.T) {
	id := func(day int, cluster string) string { return fmt.Sprintf("2026030%dT000000.000Z-%s", day, cluster) }
	got := must(PruneOptions{Keep: 1}.choose([]string{id(1, "A"), id(2, "A"), id(3, "B"), id(4, "B")}, series{"A": "A", "B": "B"}))(t)
	if want := fmt.Sprint([]string{id(2, "A"), id(4, "B")}); fmt.Sprint(got.Kept) != want {
		t.Errorf("kept %v, want %v", got.Kept, want)
	}
}

func TestClusterIDCoversOptions(t *testing.T) {
	a, b := metadata.Broker{ID: "1", Peer: "a:1"}, metadata.Broker{ID: "2", Peer: "b:1"}
	id := func(backup, token string, brokers ...metadata.Broker) string {
		o := RestoreOptions{Token: token, Brokers: brokers}
		return must(o.newCluster(metadata.NewImage(), &Manifest{ID: backup}))(t).ClusterID()
	}
	if id("x", "t", a, b) != id("x", "t", b, a) {
		t.Error("the order of the brokers changes the id")
	}
	seen := map[string]bool{}
	for n, other := range []string{id("x", "t", a, b), id("y", "t", a, b), id("x", "u", a, b), id("x", "t", a), id("x", ""), id("x", "")} {
		if seen[other] {
			t.Errorf("cluster %d has the id of an earlier one", n)
		}
		seen[other] = true
	}
}
