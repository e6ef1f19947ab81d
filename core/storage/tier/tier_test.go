package tier

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// history writes objects whose records have their offset as value and as timestamp.
type history struct {
	Writer
	t       *testing.T
	backend *slowBackend
	padding int
}

// slowBackend calls delay before each read.
type slowBackend struct {
	objectstore.Backend
	delay func()
}

func (b *slowBackend) Get(ctx context.Context, dst []byte, name string, r objectstore.Range) ([]byte, error) {
	b.delay()
	return b.Backend.Get(ctx, dst, name, r)
}

func newHistory(t *testing.T, cacheBytes int64) *history {
	backend := &slowBackend{objectstore.Directory{FS: vfs.NewMem(), Root: "/t"}, func() {}}
	objects := &objectstore.Store{Backend: backend, Location: "/t", Timeout: time.Minute}
	s := NewStore(t.Context(), Options{Objects: objects, CacheBytes: cacheBytes, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(s.Wait)
	var nonce uint64
	return &history{t: t, backend: backend, Writer: Writer{Remote: s.Partition(1, 0), Cluster: "c", Nonce: func() uint64 { nonce++; return nonce }}}
}

func (h *history) entry(offset int64) log.Exported {
	value := fmt.Sprint(offset, strings.Repeat(" ", h.padding))
	b := recordtest.Build(h.t, record.BuilderOptions{}, recordtest.At(offset, recordtest.Values(value))...)
	b.SetBaseOffset(offset)
	return log.Exported{BaseOffset: offset, NextOffset: offset + 1, Term: 1, AppendedAt: offset * 1e6, Data: b}
}

// add appends an object of n blocks with one record each.
func (h *history) add(n int64) {
	c, err := h.Append(h.t.Context(), func(_ context.Context, offset int64) (Entries, error) {
		return Entries{Data: log.AppendExported(nil, h.entry(offset))}, nil
	}, h.Manifest.End(), h.Manifest.End()+n)
	for more := true; more && err == nil; c, more, err = h.Fold(h.t.Context(), 0) {
		h.Manifest = h.Manifest.Apply(c, 0, 1)
	}
	check(h.t, err)
}

// read returns the batches at an offset once they are loaded.
func (h *history) read(offset int64, maxBytes int) ([]byte, error) {
	for {
		data, err := h.Remote.Read(nil, h.Manifest, offset, h.Manifest.End(), maxBytes)
		if err != nil || len(data) > 0 {
			return data, err
		}
		if again := h.Remote.Loading(h.Manifest, offset); again != nil {
			<-again
		}
	}
}

func (h *history) expectFrom(offset int64) {
	for offset < h.Manifest.End() {
		data, err := h.read(offset, 1<<20)
		check(h.t, err)
		for _, r := range recordtest.Read(h.t, data) {
			if r.Offset != offset || strings.TrimSpace(string(r.Value)) != fmt.Sprint(offset) {
				h.t.Fatalf("offset %d has %d: %.20q", offset, r.Offset, r.Value)
			}
			offset++
		}
	}
}

// garblingBackend changes the first byte of as many responses as faults says.
type garblingBackend struct {
	objectstore.Backend
	faults int
}

func (b *garblingBackend) Get(ctx context.Context, dst []byte, name string, r objectstore.Range) ([]byte, error) {
	data, err := b.Backend.Get(ctx, dst, name, r)
	if b.faults--; err == nil && b.faults >= 0 {
		data[len(dst)] ^= 1
	}
	return data, err
}

func TestOnlyRepeatedDamageIsReported(t *testing.T) {
	h, ctx := newHistory(t, 1<<20), t.Context()
	h.add(2)
	check(t, h.Remote.store.putJSON(ctx, "claim", map[string]int{"n": 1}))
	backend := &garblingBackend{Backend: h.backend.Backend}
	h.backend.Backend = backend
	for faults, damaged := range []bool{false, false, true} {
		backend.faults = faults
		if _, err := h.Remote.download(ctx, h.Manifest, h.Manifest.Extents[0]); (err != nil) != damaged {
			t.Errorf("after %d damaged responses, an extent gives %v", faults, err)
		}
		backend.faults = faults
		if _, err := h.Remote.store.getJSON(ctx, "claim", new(any)); (err != nil) != damaged {
			t.Errorf("after %d damaged responses, a claim gives %v", faults, err)
		}
	}
}

func TestLongHistoryHasASmallManifest(t *testing.T) {
	h, ctx := newHistory(t, 1<<20), t.Context()
	const objects = 5*fanout + 7
	for range objects {
		h.add(2)
		if len(h.Manifest.Extents) >= 2*fanout+5 {
			t.Fatalf("the manifest has %d extents", len(h.Manifest.Extents))
		}
	}
	// An index of indexes, as a history of 8,192 objects has it.
	top, err := h.putIndex(ctx, h.Manifest.Extents[:3])
	check(t, err)
	h.Manifest = h.Manifest.Apply(h.change(Replace, top), 0, 1)
	if h.Manifest.Extents[0].Level != 3 {
		t.Fatalf("the first extent is %+v", h.Manifest.Extents[0])
	}
	h.expectFrom(0)
	for _, ms := range []int64{0, 131, 2*objects - 1, 2 * objects} {
		if at, found, err := h.Remote.OffsetForTime(ctx, h.Manifest, 0, 2*objects, ms); err != nil || found != (ms < 2*objects) || found && at != ms {
			t.Errorf("time %d is at %d, %v, %v", ms, at, found, err)
		}
	}
	byAge := Retention{Retention: log.Retention{MaxAge: time.Second, Now: time.UnixMilli(1141)}}
	if at, err := h.Remote.expiredBefore(ctx, h.Manifest, byAge); err != nil || at != 140 {
		t.Errorf("the records before 141 ms end at %d, %v", at, err)
	}
	last := h.Manifest.Extents[len(h.Manifest.Extents)-1]
	bySize := Retention{Retention: log.Retention{MaxBytes: (objects - 70) * last.Bytes}, Bytes: h.Manifest.Bytes()}
	if at, err := h.Remote.expiredBefore(ctx, h.Manifest, bySize); err != nil || at != 140 {
		t.Errorf("the size limit cuts at %d, %v", at, err)
	}

	const start = 141
	c, err := h.Prune(ctx, start)
	check(t, err)
	h.Manifest = h.Manifest.Apply(c, start, 2)
	collector := collector{remote: h.Remote}
	listed, err := h.Remote.store.list(ctx, "c/1/0", 0)
	check(t, err)
	check(t, collector.sort(ctx, Cluster{}, listed, State{Manifest: h.Manifest, LogStart: start}))
	if want := 71 + 2 + 1; len(collector.garbage) != want { // objects, indexes, and the index of indexes
		t.Errorf("%d objects are garbage; want %d", len(collector.garbage), want)
	}
	for _, name := range collector.garbage {
		check(t, h.Remote.store.delete(ctx, Cluster{}, name))
	}
	check(t, h.Remote.verify(ctx, h.Manifest, h.Manifest.Extents, start, h.Manifest.End()))
	h.expectFrom(start)
}

func TestOvertakenChangesAreIgnored(t *testing.T) {
	extent := func(from, to int64) Extent { return Extent{From: from, To: to, Length: 1} }
	m := Manifest{Sequence: 3, Extents: []Extent{extent(0, 10), extent(10, 20), extent(20, 30)}}
	for name, tt := range map[string]struct {
		change   Change
		logStart int64
		applies  bool
	}{
		"next object":             {Change{Kind: Append, Sequence: 3, Extent: extent(30, 40)}, 0, true},
		"earlier sequence":        {Change{Kind: Append, Sequence: 2, Extent: extent(30, 40)}, 0, false},
		"gap":                     {Change{Kind: Append, Sequence: 3, Extent: extent(31, 40)}, 0, false},
		"purged during upload":    {Change{Kind: Append, Sequence: 3, Extent: extent(30, 40)}, 35, false},
		"index":                   {Change{Kind: Replace, Sequence: 3, Extent: extent(10, 30)}, 0, true},
		"index of a part":         {Change{Kind: Replace, Sequence: 3, Extent: extent(10, 25)}, 0, false},
		"pruned":                  {Change{Kind: Replace, Sequence: 3, Extent: extent(5, 10)}, 5, true},
		"pruned too much":         {Change{Kind: Replace, Sequence: 3, Extent: extent(6, 10)}, 5, false},
		"purged during the prune": {Change{Kind: Replace, Sequence: 3, Extent: extent(5, 10)}, 15, false},
	} {
		got := m.Trim(tt.logStart).Apply(tt.change, tt.logStart, 9)
		if applied := got.Sequence == 4; applied != tt.applies || !consecutive(got.Extents) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestBlocksHaveABatchForEveryOffset(t *testing.T) {
	h := newHistory(t, 1<<20)
	sparse := h.entry(5)
	sparse.BaseOffset, sparse.NextOffset = 4, 7
	in := Entries{Data: log.AppendExported(log.AppendExported(nil, h.entry(2)), sparse), CompactedEnd: 9}
	c := cleaner{term: 1}
	var block []byte
	for _, in := range []Entries{in, {CompactedEnd: 9}} {
		entries, err := c.block(in, 9)
		check(t, err)
		block = append(block, entries...)
	}
	var spans []string
	check(t, eachBatch(block, 0, func(b record.Batch) bool {
		spans = append(spans, fmt.Sprint(b.BaseOffset(), b.NextOffset(), b.IsGap()))
		return true
	}))
	if want := []string{"0 2 true", "2 3 false", "3 5 true", "5 6 false", "6 7 true", "7 9 true"}; !slices.Equal(spans, want) {
		t.Errorf("batches %q; want %q", spans, want)
	}
	for _, in := range []Entries{{Data: in.Data}, {}} {
		if _, err := new(cleaner).block(in, 9); err == nil {
			t.Error("a hole in a log that is not compacted became a gap")
		}
	}
}

func TestCacheKeepsItsBudgetAndPrefetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 256 << 10
		h := newHistory(t, limit)
		h.padding = 8 << 10
		h.add(100)
		h.add(100)
		h.backend.delay = func() {
			<-time.After(time.Second)
			if size := h.Remote.store.Figures().CacheBytes; size > limit {
				t.Errorf("the cache has %d bytes", size)
			}
		}
		began := time.Now()
		h.expectFrom(0)
		f := h.Remote.store.Figures()
		if took := time.Since(began); took > 50*time.Second || f.DownloadedBytes > f.UploadedBytes*11/10 {
			t.Errorf("200 blocks took %v at one second each; figures %+v", took, f)
		}
	})
}

func TestBlockAboveTheBudgetIsRead(t *testing.T) {
	h := newHistory(t, 1)
	h.add(3)
	h.expectFrom(0)
}

func TestHungStoreFailsReadsQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, 1<<20)
		for range 2 * maxLoads {
			h.add(1)
		}
		var requests atomic.Int32
		answer := make(chan struct{})
		h.backend.delay = func() {
			requests.Add(1)
			<-answer
		}
		began := time.Now()
		for offset := range h.Manifest.End() {
			h.Remote.Loading(h.Manifest, offset)
		}
		for _, offset := range []int64{0, h.Manifest.End() - 1} { // one is loading, and one waits for capacity
			if _, err := h.read(offset, 1); !errcode.Is(err, errcode.TierUnavailable) || time.Since(began) != overdueAfter {
				t.Errorf("offset %d after %v: %v", offset, time.Since(began), err)
			}
		}
		if requests.Load() != maxLoads {
			t.Errorf("%d requests", requests.Load())
		}
		close(answer)
		synctest.Wait()
		h.expectFrom(0)
	})
}

func TestDeletedTopicsAreCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, ctx, cluster := newHistory(t, 1<<20), t.Context(), Cluster{Name: "c", Delay: time.Minute}
		s := h.Remote.store
		const interrupted = "c/topics/1.X" + objectstore.TempSuffix
		for _, name := range []string{"c/1/0/a", "c/10/0/a", "other/1/0/a", interrupted} {
			check(t, s.Objects.Put(ctx, name, nil))
		}
		check(t, s.Register(ctx, "c", 1))
		check(t, s.Register(ctx, "c", 10))
		c := TopicCollector{Store: s}
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			<-time.After(after)
			check(t, c.Run(ctx, cluster, func(_ string, id uint64) bool { return id == 1 }))
			objects, err := s.list(ctx, "", 0)
			check(t, err)
			var got []string
			for _, o := range objects {
				got = append(got, o.Name)
			}
			want = append(want, "c/10/0/a", "c/topics/10", "other/1/0/a")
			if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Errorf("the store has %q; want %q", got, want)
			}
		}
		expect(0, "c/1/0/a", "c/topics/1", interrupted)
		expect(time.Minute, "c/topics/1")
		check(t, s.Objects.Put(ctx, "c/1/0/late", nil))
		expect(time.Minute, "c/topics/1")
		if expect(time.Minute); c.Pending() {
			t.Error("a topic is pending")
		}
	})
}

