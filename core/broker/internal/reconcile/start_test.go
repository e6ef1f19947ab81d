package reconcile_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestStartWithoutOnePartition: whatever keeps one partition from being opened, the broker starts, serves the
// others, and answers for that one with an error to retry on. It follows by itself when the cause has passed.
func TestStartWithoutOnePartition(t *testing.T) {
	segment := func(op vfs.Op) bool { return strings.HasSuffix(op.Name, ".seg") }
	for name, fault := range map[string]struct {
		hits func(vfs.Op) bool
		err  error
	}{
		"bad sector in a segment": {func(op vfs.Op) bool { return op.Kind == vfs.OpRead && op.Offset >= 4096 && segment(op) }, syscall.EIO},
		"too many open files":     {func(op vfs.Op) bool { return op.Kind == vfs.OpOpen && segment(op) }, syscall.EMFILE},
		"unreadable directory":    {func(op vfs.Op) bool { return op.Kind == vfs.OpReadDir }, syscall.EIO},
		"no right to open a file": {func(op vfs.Op) bool { return op.Kind == vfs.OpOpen && segment(op) }, syscall.EACCES},
		"failed sync":             {func(op vfs.Op) bool { return op.Kind == vfs.OpSyncData || op.Kind == vfs.OpSync }, syscall.EIO},
		"full disk":               {func(op vfs.Op) bool { return op.Kind == vfs.OpAllocate || op.Kind == vfs.OpWrite }, syscall.ENOSPC},
	} {
		t.Run(name, func(t *testing.T) {
			dir, met := brokertest.TwoTopics(t), new(atomic.Bool) // the broker retries in the background
			fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
				if strings.Contains(op.Name, "/a.1/0") && fault.hits(op) {
					met.Store(true)
					return fault.err
				}
				return nil
			})
			b := brokertest.Start(t, broker.Options{DataDir: dir, FS: fsys, MaintainEvery: 10 * time.Millisecond})
			brokertest.Put(t, b, "b", 0, "second")
			brokertest.Await(t, b, "b", 0, "first", "second")
			if !met.Load() {
				t.Fatal("the fault was not met")
			}
			wantUnavailable(t, b, fault.err)
			fsys.SetHook(nil)
			replicatest.Await(t, "the partition is served", func() bool { // by itself
				_, err := b.ProduceBatches(t.Context(), "a", 0, recordtest.Batch(t, "second"))
				return err == nil
			})
			brokertest.Await(t, b, "a", 0, "first", "second")
			if info, err := b.Topic(t.Context(), "a"); err != nil || info.State[0].State != api.PartitionServing || info.State[0].Error != "" {
				t.Errorf("described as %+v, %v", info, err)
			}
		})
	}
}

// wantUnavailable checks how a broker that could not open the partition of topic "a" answers for it.
func wantUnavailable(t *testing.T, b *brokertest.Broker, cause error) {
	t.Helper()
	_, fetched := brokertest.FetchOne(t, b, "a", 0)
	_, produced := b.ProduceBatches(t.Context(), "a", 0, recordtest.Batch(t, "refused"))
	for what, err := range map[string]error{"fetch": fetched, "produce": produced} {
		e := brokertest.WantCode(t, what, err, errcode.NotLeaderOrFollower)
		if !strings.Contains(e.Detail, cause.Error()) || e.Fields["retry_after_ms"] == nil {
			t.Errorf("%s: %v, with %v", what, e, e.Fields)
		}
	}
	info, err := b.Topic(t.Context(), "a")
	if err != nil || info.State[0].State != api.PartitionUnavailable || !strings.Contains(info.State[0].Error, cause.Error()) {
		t.Errorf("described as %+v, %v", info, err)
	}
	if err := b.Ready(); err != nil {
		t.Errorf("one partition makes the whole broker unready: %v", err)
	}
}

