package objectstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// timeout is long, because only simulated time should reach it.
const timeout = 10 * time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return v
	}
}

// content returns data in which no part equals another.
func content(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.Read(data) // never fails
	return data
}

// subject is an empty store under test.
type subject struct {
	*Store
	// unfinished counts the multipart uploads, independently of List.
	unfinished func() int
}

// backends open a store that calls step for each small piece of work.
var backends = map[string]func(t *testing.T, step func()) subject{
	"directory": func(t *testing.T, step func()) subject {
		fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
			for range 1 + op.Length/stepBytes {
				step()
			}
			return nil
		})
		return subject{&Store{Backend: Directory{FS: fsys, Root: t.TempDir()}, Timeout: timeout}, func() int { return 0 }}
	},
	"s3": func(t *testing.T, step func()) subject {
		server := &s3Server{step: step}
		return subject{&Store{Backend: server.start(t, "us-east-1"), Timeout: timeout}, server.openUploads}
	},
}

var behaviors = map[string]func(*testing.T, subject){
	"objects": testObjects, "ranges": testRanges, "uploads": testUploads, "failed uploads": testFailedUploads,
	"unfinished uploads": testUnfinishedUploads,
}

func TestConformance(t *testing.T) {
	for backend, open := range backends {
		for name, test := range behaviors {
			t.Run(backend+"/"+name, func(t *testing.T) { test(t, open(t, func() {})) })
		}
	}
}

// TestConformanceOfRealStore is run by backup.TestS3, which starts the store and passes its address and credentials.
func TestConformanceOfRealStore(t *testing.T) {
	location := os.Getenv("WASMILL_TEST_S3_LOCATION")
	if location == "" {
		t.Skip("needs SeaweedFS; make s3-test runs it")
	}
	for name, test := range behaviors {
		t.Run(name, func(t *testing.T) {
			s := must(NewS3(S3Options{Location: location + "/" + rand.Text(), Getenv: os.Getenv}))(t)
			unfinished := func() int {
				var listed minio.ListMultipartUploadsResult
				check(t, s.client.do(func(c *minio.Core) (err error) {
					listed, err = c.ListMultipartUploads(t.Context(), s.bucket, s.prefix, "", "", "", 100)
					return err
				}))
				return len(listed.Uploads)
			}
			test(t, subject{&Store{Backend: s, Timeout: timeout}, unfinished})
		})
	}
	for _, crc := range []bool{false, true} {
		s := must(NewS3(S3Options{Location: location + "/" + rand.Text(), Getenv: os.Getenv}))(t)
		s.useCRC = crc
		store, data := subject{Store: &Store{Backend: s, Timeout: timeout}}, content(partBytes+1)
		check(t, store.Upload(t.Context(), "object", bytes.NewReader(data)))
		store.expect(t, "object", data)
		s.client.options.Transport = damagingTransport{s.client.options.Transport}
		must(s.client.switchTo(s.client.options.Region))(t)
		if err := store.Upload(t.Context(), "damaged", bytes.NewReader(data[:partBytes])); err == nil || !strings.Contains(err.Error(), "Digest") {
			t.Errorf("a damaged part, with CRC-32C %t: %v", crc, err)
		}
	}
}

// damagingTransport inverts one byte of each part.
type damagingTransport struct{ inner http.RoundTripper }

func (d damagingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPut {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		body[1000] ^= 0xff
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	return d.inner.RoundTrip(r)
}

func (s subject) expect(t *testing.T, name string, want []byte) {
	t.Helper()
	if got := must(s.Get(t.Context(), nil, name, math.MaxInt64))(t); !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes that differ from the %d written", name, len(got), len(want))
	}
}

// expectOnly checks that the store has the named objects and no remains of others.
func (s subject) expectOnly(t *testing.T, dir string, want ...string) {
	t.Helper()
	var got []string
	for _, o := range must(s.List(t.Context(), dir, 0))(t) {
		got = append(got, o.Name)
	}
	if slices.Sort(got); !slices.Equal(got, want) || s.unfinished() > 0 {
		t.Errorf("%q contains %q, want %q; %d uploads are unfinished", dir, got, want, s.unfinished())
	}
}

