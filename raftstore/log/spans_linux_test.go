package log

import (
	"bytes"
	"errors"
	"io"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/internal/wakeups"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func diskLog(t *testing.T, dir string, o Options) *Log {
	t.Helper()
	o.Flush, o.inline = FlushRelaxed, true
	l, err := Open(vfs.OS(), dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func spanBytes(t *testing.T, s *Spans) []byte {
	t.Helper()
	defer s.Close()
	var b bytes.Buffer
	if n, err := s.WriteTo(&b); err != nil || n != s.Bytes {
		t.Fatalf("%d of %d bytes: %v", n, s.Bytes, err)
	}
	return b.Bytes()
}

func TestSpansMatchRead(t *testing.T) {
	rng := rand.New(rand.NewSource(1))
	l := diskLog(t, t.TempDir(), Options{SegmentBytes: 1 << 20})
	for index := uint64(1); index <= 100; index++ {
		e := noop(index, 1+index/30)
		if rng.Intn(10) > 0 {
			var batches []byte
			for range 1 + rng.Intn(3) {
				batches = append(batches, recordtest.Opaque(int32(1+rng.Intn(5)), 1, rng.Intn(60<<10), byte(index))...)
			}
			e = command(index, e.Term, batches)
		}
		e.Extensions = make([]byte, rng.Intn(2)*rng.Intn(300))
		store(t, l, e)
	}
	found := 0
	for range 500 {
		offset, maxBytes := rng.Int63n(l.EndOffset()), rng.Intn(600<<10)
		limit := offset + rng.Int63n(100)
		s := FindSpans(l, offset, limit, maxBytes)
		if s == nil {
			continue
		}
		found++
		limit = min(limit, l.EndOffset())
		var want []byte
		counted := Spans{Next: offset}
		for counted.Next < limit { // Read may return less than fits
			b, err := l.Read(nil, counted.Next, limit, 1)
			if err != nil {
				t.Fatal(err)
			}
			if len(want) > 0 && len(want)+len(b) > maxBytes {
				break
			}
			want, counted.Next = append(want, b...), record.Batch(b).NextOffset()
			counted.Batches, counted.Records = counted.Batches+1, counted.Records+int64(record.Batch(b).Count())
		}
		if !bytes.Equal(spanBytes(t, s), want) || s.Next != counted.Next || s.Batches != counted.Batches || s.Records != counted.Records {
			t.Fatalf("offset %d, limit %d, %d bytes: %+v, expected %d bytes, %+v", offset, limit, maxBytes, s, len(want), counted)
		}
	}
	if found < 100 || openSpans.Load() != 0 {
		t.Fatalf("%d reads used spans, and %d are open", found, openSpans.Load())
	}
}

// TestSpansHideNoDamage flips each bit of the headers, and some of the records. Either the spans are refused, or a batch
// checksum fails, or the batches are unchanged.
func TestSpansHideNoDamage(t *testing.T) {
	l := diskLog(t, t.TempDir(), Options{})
	first := recordtest.Batch(t, string(make([]byte, 40<<10)))
	store(t, l, command(1, 3, slices.Concat(first, first)))
	want := spanBytes(t, FindSpans(l, 0, 2, 1<<20))
	f, err := os.OpenFile(l.active.name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	flip := func(bit int) {
		b, pos := []byte{0}, segmentHeaderSize+int64(bit/8)
		_, readErr := f.ReadAt(b, pos)
		if _, err := f.WriteAt([]byte{b[0] ^ 1<<(bit%8)}, pos); err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
	}
	for _, start := range []int{0, len(first)} {
		for bit := 8 * start; bit < 8*(start+frameHeaderSize+record.HeaderSize+8); bit++ {
			flip(bit)
			if s := FindSpans(l, 0, 2, 1<<20); s != nil {
				got, noticed := spanBytes(t, s), false
				for b, err := range record.All(got) {
					noticed = noticed || err != nil || b.CheckHeader(record.Limits{}) != nil
				}
				if !noticed && !bytes.Equal(got, want) {
					t.Errorf("bit %d of byte %d changes the batches unnoticed", bit%8, bit/8)
				}
			}
			flip(bit)
		}
	}
}

func TestSmallBatchesAreNotSpans(t *testing.T) {
	l := diskLog(t, t.TempDir(), Options{})
	for i := range uint64(100) {
		store(t, l, command(i+1, 1, recordtest.Opaque(1, 1, 1000, 1)))
	}
	if s := FindSpans(l, 0, 100, 1<<20); s != nil {
		t.Fatalf("%+v", s)
	}
}

// TestRecyclingLeaksNothingIntoSpans drops a segment while a client is slow, and lets another log take recycled files.
func TestRecyclingLeaksNothingIntoSpans(t *testing.T) {
	for _, sent := range []bool{false, true} {
		dir := t.TempDir()
		recycler, err := OpenRecycler(vfs.OS(), filepath.Join(dir, "recycle"), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		o := Options{SegmentBytes: FirstSegmentBytes, Recycler: recycler}
		public := diskLog(t, filepath.Join(dir, "public"), o)
		batch := recordtest.Opaque(1, 1, minSpanBytes, 'p')
		store(t, public, command(1, 1, batch))
		spans := FindSpans(public, 0, 1, 1<<20)
		server, client := socketPair(t)
		send := func() {
			if _, err := spans.WriteTo(server); err != nil {
				t.Fatal(err)
			}
			spans.Close()
		}
		if sent {
			send()
		}
		if err := errors.Join(public.Sync(), public.Reset(10, 1, 10)); err != nil {
			t.Fatal(err)
		}
		store(t, diskLog(t, filepath.Join(dir, "secret"), o), command(1, 1, recordtest.Opaque(1, 1, minSpanBytes, 's')))
		if !sent {
			send()
		}
		got := make([]byte, len(batch))
		if _, err := io.ReadFull(client, got); err != nil || !bytes.Equal(record.Batch(got).Payload(), batch.Payload()) {
			t.Errorf("sent before the drop: %v; received %q...: %v", sent, got[100:110], err)
		}
	}
}

// socketPair returns a loopback connection that buffers a whole test response.
func socketPair(t *testing.T) (server *net.TCPConn, client net.Conn) {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if client, err = net.Dial("tcp", ln.Addr().String()); err == nil {
		server, err = ln.AcceptTCP()
	}
	if err == nil {
		err = server.SetWriteBuffer(200 << 10)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = server.Close(), client.Close() })
	return server, client
}

// sendfile can wait for the disk although the headers are cached.
func TestOnlyColdSpansWakeThePoller(t *testing.T) {
	const finds = 100
	l := diskLog(t, t.TempDir(), Options{})
	store(t, l, command(1, 1, recordtest.Opaque(1, 1, minSpanBytes, 0)))
	find := func() {
		for range finds {
			FindSpans(l, 0, 1, 2*minSpanBytes).Close()
		}
	}
	if n := wakeups.During(find); n > finds/2 {
		t.Errorf("%d searches for cached batches started %d goroutines", finds, n)
	}
	if err := l.Sync(); err != nil {
		t.Fatal(err)
	}
	if !vfs.Evict(vfs.OS(), l.active.name) {
		t.Skip("the file system keeps its pages")
	}
	f, err := os.Open(l.active.name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	err = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM) // no readahead
	if _, readErr := f.ReadAt(make([]byte, segmentHeaderSize+blockSize), 0); err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}
	if n := wakeups.During(find); n < finds {
		t.Errorf("%d searches for batches on the disk started %d goroutines", finds, n)
	}
}