// TestPanicWhileAPartitionIsOpened: it costs that partition alone, until the next start. It is not tried again
// before: what the first try has left open is unknown.
func TestPanicWhileAPartitionIsOpened(t *testing.T) {
	dir := brokertest.TwoTopics(t)
	tries := 0
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if op.Kind == vfs.OpReadDir && strings.HasSuffix(op.Name, "/a.1/0") {
			tries++
			panic("index out of range")
		}
		return nil
	})
	var said strings.Builder
	b, err := brokertest.Open(t.Context(), broker.Options{
		DataDir: dir, FS: fsys, Version: "test", Logger: slog.New(slog.NewTextHandler(&said, nil)), MaintainEvery: time.Hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	brokertest.Put(t, b, "b", 0, "second")
	b.Parts.Reconciler.Retry()
	_, err = b.ProduceBatches(t.Context(), "a", 0, recordtest.Batch(t, "refused"))
	brokertest.WantCode(t, "produce", err, errcode.StorageFailed)
	info, err := b.Topic(t.Context(), "a")
	if err != nil || info.State[0].State != api.PartitionDamaged || !strings.Contains(info.State[0].Error, "index out of range") {
		t.Errorf("described as %+v, %v", info, err)
	}
	if err := b.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if tries != 1 || !strings.Contains(said.String(), "start_test.go") {
		t.Errorf("%d tries; the log does not have the stack: %s", tries, said.String())
	}
	b = brokertest.Start(t, broker.Options{DataDir: dir})
	brokertest.Await(t, b, "a", 0, "first")
}

// TestStartIsGivenUp: a start whose context ends meanwhile fails with that, and closes what it has opened.
func TestStartIsGivenUp(t *testing.T) {
	dir := brokertest.TwoTopics(t)
	ctx, cancel := context.WithCancel(t.Context())
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if path.Base(op.Name) == "a.1" || strings.Contains(op.Name, "/a.1/") {
			cancel()
		}
		return nil
	})
	_, err := brokertest.Open(ctx, broker.Options{DataDir: dir, FS: fsys, Version: "test", Logger: slog.New(slog.DiscardHandler)})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("open: %v", err)
	}
	b := brokertest.Start(t, broker.Options{DataDir: dir})
	brokertest.Await(t, b, "a", 0, "first")
}