func testObjects(t *testing.T, s subject) {
	ctx := t.Context()
	s.expectOnly(t, "")
	for _, name := range []string{"a/1", "a/b/2", "ab/3"} {
		check(t, s.Put(ctx, name, []byte("old")))
		check(t, s.Put(ctx, name, []byte(name)))
		s.expect(t, name, []byte(name))
	}
	check(t, s.Flush(ctx, "a"))
	s.expectOnly(t, "a", "a/1", "a/b/2")
	if first := must(s.List(ctx, "a/b", 1))(t); len(first) != 1 || first[0].Size != 5 || first[0].Modified.IsZero() {
		t.Errorf("listed %+v", first)
	}
	for range 2 {
		check(t, s.Delete(ctx, "a/1"))
	}
	if _, err := s.GetRange(ctx, nil, "a/1", Range{1, 1}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading a deleted object: %v", err)
	}
	s.expectOnly(t, "", "a/b/2", "ab/3")
}

func testRanges(t *testing.T, s subject) {
	ctx := t.Context()
	for name, data := range map[string][]byte{"empty": nil, "small": []byte("0123456789"), "large": content(3*stepBytes + 1)} {
		check(t, s.Put(ctx, name, data))
		size := int64(len(data))
		for _, r := range []Range{
			{0, 1}, {1, 1}, {3, 4}, {0, size + 1}, {size / 2, size + 1}, {max(0, size-1), 1}, {size, 1}, {size + 5, 2},
			{1, math.MaxInt64 - 1},
		} {
			want := append([]byte("kept"), data[min(size, r.Offset):min(size, r.Offset+r.Length)]...)
			if got, err := s.GetRange(ctx, []byte("kept"), name, r); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s, range %v: got %d bytes, %.20q, %v; want %d bytes, %.20q", name, r, len(got), got, err, len(want), want)
			}
		}
	}
	for _, r := range []Range{{-1, 1}, {0, 0}, {1, -1}, {1, math.MaxInt64}} {
		if _, err := s.GetRange(ctx, nil, "small", r); err == nil || !strings.Contains(err.Error(), "is invalid") {
			t.Errorf("range %v: %v", r, err)
		}
	}
}

func testUploads(t *testing.T, s subject) {
	data := content(2*partBytes + 1)
	for _, size := range []int{0, 1, partBytes, len(data)} {
		check(t, s.Upload(t.Context(), "dir/object", iotest.DataErrReader(bytes.NewReader(data[:size]))))
		s.expect(t, "dir/object", data[:size])
	}
	s.expectOnly(t, "", "dir/object")
}

func testFailedUploads(t *testing.T, s subject) {
	check(t, s.Put(t.Context(), "object", []byte("old")))
	for _, size := range []int{1, partBytes + 1} {
		truncated := io.MultiReader(bytes.NewReader(make([]byte, size)), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := s.Upload(t.Context(), "object", truncated); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("uploading from a source that fails after %d bytes: %v", size, err)
		}
		s.expect(t, "object", []byte("old"))
		s.expectOnly(t, "", "object")
	}
}

// What a killed process leaves of an upload can be found and deleted.
func testUnfinishedUploads(t *testing.T, s subject) {
	ctx := t.Context()
	check(t, s.Put(ctx, "dir/object", []byte("old")))
	source, feed := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- s.Upload(ctx, "dir/object", source) }()
	must(feed.Write(make([]byte, partBytes+1)))(t)
	s.expectListed(t, "other", 0)
	for _, o := range s.expectListed(t, "dir", 2) {
		if strings.HasPrefix(o.Name, "dir/object.") && strings.HasSuffix(o.Name, TempSuffix) {
			check(t, s.Delete(ctx, o.Name))
			check(t, s.Delete(ctx, o.Name))
		}
	}
	s.expectOnly(t, "", "dir/object")
	if check(t, feed.Close()); <-ended == nil {
		t.Error("an upload whose data was deleted has succeeded")
	}
	s.expect(t, "dir/object", []byte("old"))
}

func (s subject) expectListed(t *testing.T, dir string, count int) []Object {
	t.Helper()
	listed := must(s.List(t.Context(), dir, 0))(t)
	if len(listed) != count {
		t.Errorf("%q contains %v, want %d objects", dir, listed, count)
	}
	return listed
}

