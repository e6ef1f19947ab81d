package iceberg

import (
	"bytes"
	"context"
	"strconv"
	"testing"

	icebergo "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/wasmill/wasmill/core/internal/sink/iceberg/rows"
	"github.com/wasmill/wasmill/core/record"
)

// Full batches are compressed in the background, and the others at once.
func TestFilesKeepEveryRowWithinTheirLimit(t *testing.T) {
	const count, scanRows, limit = 50_000, 7_000, 256 << 10
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	type row struct {
		Offset int64  `parquet:"offset,optional"`
		Value  []byte `parquet:"value,optional"`
	}
	var stored []row
	f := files{upload: func(_ context.Context, name string, data []byte) (string, error) {
		read, err := parquet.Read[row](bytes.NewReader(data), int64(len(data)))
		stored = append(stored, read...)
		return name, err
	}}
	layout, err := rows.NewLayout(icebergo.NewSchema(0, rows.Evolve(nil, 0, rows.Raw).Fields...), rows.Raw)
	check(err)
	check(f.reshape(t.Context(), &shape{Layout: layout}))
	for offset := range count {
		check(f.add(rows.Row{Record: &record.Record{Value: []byte(strconv.Itoa(offset))}, Offset: int64(offset)}))
		if offset%scanRows == 0 {
			if check(f.shrink(t.Context(), limit)); f.size() > limit {
				t.Errorf("the open files have %d bytes", f.size())
			}
		}
	}
	if check(f.shrink(t.Context(), -1)); len(stored) != count || len(f.written) < 2 {
		t.Fatalf("%d rows in %d files", len(stored), len(f.written))
	}
	for offset, r := range stored {
		if r.Offset != int64(offset) || string(r.Value) != strconv.Itoa(offset) {
			t.Fatalf("row %d is %d, %q", offset, r.Offset, r.Value)
		}
	}
}
