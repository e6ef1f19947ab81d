package transform

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
)

// TestReadCopiesOnlyIfABatchChanges reads every sequence of three batches that are kept, dropped or filtered. The result is that
// of reading them one by one.
func TestReadCopiesOnlyIfABatchChanges(t *testing.T) {
	read := Read{Pipeline: loadCommands(t, abi.PlaceView), Name: "seen", Limit: 1 << 20}
	budget := record.NewBudget(admission.Default().Unpack)
	through := func(batches []byte) []byte {
		out, _, err := read.Through(t.Context(), budget, nil, batches, 0)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	kinds := [][]string{{"k1", "k2"}, {"d", "d"}, {"d", "k3"}}
	for n := range 27 {
		var batches, want []byte
		for i, kind := range []int{n / 9, n / 3 % 3, n % 3} {
			b := recordtest.Batch(t, kinds[kind]...)
			b.SetBaseOffset(int64(2 * i))
			batches, want = append(batches, b...), append(want, through(b)...)
		}
		got := through(batches)
		if !bytes.Equal(got, want) {
			t.Errorf("sequence %d: %x, want %x", n, got, want)
		}
		if n == 0 && &got[0] != &batches[0] {
			t.Error("unchanged batches were copied")
		}
	}
}

func TestExpiredReadRunsOneBatch(t *testing.T) {
	read := Read{Pipeline: loadCommands(t, abi.PlaceView), Name: "seen", Limit: 1 << 20, Until: time.Unix(1, 0)}
	first, second := recordtest.Batch(t, "k1"), recordtest.Batch(t, "k2")
	second.SetBaseOffset(1)
	if got, next := readView(t, read, slices.Concat(first, second), 0); !bytes.Equal(got, first) || next != 1 {
		t.Errorf("%q to %d", got, next)
	}
}
