package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// disturbed calls before ahead of each read of records.
type disturbed struct {
	Source
	before func(api.BackupRead)
}

func (d disturbed) Read(ctx context.Context, dst []byte, q api.BackupRead) ([]byte, error) {
	if !q.State {
		d.before(q)
	}
	return d.Source.Read(ctx, dst, q)
}

func (s served) disturb(r *Repository, cuts *atomic.Int32, before func(api.BackupRead)) CreateOptions {
	r.OnNewCut = func(error) { cuts.Add(1) }
	return CreateOptions{Source: disturbed{s.options.Source, before}}
}

func (s served) set(t *testing.T, pairs ...string) {
	t.Helper()
	change := api.TopicChange{Config: map[string]*string{}}
	for pair := range slices.Chunk(pairs, 2) {
		change.Config[pair[0]] = &pair[1]
	}
	must(s.broker.AlterTopic(t.Context(), "t", change))(t)
}

// offload appends records and waits until only the tier store has them. It returns the new objects.
func (s served) offload(t *testing.T, store, letters string) []string {
	t.Helper()
	objects := func() []string { return must(filepath.Glob(store + "/*/[0-9]*/0/*"))(t) }
	before := objects()
	s.append(t, letters)
	s.set(t, "remote.storage.enable", "true", "local.retention.ms", "1")
	replicatest.Await(t, "only the store has the records", func() bool { return s.state(t).Tier.LocalStartOffset == s.state(t).HighWatermark })
	s.set(t, "local.retention.ms", "-2")
	return slices.DeleteFunc(objects(), func(name string) bool { return slices.Contains(before, name) })
}

func TestDeletedTopicStaysInTheCut(t *testing.T) {
	s, r := serve(t, t.TempDir()), repository(vfs.NewMem())
	s.set(t, "segment.bytes", "600000")
	s.append(t, "abcdefg")
	var cuts atomic.Int32
	recreate := sync.OnceFunc(func() {
		err := s.broker.DeleteTopic(t.Context(), "t")
		if err == nil {
			_, err = s.broker.CreateTopic(t.Context(), api.TopicSpec{Name: "t"})
		}
		if err != nil {
			t.Error(err)
		}
	})
	must(r.Create(t.Context(), s.disturb(r, &cuts, func(api.BackupRead) { recreate() })))(t)
	if got := restored(t, r); got != "abcdefg" || cuts.Load() > 0 {
		t.Errorf("restored %q after %d further cuts", got, cuts.Load())
	}
	open, _ := filepath.Glob("/proc/self/fd/*")
	for _, fd := range open {
		if name, _ := os.Readlink(fd); strings.HasSuffix(name, ".seg (deleted)") {
			t.Errorf("%s is still open", name)
		}
	}
}

func TestLostSessionContinuesFromANewCut(t *testing.T) {
	s, r := serve(t, t.TempDir()), repository(vfs.NewMem())
	letters := strings.Repeat("abcdefg", 4) // more than one chunk
	s.append(t, letters)
	var cuts atomic.Int32
	created := must(r.Create(t.Context(), s.disturb(r, &cuts, func(q api.BackupRead) {
		if q.From > 0 && cuts.Load() == 0 {
			_ = s.options.Source.End(t.Context(), q.Session) // as a restart of the broker does
		}
	})))(t)
	if got := restore(t, r, created.Manifest).allLetters(t); got != letters || cuts.Load() != 1 {
		t.Errorf("restored %q after %d further cuts", got, cuts.Load())
	}
	if created.ReadBytes > created.Bytes()+300<<10 {
		t.Errorf("%d bytes were read for a backup of %d", created.ReadBytes, created.Bytes())
	}

	s.append(t, "z")
	_, err := r.Create(t.Context(), s.disturb(r, &cuts, func(q api.BackupRead) { _ = s.options.Source.End(t.Context(), q.Session) }))
	if err == nil || verifyAll(t, r) != 1 {
		t.Errorf("no session lasts, and the error is %v", err)
	}
}

func TestDeletedTieredTopicIsNoLoss(t *testing.T) {
	store := t.TempDir()
	s, r := serve(t, t.TempDir(), tierIn(store)), repository(vfs.NewMem())
	objects := s.offload(t, store, "ab")
	var cuts atomic.Int32
	remove := sync.OnceFunc(func() {
		if err := errors.Join(s.broker.DeleteTopic(t.Context(), "t"), os.RemoveAll(filepath.Dir(objects[0]))); err != nil {
			t.Error(err)
		}
	})
	created := must(r.Create(t.Context(), s.disturb(r, &cuts, func(api.BackupRead) { remove() })))(t)
	if err := created.Incomplete(); err != nil || len(created.Partitions) > 0 {
		t.Errorf("the backup has %d partitions: %v", len(created.Partitions), err)
	}
}