// TestOtherBrokersDirectory: a broker that is no member of the groups in a directory is refused at once, whether or
// not the directory says whose it is, and its own broker is served afterwards as before.
func TestOtherBrokersDirectory(t *testing.T) {
	for what, said := range map[string]string{"recorded": "", "of an earlier version": `{"format":1,"created_by":"test"}`} {
		dir := brokertest.TwoTopics(t)
		format := filepath.Join(dir, "wasmill.json")
		if said != "" {
			if err := os.WriteFile(format, []byte(said), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 {
			_, err := brokertest.Open(t.Context(), broker.Options{DataDir: dir, BrokerID: "2", Version: "test", Logger: slog.New(slog.DiscardHandler)})
			if !errors.Is(err, datadir.ErrOtherBroker) || !strings.Contains(err.Error(), "broker 1, and this is broker 2") {
				t.Errorf("%s: %v", what, err)
			}
		}
		b := brokertest.Start(t, broker.Options{DataDir: dir, BrokerID: "1"})
		brokertest.Await(t, b, "a", 0, "first")
		text, err := os.ReadFile(format)
		if err != nil || !strings.Contains(string(text), `"broker_id":"1"`) {
			t.Errorf("%s: wasmill.json holds %s, %v", what, text, err)
		}
	}
}

// TestBrokerCannotBeRecorded: an old directory on a disk without a free block is served all the same.
func TestBrokerCannotBeRecorded(t *testing.T) {
	dir := brokertest.TwoTopics(t)
	if err := os.WriteFile(filepath.Join(dir, "wasmill.json"), []byte(`{"format":1,"created_by":"test"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if op.Kind == vfs.OpCreate && strings.HasPrefix(path.Base(op.Name), "wasmill.json") {
			return syscall.ENOSPC
		}
		return nil
	})
	b := brokertest.Start(t, broker.Options{DataDir: dir, FS: fsys})
	brokertest.Await(t, b, "a", 0, "first")
}

// TestPartitionThatIsNotReadyYet: one that is open but takes long until it leads and has applied its log is not opened
// again and again: it is in place, and takes writes as soon as it can.
func TestPartitionThatIsNotReadyYet(t *testing.T) {
	slow := &slowFiles{FS: vfs.OS(), leave: make(chan struct{})}
	b := brokertest.Start(t, broker.Options{FS: slow})
	leave := sync.OnceFunc(func() { close(slow.leave) })
	t.Cleanup(leave) // before the broker closes
	b.Parts.Opener.ReadyWait = time.Millisecond
	connect := b.Parts.Opener.Transport
	b.Parts.Opener.Transport = func(name string) group.Transport { return slowStart{connect(name), slow} }
	brokertest.MakeTopic(t, b, "slow", 1)
	replica := b.Parts.Catalog.Table().Topics.Get("slow").Now().Places[0].Replica
	_, err := b.ProduceBatches(t.Context(), "slow", 0, recordtest.Batch(t, "refused"))
	brokertest.WantCode(t, "produce", err, errcode.NotLeaderOrFollower)
	if err := b.Ready(); err != nil {
		t.Error(err)
	}
	brokertest.MakeTopic(t, b, "quick", 1) // a pass that could open it again
	leave()
	replicatest.Await(t, "the partition is ready", func() bool {
		_, err := b.ProduceBatches(t.Context(), "slow", 0, recordtest.Batch(t, "first"))
		return err == nil
	})
	brokertest.Await(t, b, "slow", 0, "first")
	if b.Parts.Catalog.Table().Topics.Get("slow").Now().Places[0].Replica != replica {
		t.Error("the partition was opened again")
	}
}

// slowFiles are files of which those of topic "slow" are not read, once its log was checked, until leave is closed.
type slowFiles struct {
	vfs.FS
	checked atomic.Bool
	leave   chan struct{}
}

// Create implements vfs.FS. The log reads its newest entries from the file that it has made.
func (s *slowFiles) Create(name string) (vfs.File, error) {
	f, err := s.FS.Create(name)
	if err == nil && strings.Contains(name, "/slow.") {
		f = slowFile{f, s}
	}
	return f, err
}

type slowFile struct {
	vfs.File
	files *slowFiles
}

func (f slowFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.files.checked.Load() {
		<-f.files.leave
	}
	return f.File.ReadAt(p, offset)
}

// TestTopicsAreOpenedSideBySide: no topic waits for the partitions of another to be open. Each opening is held up
// until the others have begun, so that one after the other would never end.
func TestTopicsAreOpenedSideBySide(t *testing.T) {
	together := meetingObserver{begun: new(sync.WaitGroup)}
	together.begun.Add(2)
	b := brokertest.Start(t, broker.Options{DataDir: brokertest.TwoTopics(t), Observer: together})
	brokertest.Await(t, b, "a", 0, "first")
	brokertest.Await(t, b, "b", 0, "first")
}

// meetingObserver holds the opening of partitions up until as many have begun as begun counts.
type meetingObserver struct {
	brokertest.NoObserver
	begun *sync.WaitGroup
}

func (o meetingObserver) Log(string, int32) log.Observer {
	o.begun.Done()
	o.begun.Wait()
	return nil
}

// slowStart notes that a group's log was checked, and is about to be applied: the server's address is asked for then.
type slowStart struct {
	group.Transport
	files *slowFiles
}

func (s slowStart) EncodePeer(id raft.ServerID, address raft.ServerAddress) []byte {
	s.files.checked.Store(true)
	return s.Transport.EncodePeer(id, address)
}
