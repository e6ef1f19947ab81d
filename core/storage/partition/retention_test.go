package partition

import (
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestRetentionUnderReaders drops segments under slow readers, followers and look-ups by time: each read
// gives the records of the offsets asked for, or says where the log begins now.
func TestRetentionUnderReaders(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.config.SegmentBytes, r.config.RetentionBytes = 64<<10, 128<<10
	p := r.open()
	defer r.close(p)
	var over atomic.Bool
	var readers sync.WaitGroup
	overtaken := make([]int, 3)
	padding := strings.Repeat("x", 4<<10)
	for i := range overtaken {
		readers.Go(func() {
			// The writer can finish before the late reader is scheduled.
			pending := func() bool { return i == 0 && overtaken[0] == 0 && p.Bounds().LogStart > 0 }
			for offset := int64(0); !over.Load() || pending(); {
				if i == 2 && offset%64 == 0 { // begin anew at the oldest record again and again
					at, err := p.OffsetForTime(t.Context(), time.UnixMilli(1))
					if err != nil && !errcode.Is(err, errcode.OffsetOutOfRange) {
						t.Error(err)
					}
					offset = at
				}
				f, err := p.Fetch(nil, offset, 1+i*8<<10)
				if errcode.Is(err, errcode.OffsetOutOfRange) {
					overtaken[i]++
					offset = errcode.From(err).Fields["log_start_offset"].(int64)
					continue
				}
				if err != nil {
					t.Error(err)
					return
				}
				checkValues(t, f.Batches, offset)
				offset = f.Next
				if i == 0 && offset%16 == 0 {
					offset = 0 // a reader that is always late
				}
			}
		})
	}
	for i := range 400 {
		appendValues(t, p, nil, fmt.Sprintf("%d %s", i, padding))
		if p.Rolled() {
			if err := p.Maintain(time.Now()); err != nil {
				t.Fatal(err)
			}
		}
	}
	over.Store(true)
	readers.Wait()
	if overtaken[0] == 0 {
		t.Error("retention never overtook a reader: this test proves nothing")
	}
	if p.Bounds().LogStart < 200 {
		t.Errorf("bounds %+v", p.Bounds())
	}
}

func TestFirstSegmentsWaitForThePeriodicMaintenance(t *testing.T) {
	const segmentBytes, recordBytes = 4 << 20, 32 << 10
	for name, tt := range map[string]struct {
		change      func(*Config)
		least, most int64 // the size of the log when Maintain is first due
	}{
		"plain":     {func(*Config) {}, segmentBytes / 2, segmentBytes},
		"retention": {func(c *Config) { c.RetentionBytes = 256 << 10 }, 256 << 10, 1 << 20},
		"compacted": {func(c *Config) { c.Compact = true }, 0, log.FirstSegmentBytes + 2*recordBytes},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, vfs.NewMem())
			r.config.SegmentBytes, r.config.RetentionBytes = segmentBytes, -1
			tt.change(&r.config)
			p := r.open()
			defer r.close(p)
			for !p.Rolled() && p.log.SizeBytes() <= tt.most {
				appendValues(t, p, nil, strings.Repeat("x", recordBytes))
			}
			if size := p.log.SizeBytes(); size < tt.least || size > tt.most {
				t.Errorf("Maintain is due at %d bytes, want %d to %d", size, tt.least, tt.most)
			}
		})
	}
}

// checkValues wants every record to hold its own offset, and the first batch to be the one asked for.
func checkValues(t *testing.T, batches []byte, offset int64) {
	var dec record.Decoder
	for b, err := range record.All(batches) {
		if err != nil {
			t.Error(err)
			return
		}
		if b.BaseOffset() != offset {
			t.Errorf("a batch at offset %d where %d was expected", b.BaseOffset(), offset)
		}
		records, err := dec.Decode(b, nil)
		if err != nil || len(records) != 1 || !strings.HasPrefix(string(records[0].Value), fmt.Sprint(offset, " ")) {
			t.Errorf("offset %d holds %d records (%v)", offset, len(records), err)
		}
		offset = b.NextOffset()
	}
}

// TestLogStartWithinABatch: what lies before it is not found by time, although its batch is read.
func TestLogStartWithinABatch(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	appendValues(t, p, nil, "0 gone", "1 gone", "2", "3")
	if err := p.write(entryMeta{trimTo: 2}); err != nil {
		t.Fatal(err)
	}
	if at, err := p.OffsetForTime(t.Context(), time.UnixMilli(1)); err != nil || at != 2 {
		t.Errorf("the first record is at offset %d, %v; want 2", at, err)
	}
	_, err := p.Fetch(nil, 1, 1<<10)
	wantCode(t, err, errcode.OffsetOutOfRange)
	if got := values(t, p, 2); len(got) != 2 {
		t.Errorf("from the log start %q are read", got)
	}
}

// TestFalseMaxTimestampsDropNothing: batches that an earlier version stored as it got them may claim to be older than
// their records are.
func TestFalseMaxTimestampsDropNothing(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.config.SegmentBytes, r.config.RetentionAge = 64<<10, time.Hour
	p := r.open()
	defer r.close(p)
	now := time.Now()
	for range 40 {
		b := recordtest.Build(t, record.BuilderOptions{}, recordtest.At(now.UnixMilli(), recordtest.Values(strings.Repeat("x", 8<<10)))...)
		binary.BigEndian.PutUint64(b[recordtest.AtMaxTimestamp:], 0)
		if _, err := p.Append(t.Context(), Append{Data: recordtest.Seal(b)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Maintain(now.Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if b := p.Bounds(); b.LogStart != 0 {
		t.Errorf("records of a minute ago are gone: bounds %+v", b)
	}
}
