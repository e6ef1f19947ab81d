package partition

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// bucket is a directory store in memory.
type bucket struct {
	t      *testing.T
	mem    *vfs.Mem
	faulty *vfs.Faulty
	marks  map[string]uint64 // the metadata of the clusters that use it
}

func newBucket(t *testing.T, mem *vfs.Mem) *bucket {
	return &bucket{t, mem, vfs.NewFaulty(mem, nil), map[string]uint64{}}
}

// replaced returns another store for the same clusters.
func (b *bucket) replaced(mem *vfs.Mem) *bucket {
	return &bucket{b.t, mem, vfs.NewFaulty(mem, nil), b.marks}
}

func (b *bucket) on(fsys vfs.FS) *objectstore.Store {
	return &objectstore.Store{Backend: objectstore.Directory{FS: fsys, Root: "/tier"}, Location: "/tier", Timeout: time.Hour}
}

// remote returns the store of a broker that has just started.
func (b *bucket) remote() *tier.Remote {
	s := tier.NewStore(b.t.Context(), tier.Options{Objects: b.on(b.faulty), CacheBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler)})
	b.t.Cleanup(s.Wait)
	return s.Partition(1, 0)
}

func (b *bucket) fail(kinds ...vfs.OpKind) {
	b.faulty.SetHook(func(op vfs.Op) error {
		if slices.Contains(kinds, op.Kind) {
			return syscall.EIO
		}
		return nil
	})
}

// names lists the partition's objects of a cluster, by offset.
func (b *bucket) names(cluster string) (names []string) {
	objects, err := b.on(b.mem).List(b.t.Context(), cluster+"/1/0", 0)
	succeeds(b.t, err)
	for _, o := range objects {
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names
}

func (b *bucket) get(name string) []byte {
	data, err := b.on(b.mem).Get(b.t.Context(), nil, name, math.MaxInt32)
	succeeds(b.t, err)
	return data
}

// tiered is a partition with its task.
type tiered struct {
	*Partition
	t       *testing.T
	task    *tier.Task
	cluster tier.Cluster
}

func tierAll(c *Config) { c.SegmentBytes, c.Tiering = 64<<10, Tiering{Uploads: true, LocalBytes: 1} }

func (b *bucket) withTask(p *Partition) *tiered {
	with := &tiered{p, b.t, tier.NewTask(p.archive.remote, Archive{p}), tier.Cluster{Name: "c"}}
	with.cluster.Refresh = func(context.Context) error { return nil }
	with.cluster.Mark = func(_ context.Context, proposed uint64) (uint64, error) {
		b.marks[with.cluster.Name] = cmp.Or(b.marks[with.cluster.Name], proposed)
		return b.marks[with.cluster.Name], nil
	}
	return with
}

func openTiered(t *testing.T, r *rig, b *bucket) *tiered {
	t.Helper()
	r.remote = b.remote()
	return b.withTask(r.open())
}

func (p *tiered) round() error {
	succeeds(p.t, p.Maintain(time.Now()), p.Erase())
	_, err := p.task.Round(p.t.Context(), p.cluster)
	return err
}

// settle runs enough rounds to upload, drop and collect all that is due. It returns the error of the last.
func (p *tiered) settle() (err error) {
	for range 2 * purgedRounds {
		err = p.round()
	}
	return err
}

// fill writes n records of 20 KiB, which begin with their offsets. The timestamps rise with the offsets.
func (p *tiered) fill(n int) {
	for range n {
		at := p.highWatermark.Load()
		records := recordtest.At(1000+at, recordtest.Values(fmt.Sprint(at, strings.Repeat(" ", 20<<10))))
		_, err := p.Append(p.t.Context(), Append{Data: recordtest.Build(p.t, record.BuilderOptions{}, records...)})
		succeeds(p.t, err)
	}
}

// history reads from an offset to the end, and returns the values without their padding.
func history(t *testing.T, r Reader, at int64, maxBytes int) (values []string, _ error) {
	for at < r.End() {
		f, err := r.Fetch(nil, at, maxBytes)
		if err != nil {
			return values, err
		}
		if f.Next <= at && !f.Pending {
			return values, fmt.Errorf("the fetch at %d ends at %d", at, f.Next)
		}
		for b := range record.All(f.Batches) {
			if !b.IsControl() {
				for _, v := range recordtest.ValuesFrom(t, b, at) {
					values = append(values, strings.TrimSpace(v))
				}
			}
		}
		if at = f.Next; f.Pending {
			<-r.Advanced(at)
		}
	}
	return values, nil
}

// expectFilled requires the records of fill from an offset on.
func expectFilled(t *testing.T, p *Partition, start int64) {
	t.Helper()
	got, err := history(t, Reader{Partition: p}, start, 100<<10)
	b := p.Bounds()
	if err != nil || b.LogStart != start || int64(len(got)) != b.HighWatermark-start {
		t.Fatalf("%d records within %+v, %v; want all from %d", len(got), b, err, start)
	}
	for i, v := range got {
		if v != fmt.Sprint(start+int64(i)) {
			t.Fatalf("offset %d has the value %q", start+int64(i), v)
		}
	}
}

// filledTier returns a partition with several objects, of which it has no local copy.
func filledTier(t *testing.T) (*rig, *bucket, *tiered) {
	r, b := newRig(t, vfs.NewMem()), newBucket(t, vfs.NewMem())
	tierAll(&r.config)
	p := openTiered(t, r, b)
	for range 4 {
		p.fill(7)
		succeeds(t, p.settle())
	}
	if p.log.StartOffset() < 21 || len(b.names("c")) != 4 {
		t.Fatalf("the local log begins at %d, and the store has %q", p.log.StartOffset(), b.names("c"))
	}
	return r, b, p
}

func TestLostObjectIsAnErrorThatNamesIt(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"is missing":         nil,
		"is truncated":       func(b []byte) []byte { return b[:len(b)-1] },
		"fails its checksum": func(b []byte) []byte { b[1000]++; return b },
	} {
		t.Run(name, func(t *testing.T) {
			r, b, p := filledTier(t)
			defer r.close(p.Partition)
			second, object := p.machine.manifest().Extents[1], b.names("c")[1]
			if damage == nil {
				succeeds(t, b.on(b.mem).Delete(t.Context(), object))
			} else {
				succeeds(t, b.on(b.mem).Put(t.Context(), object, damage(b.get(object))))
			}
			got, err := history(t, Reader{Partition: p.Partition}, 0, 1<<20)
			e := wantCode(t, err, errcode.CorruptMessage)
			if int64(len(got)) != second.From || !strings.Contains(e.Detail, object+" in the tier store /tier "+name) || !e.Retriable() {
				t.Errorf("%d records, then %v", len(got), err)
			}
			if problem := p.archive.remote.Problem(); problem == nil || p.Damage() != nil {
				t.Errorf("the store's problem is %v, and the replica's damage %v", problem, p.Damage())
			}
			if _, err := history(t, Reader{Partition: p.Partition}, second.To, 1<<20); err != nil {
				t.Errorf("later objects: %v", err)
			}
		})
	}
}