var exampleExtent = Extent{
	From: 1, To: 2, Bytes: 3, MaxTimestamp: 4, AppendedAt: 5, Level: 1,
	Object: ObjectID{6, 7, 8, 9}, Position: 10, Length: 11, Checksum: 12, Committed: 13,
}

const exampleExtentHex = "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000" + "0500000000000000" + "01" +
	"0600000000000000" + "0700000000000000" + "0800000000000000" + "0900000000000000" +
	"0a00000000000000" + "0b000000" + "0c000000"

func TestFormatsGolden(t *testing.T) {
	const extent, epochs = exampleExtentHex + "0d00000000000000", "01000000" + "02000000" + "0100000000000000"
	m := Manifest{Sequence: 8, Extents: []Extent{exampleExtent}, Epochs: []Epoch{{2, 1}}, Owners: []Owner{{7, "AB"}}}
	c := Change{Kind: Append, Sequence: 7, Cluster: "AB", Extent: exampleExtent, Epochs: m.Epochs}
	for _, tt := range []struct {
		got  []byte
		want string
	}{
		{m.Encode(nil), "0800000000000000" + "01000000" + extent + epochs + "01000000" + "0700000000000000" + "020000004142"},
		{c.Encode(), "01" + "0700000000000000" + "020000004142" + extent + epochs},
		{encodeIndex(m.Extents), "01" + exampleExtentHex + "0000000000000000"},
	} {
		if got := hex.EncodeToString(tt.got); got != tt.want {
			t.Errorf("bytes changed:\n got %s\nwant %s", got, tt.want)
		}
	}
	if got, err := DecodeManifest(m.Encode(nil)); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("manifest %+v, %v", got, err)
	}
	if got, err := DecodeChange(c.Encode()); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("change %+v, %v", got, err)
	}
	name := exampleExtent.Object.name()
	if id, ok := parseName(name + ".X.tmp"); name != "00000000000000000006-7-8-0000000000000009" || !ok || id != exampleExtent.Object {
		t.Errorf("the name %s is %+v, %v", name, id, ok)
	}
}

// FuzzFormats requires that whatever is accepted encodes to the same bytes, and can be applied.
func FuzzFormats(f *testing.F) {
	m := Manifest{Extents: []Extent{exampleExtent}, Epochs: []Epoch{{2, 1}}, Owners: []Owner{{0, "AB"}}}
	f.Add(m.Encode(nil))
	f.Add(Change{Kind: Replace, Extent: exampleExtent}.Encode())
	f.Add(encodeIndex(m.Extents))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := DecodeManifest(b); err == nil && !slices.Equal(got.Encode(nil), b) {
			t.Errorf("manifest %+v", got)
		}
		if c, err := DecodeChange(b); err == nil && (!slices.Equal(c.Encode(), b) || !consecutive(m.Apply(c, 1, 1).Extents)) {
			t.Errorf("change %+v", c)
		}
		if children, err := decodeIndex(Extent{From: 1, To: 2, Level: 2}, b); err == nil && len(children) != 1 {
			t.Errorf("index %+v", children)
		}
	})
}
