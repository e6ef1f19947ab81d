package log

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func openMarked(t *testing.T, fsys vfs.FS, flush FlushMode) *Log {
	t.Helper()
	l, err := Open(fsys, crashDir, Options{MarkAfter: time.Second, Flush: flush})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// pause lets the fake clock pass a relaxed sync and the mark.
func pause() {
	<-time.After(4 * time.Second)
	synctest.Wait()
}

// The log stays open, as after a process crash.
func TestDamagedLastWriteIsNotATornTail(t *testing.T) {
	for name, position := range map[string]func(Frame) int64{
		"data":       func(f Frame) int64 { return f.Pos + f.Size - 20 },
		"header":     func(f Frame) int64 { return f.Pos + 16 },
		"magic":      func(f Frame) int64 { return f.Pos },
		"activation": func(Frame) int64 { return activationPos + 8 },
	} {
		for _, flush := range []FlushMode{FlushFsync, FlushRelaxed} {
			synctest.Test(t, func(t *testing.T) {
				fsys := vfs.NewMem()
				store(t, openMarked(t, fsys, flush), noop(1, 1), command(2, 1, recordtest.Opaque(1, 1, 100, 1)))
				pause()
				last := sampleFrames(t, fsys)[1]
				garble(t, fsys, last.File, position(last), 1)
				if report, err := Verify(fsys, crashDir); err != nil || len(report.Faults) == 0 || report.TornTail != nil {
					t.Errorf("%s, flush mode %d: Verify reports %+v, %v", name, flush, report, err)
				}
				_, err := Open(fsys, crashDir, Options{})
				if _, damaged := errors.AsType[*CorruptionError](err); !damaged {
					t.Errorf("%s, flush mode %d: Open returns %v", name, flush, err)
				}
			})
		}
	}
}

func TestTruncationMakesTheMarkObsolete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := vfs.NewMem()
		l := openMarked(t, fsys, FlushFsync)
		store(t, l, noop(1, 1), noop(2, 1), noop(3, 1))
		pause()
		if err := l.DeleteRange(2, 3); err != nil {
			t.Fatal(err)
		}
		if frames := sampleFrames(t, fsys); len(frames) != 1 {
			t.Errorf("%d frames before the next mark", len(frames))
		}
		pause()
		if frames := sampleFrames(t, fsys); len(frames) != 1 {
			t.Errorf("%d frames after the next mark", len(frames))
		}
	})
}

func TestTornTailAfterTheMarkIsCutWithAWarning(t *testing.T) {
	for _, offset := range []int64{16, frameHeaderSize + 10} {
		synctest.Test(t, func(t *testing.T) {
			fsys := vfs.NewMem()
			l := openMarked(t, fsys, FlushFsync)
			store(t, l, noop(1, 1))
			pause()
			store(t, l, command(2, 1, recordtest.Opaque(1, 1, 100, 1)))
			last := sampleFrames(t, fsys)[1]
			garble(t, fsys, last.File, last.Pos+offset, 1)
			var logged bytes.Buffer
			again, err := Open(fsys, crashDir, Options{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
			if err != nil {
				t.Fatal(err)
			}
			defer again.Close()
			if index, _ := again.LastIndex(); index != 1 || !strings.Contains(logged.String(), "torn write") {
				t.Errorf("the log ends at %d, and logged %q", index, logged.String())
			}
		})
	}
}

func TestDurableMarkGolden(t *testing.T) {
	const want = "DRBL\x03\x00\x00\x00\x50\x10\x00\x00\x00\x00\x00\x00\x72\x8e\xd3\x64"
	if got := (durableMark{generation: 3, pos: 4176}).encode(frameSeed(1)); string(got) != want {
		t.Errorf("%q, want %q", got, want)
	}
}
