package state

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"testing"
)

// Calls rewrite large values, whose memory is reused, between marks and commits.
func TestRewrittenValuesCanBeRestored(t *testing.T) {
	type saved struct {
		mark   int
		values map[byte][]byte
	}
	r, table, values := rand.New(rand.NewPCG(3, 4)), NewTable(nil, Usage{}), map[byte][]byte{}
	var marks []saved
	for n := range 20_000 {
		s, before := table.Stage("s"), maps.Clone(values)
		s.Begin(0)
		for range r.IntN(4) {
			key := byte(r.IntN(4))
			values[key] = bytes.Repeat([]byte{byte(n)}, 250+r.IntN(100))
			s.Put([]byte{key}, values[key], 0)
		}
		switch choice := r.IntN(40); {
		case choice < 5:
			s.Undo()
			values = before
		case choice < 8:
			marks = append(marks, saved{table.Mark(), maps.Clone(values)})
		case choice < 10 && len(marks) > 0:
			marks = marks[:1+r.IntN(len(marks))]
			table.Rollback(marks[len(marks)-1].mark)
			values = maps.Clone(marks[len(marks)-1].values)
		case choice == 10:
			table.Commit()
			marks = nil
		}
		for key := range byte(4) {
			if got, _ := table.Stage("s").Get([]byte{key}); !bytes.Equal(got, values[key]) {
				t.Fatalf("after call %d, key %d has %.8x, want %.8x", n, key, got, values[key])
			}
		}
	}
}

func TestRewritingAValueHoldsLittleMemory(t *testing.T) {
	table, value := NewTable(nil, Usage{}), make([]byte, 4000)
	s := table.Stage("s")
	rewrite := func() {
		s.Begin(0)
		s.Put([]byte("k"), value, 0)
	}
	if allocations := testing.AllocsPerRun(1000, rewrite); allocations > 0 || table.Held() > 3*len(value) {
		t.Errorf("%v allocations per call; the table holds %d bytes", allocations, table.Held())
	}
}
