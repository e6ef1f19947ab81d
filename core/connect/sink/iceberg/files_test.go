package iceberg

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	icebergo "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/connect/sink/iceberg/rows"
	"github.com/wasmill/wasmill/core/record"
)

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

type storedRow struct {
	Offset int64  `parquet:"offset,optional"`
	Value  []byte `parquet:"value,optional"`
}

// newFiles returns files of raw rows, and the rows that they have uploaded.
func newFiles(t *testing.T, byDay bool) (*files, *[]storedRow) {
	var stored []storedRow
	f := &files{upload: func(_ context.Context, name string, data []byte) (string, error) {
		read, err := parquet.Read[storedRow](bytes.NewReader(data), int64(len(data)))
		stored = append(stored, read...)
		return name, err
	}}
	layout, err := rows.NewLayout(icebergo.NewSchema(0, rows.Evolve(nil, 0, rows.Raw).Fields...), rows.Raw)
	check(t, err)
	s := &shape{Layout: layout}
	if byDay {
		s.field = &icebergo.PartitionField{FieldID: 1000, Name: "day", Transform: icebergo.DayTransform{}}
	}
	check(t, f.reshape(t.Context(), s))
	return f, &stored
}

// Full batches are compressed in the background, and the others at once.
func TestFilesKeepEveryRowWithinTheirLimit(t *testing.T) {
	const count, scanRows, limit = 50_000, 7_000, 256 << 10
	f, stored := newFiles(t, false)
	for offset := range count {
		check(t, f.add(rows.Row{Record: &record.Record{Value: []byte(strconv.Itoa(offset))}, Offset: int64(offset)}))
		if offset%scanRows == 0 {
			if check(t, f.shrink(t.Context(), limit)); f.size() > limit {
				t.Errorf("the open files have %d bytes", f.size())
			}
		}
	}
	if check(t, f.shrink(t.Context(), -1)); len(*stored) != count || len(f.written) < 2 {
		t.Fatalf("%d rows in %d files", len(*stored), len(f.written))
	}
	for offset, r := range *stored {
		if r.Offset != int64(offset) || string(r.Value) != strconv.Itoa(offset) {
			t.Fatalf("row %d is %d, %q", offset, r.Offset, r.Value)
		}
	}
}

func TestAlternatingPartitionsGetOneFileEach(t *testing.T) {
	for _, tt := range []struct{ days, rowsPerDay int }{{200, 10}, {maxWriters + 2, 5000}} {
		f, stored := newFiles(t, true)
		for offset := range tt.days * tt.rowsPerDay {
			r := record.Record{Value: []byte(strconv.Itoa(offset)), Timestamp: int64(offset%tt.days) * 24 * time.Hour.Milliseconds()}
			if check(t, f.add(rows.Row{Record: &r, Offset: int64(offset)})); f.crowded() {
				check(t, f.shrink(t.Context(), maxFileBytes))
			}
			if f.writers > maxWriters {
				t.Fatalf("%d writers are open", f.writers)
			}
		}
		if check(t, f.shrink(t.Context(), -1)); len(f.written) != tt.days || len(*stored) != tt.days*tt.rowsPerDay || f.writers != 0 {
			t.Fatalf("%+v: %d rows in %d files, %d writers", tt, len(*stored), len(f.written), f.writers)
		}
		for i, r := range *stored {
			first := (*stored)[i-i%tt.rowsPerDay].Offset // of its file
			if r.Offset != first+int64(i%tt.rowsPerDay*tt.days) || string(r.Value) != fmt.Sprint(r.Offset) {
				t.Fatalf("%+v: row %d is %d, %q", tt, i, r.Offset, r.Value)
			}
		}
	}
}