// transfers move data to or from "object".
var transfers = map[string]func(ctx context.Context, s subject, data []byte) error{
	"put": func(ctx context.Context, s subject, data []byte) error { return s.Put(ctx, "object", data) },
	"upload": func(ctx context.Context, s subject, data []byte) error {
		return s.Upload(ctx, "object", bytes.NewReader(data))
	},
	"get": func(ctx context.Context, s subject, data []byte) error {
		got, err := s.Get(ctx, nil, "object", int64(len(data)))
		if err == nil && !bytes.Equal(got, data) {
			err = errors.New("the data differs")
		}
		return err
	},
}

// eachTransfer runs a test in simulated time, on a store whose "object" has the data. The store calls step only during
// run, which executes the transfer.
func eachTransfer(t *testing.T, test func(t *testing.T, s subject, data []byte, run func(step func()) error)) {
	data := content(partBytes + 2*stepBytes)
	for backend, open := range backends {
		for name, transfer := range transfers {
			t.Run(backend+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var active atomic.Pointer[func()]
					s := open(t, func() {
						if step := active.Load(); step != nil {
							(*step)()
						}
					})
					check(t, s.Put(t.Context(), "object", data))
					test(t, s, data, func(step func()) error {
						active.Store(&step)
						defer active.Store(nil)
						return transfer(t.Context(), s, data)
					})
				})
			})
		}
	}
}

func TestSlowTransferSucceeds(t *testing.T) {
	eachTransfer(t, func(t *testing.T, s subject, data []byte, run func(func()) error) {
		start := time.Now()
		check(t, run(func() { time.Sleep(timeout / 5) }))
		if took := time.Since(start); took < 2*timeout {
			t.Errorf("the transfer took only %v, which does not test the timeout of %v", took, timeout)
		}
		s.expect(t, "object", data)
	})
}

func TestStalledTransferTimesOut(t *testing.T) {
	eachTransfer(t, func(t *testing.T, s subject, data []byte, run func(func()) error) {
		var steps atomic.Int64
		start, resume := time.Now(), make(chan struct{})
		err := run(func() {
			if steps.Add(1) > 5 {
				<-resume
			}
		})
		if took := time.Since(start); !errors.Is(err, ErrTimeout) || took != timeout {
			t.Errorf("the transfer ended after %v with %v, want a timeout after %v", took, err, timeout)
		}
		close(resume)
		time.Sleep(abortWait) // the abandoned operation cleans up
		s.expect(t, "object", data)
		s.expectOnly(t, "", "object")
	})
}

func TestUploadFromSlowSource(t *testing.T) {
	for backend, open := range backends {
		t.Run(backend, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := open(t, func() {})
				upload := func(text string, pause time.Duration) error {
					source := iotest.OneByteReader(strings.NewReader(text))
					return s.Upload(t.Context(), "object", readerFunc(func(p []byte) (int, error) {
						time.Sleep(pause)
						return source.Read(p)
					}))
				}
				check(t, upload("slow", timeout/2))
				if err := upload("stalled", 2*timeout); !errors.Is(err, ErrTimeout) {
					t.Errorf("uploading from a stalled source: %v", err)
				}
				time.Sleep(2 * timeout) // the abandoned operation cleans up
				s.expect(t, "object", []byte("slow"))
				s.expectOnly(t, "", "object")
			})
		})
	}
}

func TestSlowFlushSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := backends["directory"](t, func() { time.Sleep(timeout / 10) })
		for _, dir := range strings.Split("abcdefghij", "") {
			check(t, s.Put(t.Context(), "chunks/"+dir+"/object", nil))
		}
		start := time.Now()
		if check(t, s.Flush(t.Context(), "chunks")); time.Since(start) < 2*timeout {
			t.Errorf("the flush took only %v, which does not test the timeout of %v", time.Since(start), timeout)
		}
	})
}

func TestLargeReadsOfADirectoryTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{Backend: Directory{FS: vfs.NewMem(), Root: "/t"}, Timeout: timeout}
		s.SpareProcessor()
		check(t, s.Put(t.Context(), "object", content(stepBytes)))
		read := func(length int64) error {
			_, err := s.GetRange(t.Context(), nil, "object", Range{0, length})
			return err
		}
		turns := s.Backend.(Directory).Reads
		for range cap(turns) {
			check(t, read(stepBytes))
			turns <- struct{}{}
		}
		check(t, read(stepBytes-1))
		if err := read(stepBytes); !errors.Is(err, ErrTimeout) {
			t.Errorf("a large read without a turn: %v", err)
		}
	})
}
