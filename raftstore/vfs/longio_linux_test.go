package vfs

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wasmill/wasmill/raftstore/internal/wakeups"
)

func randomFile(t *testing.T, size int) (*osFile, []byte) {
	t.Helper()
	data, name := make([]byte, size), filepath.Join(t.TempDir(), "file")
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := OS().Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	if err := f.Sync(); err != nil { // dirty pages cannot be evicted
		t.Fatal(err)
	}
	return f.(*osFile), data
}

func TestSyncsWakeThePoller(t *testing.T) {
	f, _ := randomFile(t, 1)
	for name, sync := range map[string]func() error{
		"Sync": f.Sync, "SyncData": f.SyncData,
		"SyncDir":      func() error { return OS().SyncDir(filepath.Dir(f.Name())) },
		"CommitMapped": func() error { return OS().CommitMapped(f.Name(), f.File.Sync) },
	} {
		var err error
		if n := wakeups.During(func() { err = sync() }); n == 0 || err != nil {
			t.Errorf("%s started %d goroutines: %v", name, n, err)
		}
	}
}

func TestOnlyColdReadsWakeThePoller(t *testing.T) {
	const size, reads = 1 << 20, 100
	f, data := randomFile(t, size)
	got := make([]byte, size)
	if _, err := unix.Preadv2(f.fd, [][]byte{got}, 0, unix.RWF_NOWAIT); err != nil {
		t.Skip("the file system has no reads without waiting:", err)
	}
	read := func() {
		for range reads {
			if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, data) {
				t.Fatal("the read returned other bytes:", err)
			}
		}
	}
	if n := wakeups.During(read); n > reads/2 {
		t.Errorf("%d cached reads started %d goroutines", reads, n)
	}
	// The refused read starts the readahead, which a fast disk can finish within the call. So one of several must wait.
	var cold uint64
	for range reads {
		if !Evict(OS(), f.Name()) {
			t.Skip("the file system keeps its pages")
		}
		cold += wakeups.During(func() { _, _ = f.ReadAt(got, 0) })
	}
	if cold == 0 {
		t.Errorf("%d reads from the disk started no goroutine", reads)
	}
}

func TestReadOfAPartlyCachedFile(t *testing.T) {
	const size = 8 << 20
	f, data := randomFile(t, size)
	r := rand.New(rand.NewPCG(1, 1))
	for range 30 {
		from := r.IntN(size)
		if err := unix.Fadvise(f.fd, int64(r.IntN(size)), int64(r.IntN(size)), unix.FADV_DONTNEED); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, r.IntN(size))
		want := data[from:min(size, from+len(got))]
		n, err := f.ReadAt(got, int64(from))
		if !bytes.Equal(got[:n], want) || errors.Is(err, io.EOF) != (n < len(got)) {
			t.Fatalf("a read of %d bytes at %d returned %d: %v", len(got), from, n, err)
		}
	}
	if _, err := f.ReadAt(make([]byte, 1), -1); err == nil {
		t.Error("a read at a negative offset succeeded")
	}
}