func TestFailingStoreCausesNoDeletion(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpCreate, vfs.OpWrite, vfs.OpSyncData, vfs.OpRename, vfs.OpSyncDir, vfs.OpRead} {
		t.Run(string(kind), func(t *testing.T) {
			r, b, p := filledTier(t)
			defer r.close(p.Partition)
			uploaded := p.machine.manifest().End()
			b.fail(kind)
			p.fill(10)
			wantCode(t, p.settle(), errcode.TierUnavailable)
			if p.log.StartOffset() > uploaded || p.archive.remote.Problem() == nil {
				t.Errorf("the local log begins at %d, after %d; problem %v", p.log.StartOffset(), uploaded, p.archive.remote.Problem())
			}
			b.fail()
			succeeds(t, p.settle(), p.archive.remote.Problem())
			expectFilled(t, p.Partition, 0)
			if s := (Archive{p.Partition}).State(); s.LocalStart <= uploaded || s.LagBytes != 0 || len(b.names("c")) != len(s.Extents) {
				t.Errorf("after the outage: %+v, objects %q", s, b.names("c"))
			}
		})
	}
}

func TestOtherStoreGetsNoUploads(t *testing.T) {
	old, b, p := filledTier(t)
	old.close(p.Partition)
	fresh := newRig(t, vfs.NewMem()) // has no objects yet
	tierAll(&fresh.config)
	for _, r := range []*rig{old, fresh} {
		other := b.replaced(vfs.NewMem())
		p := openTiered(t, r, other)
		local := p.log.StartOffset()
		p.fill(10)
		if e := wantCode(t, p.settle(), errcode.TierUnavailable); !strings.Contains(e.Detail, "is not this cluster's tier store") {
			t.Error(e)
		}
		if len(other.names("c")) > 0 || p.log.StartOffset() != local {
			t.Errorf("the store has %q, and the local log begins at %d instead of %d", other.names("c"), p.log.StartOffset(), local)
		}
		r.close(p.Partition)
	}
}

