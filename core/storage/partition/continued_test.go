package partition

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// inParts is a producer's batch as a transform may leave it: one batch for each value.
func inParts(t *testing.T, producer *record.Producer, values ...string) []byte {
	t.Helper()
	var u record.Unpacker
	if err := u.Decode(t.Context(), record.NewBudget(admission.Default().Unpack), batchOf(t, 0, producer, values...)); err != nil {
		t.Fatal(err)
	}
	defer u.Release()
	var data []byte
	for i := range values {
		var w record.Builder
		w.ReplaceSpan(&u.Decoded, int32(i), int32(i))
		w.AppendFrom(&u.Decoded, i, i+1)
		var err error
		if data, err = w.Build(data); err != nil {
			t.Fatal(err)
		}
	}
	return data
}

// TestBatchInPartsIsOne: what a transform made of a producer's batch is that batch to all checks of sequences, however
// many batches it became, pending, written and after a restart.
func TestBatchInPartsIsOne(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	sent := strings.Split("abcdefgh", "") // more than the batches that are remembered
	data := inParts(t, &record.Producer{ID: 7}, sent...)
	if done, err := p.Append(t.Context(), Append{Data: slices.Clone(data)}); err != nil || done.Duplicate || done.BaseOffset != 0 {
		t.Fatalf("%+v, %v", done, err)
	}
	if done := appendValues(t, p, &record.Producer{ID: 7, BaseSequence: 8}, "i"); done.Duplicate || done.BaseOffset != 8 {
		t.Errorf("what follows: %+v", done)
	}
	for range 2 {
		if done := appendValues(t, p, &record.Producer{ID: 7}, sent...); !done.Duplicate || done.BaseOffset != 0 {
			t.Errorf("the repetition as one batch: %+v", done)
		}
		if done, err := p.Append(t.Context(), Append{Data: slices.Clone(data)}); err != nil || !done.Duplicate || done.BaseOffset != 0 {
			t.Errorf("the repetition in parts: %+v, %v", done, err)
		}
		r.close(p)
		p = r.open()
	}
	defer r.close(p)
	if got := strings.Join(values(t, p, 0), ""); got != "abcdefghi" {
		t.Errorf("the records are %q", got)
	}
}