func TestLostObjectCostsOnlyItsRecords(t *testing.T) {
	ctx, dir, store := t.Context(), t.TempDir(), t.TempDir()
	s, r := serve(t, dir, tierIn(store)), repository(vfs.NewMem())
	must(s.broker.CreateTopic(ctx, api.TopicSpec{Name: "other"}))(t)
	must(s.ProduceBatches(ctx, "other", 0, recordtest.Batch(t, "kept")))(t)
	s.offload(t, store, "abc")
	missing := s.offload(t, store, "XX")
	s.offload(t, store, "de")
	corrupt := s.offload(t, store, "YYY")
	s.append(t, "f")
	oldest := must(r.Create(ctx, s.options))(t)
	s.stop() // empties the cache
	for _, name := range missing {
		must(0, os.Remove(name))(t)
	}
	for _, name := range corrupt {
		must(0, os.WriteFile(name, make([]byte, must(os.Stat(name))(t).Size()), 0o600))(t)
	}
	s = serve(t, dir, tierIn(store))
	if err := must(r.Create(ctx, s.options))(t).Incomplete(); err != nil {
		t.Errorf("the location has the lost records, but: %v", err)
	}
	complete := must(r.Create(ctx, s.options))(t)

	s.options.Full = true
	m := must(r.Create(ctx, s.options))(t).Manifest
	if err := m.Incomplete(); !errors.Is(err, ErrIncomplete) ||
		!strings.Contains(err.Error(), "topic t lacks offsets 3 to 4 of partition 0, 7 to 9 of partition 0") {
		t.Fatalf("the backup reports: %v", err)
	}
	pruned := must(r.Prune(ctx, PruneOptions{Keep: 1}))(t)
	if !slices.Equal(pruned.Kept, []string{complete.ID, m.ID}) || pruned.Deleted[0] != oldest.ID || verifyAll(t, r) != 2 {
		t.Errorf("pruned %+v, want to keep %s", pruned, complete.ID)
	}
	for _, tiers := range []*objectstore.Store{nil, must(objectstore.Open(store, "", os.Getenv, time.Hour))(t)} {
		o := RestoreOptions{FS: vfs.OS(), DataDir: t.TempDir(), BrokerID: "1", TierStore: tiers}
		if _, err := r.Restore(ctx, m, o); !errors.Is(err, ErrIncomplete) || len(must(os.ReadDir(o.DataDir))(t)) > 0 {
			t.Errorf("restoring without consent: %v", err)
		}
		o.AllowIncomplete = true
		result := must(r.Restore(ctx, must(r.Find(ctx, ""))(t), o))(t)
		cluster := serve(t, o.DataDir, tierIn(store))
		if got := cluster.allLetters(t); got != "abcdef" || !slices.Equal(result.Incomplete, []string{"t"}) ||
			must(cluster.Topic(ctx, "other"))(t).Records != 1 {
			t.Errorf("restored %q as %+v", got, result)
		}
	}
	o := TopicOptions{Target: broker.NewBackups(s.broker), Topic: "t", As: "u"}
	if _, err := r.RestoreTopic(ctx, m, o); !errors.Is(err, ErrIncomplete) {
		t.Errorf("restoring the topic: %v", err)
	}
	o.AllowIncomplete = true
	if result := must(r.RestoreTopic(ctx, m, o))(t); len(result.Warnings) != 1 || len(s.records(t, "u", 0)) != 6 {
		t.Errorf("restored %+v", result)
	}

	s.stop()
	s = serve(t, dir, tierIn(t.TempDir())) // an empty mount point
	s.options.Full = true
	m = must(r.Create(ctx, s.options))(t).Manifest
	rest := RestoreOptions{FS: vfs.OS(), DataDir: t.TempDir(), BrokerID: "1", AllowIncomplete: true}
	must(r.Restore(ctx, m, rest))(t)
	if serve(t, rest.DataDir).allLetters(t) != "f" || m.Incomplete() == nil {
		t.Errorf("without its store, the topic is backed up as %+v", m.only("t").Partitions)
	}
}

func TestShortfall(t *testing.T) {
	backup := func(missing []Missing, chunks ...Chunk) *Manifest {
		return &Manifest{Partitions: []Partition{{Topic: "t", TopicID: 1, Chunks: chunks, Missing: missing}}}
	}
	s := shortfallOf([]*Manifest{backup([]Missing{{From: 0, To: 9}})})
	for n, older := range []struct {
		m      *Manifest
		needed bool
	}{
		{backup([]Missing{{From: 0, To: 9}}), false},
		{backup([]Missing{{From: 0, To: 3}, {From: 6, To: 9}}, Chunk{From: 3, To: 6}), true},
		{backup([]Missing{{From: 0, To: 3}}, Chunk{From: 3, To: 6}), false},
		{backup(nil), true},
		{backup(nil), false},
		{backup(nil, Chunk{From: 0, To: 1}), true},
	} {
		if got := len(s.reduce(older.m)) > 0; got != older.needed {
			t.Errorf("backup %d: needed is %v", n, got)
		}
	}
}