func TestRetentionOfTieredRecords(t *testing.T) {
	r, b, p := filledTier(t)
	defer r.close(p.Partition)
	third := p.machine.manifest().Extents[2].From
	r.config.RetentionBytes = (p.highWatermark.Load()-third)*20<<10 - 10<<10
	succeeds(t, p.Reconfigure(r.config), p.settle())
	expectFilled(t, p.Partition, third)
	if len(b.names("c")) != 2 {
		t.Errorf("the store has %q", b.names("c"))
	}
	r.config.RetentionAge = time.Nanosecond
	succeeds(t, p.Reconfigure(r.config))
	replicatest.Await(t, "everything has expired", func() bool {
		succeeds(t, p.round())
		return p.Bounds().LogStart == p.Bounds().HighWatermark && len(b.names("c")) == 0
	})
}

func TestDisablingKeepsTheLocalRecords(t *testing.T) {
	r, b, p := filledTier(t)
	defer func() { r.close(p.Partition) }()
	local := p.log.StartOffset()
	r.config.Tiering = Tiering{}
	p.fill(7)
	succeeds(t, p.Reconfigure(r.config), p.settle())
	expectFilled(t, p.Partition, 0)

	// The settings were outdated.
	p.cluster.Refresh = func(context.Context) error { return p.Reconfigure(r.config) }
	discarding := r.config
	discarding.Tiering.Discards = true
	succeeds(t, p.Reconfigure(discarding), p.settle())
	expectFilled(t, p.Partition, 0)

	r.config = discarding
	succeeds(t, p.Reconfigure(r.config), p.settle())
	r.close(p.Partition)
	p = openTiered(t, r, b)
	expectFilled(t, p.Partition, local)
	if names := b.names("c"); len(names) > 0 {
		t.Errorf("the store has %q", names)
	}
	tierAll(&r.config)
	succeeds(t, p.Reconfigure(r.config), p.settle())
	if expectFilled(t, p.Partition, local); p.log.StartOffset() == local {
		t.Error("nothing was tiered again")
	}
}

func TestCopyDeletesNothingOfItsOriginal(t *testing.T) {
	r, b, original := filledTier(t)
	r.close(original.Partition)
	copied := *r
	copied.fs = r.fs.(*vfs.Mem).CrashClone(nil)
	original = openTiered(t, r, b)
	defer r.close(original.Partition)
	for range 2 {
		original.fill(7)
		succeeds(t, original.settle())
	}
	names := b.names("c")

	p := openTiered(t, &copied, b)
	defer copied.close(p.Partition)
	p.fill(7)
	if e := wantCode(t, p.settle(), errcode.DirectoryCopied); !strings.Contains(e.Detail, "take-over") {
		t.Error(e)
	}
	p.cluster.Name = "recovered"
	succeeds(t, p.settle())
	expectFilled(t, p.Partition, 0)
	_, err := p.DeleteRecords(t.Context(), p.machine.manifest().Extents[2].From+1)
	succeeds(t, err, p.settle())
	expectFilled(t, p.Partition, p.Bounds().LogStart)
	if got := b.names("c"); !slices.Equal(got, names) || len(b.names("recovered")) != 2 {
		t.Errorf("the original has %q instead of %q, and the copy %q", got, names, b.names("recovered"))
	}
	expectFilled(t, original.Partition, 0)
}

func TestCaptureKeepsItsObjects(t *testing.T) {
	r, b, p := filledTier(t)
	defer r.close(p.Partition)
	hold, err := HoldProposals(p.Partition)
	succeeds(t, err)
	c, err := hold.Capture(t.Context())
	hold.Release()
	succeeds(t, err)
	_, err = p.DeleteRecords(t.Context(), c.EndOffset)
	succeeds(t, err, p.settle())
	data, err := c.Export(nil, log.ExportRange{To: c.EndOffset, Full: func(int64, int, int) bool { return false }})
	succeeds(t, err)
	next := int64(0)
	for e, err := range log.ExportedEntries(data) {
		if err != nil || e.BaseOffset != next {
			t.Fatalf("offset %d follows %d, %v", e.BaseOffset, next, err)
		}
		next = e.NextOffset
	}
	if s, err := decodeState(c.State); err != nil || s.tier.Sequence != 0 || next == 0 || next != c.TieredEnd {
		t.Errorf("exported up to %d of %+v, %v", next, c.TieredEnd, err)
	}
	c.Release()
	if succeeds(t, p.settle()); len(b.names("c")) > 0 {
		t.Errorf("the store has %q", b.names("c"))
	}
}

