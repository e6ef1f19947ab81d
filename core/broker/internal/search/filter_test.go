package search

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/engine"
)

// instances counts the running instances of an engine.
type instances struct {
	engine.NoObserver
	running int
}

func (o *instances) Instances(_ string, delta int) { o.running += delta }

func newCompiler(t *testing.T, o engine.Options) Compiler {
	e, err := engine.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Close(context.Background()) })
	return Compiler{Engine: e}
}

func apply(t *testing.T, c Compiler, condition string, deadline time.Time, p *Partition) {
	t.Helper()
	f, err := c.Compile(t.Context(), condition)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	f.Unpack, f.Deadline = record.NewBudget(admission.Default().Unpack), deadline
	if err := f.Apply(t.Context(), p); err != nil {
		t.Fatal(err)
	}
}

func TestSearchPastItsDeadlineStillAdvances(t *testing.T) {
	c := newCompiler(t, engine.Options{Logger: slog.New(slog.DiscardHandler)})
	var values []string
	for n := range 1000 {
		values = append(values, fmt.Sprintf(`{"n":%d,"text":"%s"}`, n, strings.Repeat("x", 1000)))
	}
	batch := recordtest.Build(t, record.BuilderOptions{Codec: record.CodecZstd}, recordtest.Values(values...)...)
	var found []string
	var requests, searched int64
	for from := int64(0); from < 1000; requests++ {
		p := Partition{Batches: slices.Clone(batch), Next: 1000, Progress: api.SearchProgress{From: from, End: math.MaxInt64}}
		apply(t, c, "value.n >= 100", time.Time{}, &p)
		if p.Next <= from {
			t.Fatalf("the search stays at offset %d", from)
		}
		found, searched, from = append(found, recordtest.ValuesOf(t, p.Batches)...), searched+p.Progress.Searched, p.Next
	}
	if requests < 5 || searched != 1000 || !slices.Equal(found, values[100:]) {
		t.Errorf("%d requests searched %d records and found %d", requests, searched, len(found))
	}
}

// tightlyCompressed returns a batch that is smaller than the broker would make it.
func tightlyCompressed(t *testing.T, values []string) record.Batch {
	const lengthAt, lengthEnd, codecAt = 8, 12, 22
	plain := recordtest.Batch(t, values...)
	out := bytes.NewBuffer(slices.Clone(plain[:record.HeaderSize]))
	w, _ := gzip.NewWriterLevel(out, gzip.BestCompression)
	if _, err := w.Write(plain[record.HeaderSize:]); err != nil || w.Close() != nil {
		t.Fatal("cannot compress the batch")
	}
	out.Bytes()[codecAt] |= byte(record.CodecGzip)
	return recordtest.Seal(recordtest.Put32(out.Bytes(), lengthAt, uint32(out.Len()-lengthEnd)))
}

func TestLargerMatchesDoNotOverwriteLaterBatches(t *testing.T) {
	c := newCompiler(t, engine.Options{Logger: slog.New(slog.DiscardHandler)})
	values := []string{"other"}
	for n := range 1999 {
		values = append(values, fmt.Sprintf("%b", n*n))
	}
	const baseOffsetLow = 4
	first, second := tightlyCompressed(t, values), recordtest.Put32(recordtest.Batch(t, "other", "last"), baseOffsetLow, 2000)
	p := Partition{Batches: slices.Concat(first, second, make([]byte, 1<<20))[:len(first)+len(second)], Next: 2002}
	p.Progress.End = p.Next
	apply(t, c, "value != 'other'", time.Now().Add(time.Hour), &p)
	if len(p.Batches) <= len(first)+len(second) {
		t.Fatalf("the matches take only %d of %d bytes", len(p.Batches), len(first)+len(second))
	}
	if got := recordtest.ValuesOf(t, p.Batches); !slices.Equal(got, append(values[1:], "last")) {
		t.Errorf("%d matches instead of 2000", len(got))
	}
}

func TestConditionsLeaveNothingBehind(t *testing.T) {
	var log strings.Builder
	observer := new(instances)
	c := newCompiler(t, engine.Options{Logger: slog.New(slog.NewTextHandler(&log, nil)), Observer: observer})
	for n := range 50 {
		apply(t, c, fmt.Sprint("value.id == ", n), time.Time{}, new(Partition))
	}
	if _, err := c.Compile(t.Context(), "value.id = 7"); err == nil || !strings.Contains(err.Error(), "compared with ==") {
		t.Errorf("an invalid condition: %v", err)
	}
	hash, _ := pluginHash()
	compiled := c.Engine.Loaded(hash)
	if compiled == nil {
		t.Fatal("the next search would compile the module again")
	}
	compiled.Release()
	if observer.running != 0 || strings.Contains(log.String(), "compared with") {
		t.Errorf("%d instances run, and the log has %q", observer.running, log.String())
	}
}
