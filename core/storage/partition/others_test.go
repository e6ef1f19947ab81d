package partition

import (
	"testing"
	"time"
)

func TestPositionOfOthers(t *testing.T) {
	s, derived := newState(), OffsetPosition("derivation/1/0", 1)
	for i, step := range []struct {
		records   bool
		positions []Position
		want      int64
	}{
		{true, []Position{derived}, 0},
		{true, nil, 2},
		{true, []Position{derived}, 2},
		{true, []Position{{Origin: "route", Kind: PositionSequence, Next: 1}}, 4},
		{false, []Position{OffsetPosition(OthersOrigin, 2)}, 4},
		{false, []Position{OffsetPosition(OthersOrigin, 4)}, 0},
	} {
		var data []byte
		if step.records {
			data = batchOf(t, s.next, nil, "x")
		}
		err := s.apply(data, entryMeta{positions: step.positions, trimTo: -1}.encode(), time.UnixMilli(1))
		if err == nil {
			s, err = decodeState(s.encode())
		}
		if err != nil || s.othersEnd != step.want {
			t.Fatalf("step %d: %+v, %v; want %d", i, s, err, step.want)
		}
	}

	// An earlier release keeps the position as it is, and appends a record.
	s.positions, s.next = s.storedPositions(), s.next+1
	s.othersEnd = s.next
	if got, err := decodeState(s.encode()); err != nil || got.othersEnd != s.next {
		t.Errorf("an outdated position gives %+v, %v", got, err)
	}
}