func TestTieringForgetsAbortedTransactions(t *testing.T) {
	r, _, p := filledTier(t)
	defer r.close(p.Partition)
	in := record.Transaction{ProducerID: 1}
	succeeds(t, appendIn(t, p.Partition, in, "k=aborted"))
	open := p.Bounds().HighWatermark
	p.fill(10)
	if succeeds(t, p.settle()); p.machine.manifest().End() > open {
		t.Errorf("an open transaction at %d was uploaded", open)
	}
	succeeds(t, mark(t, p.Partition, in, false))
	p.fill(10)
	succeeds(t, p.settle())
	got, err := history(t, Reader{Partition: p.Partition, Uncommitted: true}, 0, 1<<20)
	if err != nil || len(got) != 48 || p.machine.abortedCount() != 0 {
		t.Errorf("read %q, %v; %d aborted transactions are remembered", got, err, p.machine.abortedCount())
	}
}

func (rs *replicas) startTiered(id raft.ServerID, b *bucket, join bool) *tiered {
	r := rs.prepare(id)
	if r.remote, r.join = b.remote(), join; !join {
		r.founders = rs.network.Founders(id)
	}
	return b.withTask(rs.start(r))
}

func (rs *replicas) sameManifest(p, leader *tiered) {
	rs.caughtUp(p.Partition, leader.Partition)
	replicatest.Await(rs.t, "the follower has the manifest", func() bool {
		return p.machine.manifest().Sequence == leader.machine.manifest().Sequence
	})
}

func TestTieredReplicas(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs, store := newReplicas(t, tierAll), newBucket(t, vfs.NewMem())
		a, b := rs.startTiered("a", store, false), rs.startTiered("b", newBucket(t, vfs.NewMem()), false)
		rs.lead("a")
		for range 4 {
			a.fill(7)
			succeeds(t, a.settle())
		}
		rs.sameManifest(b, a)
		wantCode(t, b.settle(), errcode.CorruptMessage)
		if b.log.StartOffset() != 0 {
			t.Errorf("a replica with another store has dropped the offsets before %d", b.log.StartOffset())
		}

		c := rs.startTiered("c", store, true)
		rs.sameManifest(c, a)
		if c.log.StartOffset() < 21 {
			t.Errorf("a new replica has copied the records from %d on", c.log.StartOffset())
		}
		expectFilled(t, c.Partition, 0)

		// a is cut off during an upload, and still believes that it leads.
		a.fill(7)
		rs.sameManifest(c, a)
		store.faulty.SetHook(func(op vfs.Op) error {
			if op.Kind == vfs.OpRename {
				rs.network.Cut("a")
			}
			return nil
		})
		_, _ = a.task.Round(t.Context(), a.cluster) // the commit fails
		store.fail()
		rs.lead("c")
		if got := len(store.names("c")); got != 5 || len(c.machine.manifest().Extents) != 4 {
			t.Fatalf("%d objects for %+v", got, c.machine.manifest())
		}
		c.fill(7)
		succeeds(t, c.settle(), a.settle())
		expectFilled(t, c.Partition, 0)
		if got := store.names("c"); len(got) != len(c.machine.manifest().Extents) {
			t.Errorf("the store has %q for %+v", got, c.machine.manifest())
		}
	})
}

// A new replica begins with the leader's oldest snapshot, which must explain where the leader's log begins.
func TestTieredReplicasJoinRightAfterADrop(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs, store := newReplicas(t, tierAll), newBucket(t, vfs.NewMem())
		a := rs.startTiered("a", store, false)
		rs.startTiered("b", store, false)
		rs.lead("a")
		for range 2 { // both snapshots follow the first segment, and precede its upload
			a.fill(7)
			succeeds(t, a.Maintain(time.Now()))
		}
		for a.log.StartOffset() == 0 {
			succeeds(t, a.round())
		}
		c := rs.startTiered("c", store, true)
		rs.sameManifest(c, a)
		expectFilled(t, c.Partition, 0)
	})
}
