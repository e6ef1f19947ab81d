package partition

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestRestoreNeverMovesBoundsBack: readers have seen what lies beyond the state of an older snapshot, and the
// log has dropped what it still knows.
func TestRestoreNeverMovesBoundsBack(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	for range 4 {
		appendValues(t, p, nil, "x")
	}
	var old bytes.Buffer
	state, err := p.machine.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := state.WriteTo(&old); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		appendValues(t, p, nil, "y")
	}
	if _, err := p.log.Retain(log.Retention{BeforeOffset: 2, Now: time.Now()}, 0); err != nil {
		t.Fatal(err)
	}
	if err := p.machine.Restore(bytes.NewReader(old.Bytes()), -1); err != nil {
		t.Fatal(err)
	}
	if got, want := p.Bounds(), (Bounds{LogStart: 2, HighWatermark: 8}); got != want {
		t.Errorf("bounds %+v, want %+v", got, want)
	}
}

// TestUnknownEntriesStopTheMachine: a newer version wrote them. Neither they nor what follows is applied, and their
// records are not shown.
func TestUnknownEntriesStopTheMachine(t *testing.T) {
	position := entryMeta{positions: []Position{OffsetPosition("o", 5)}, trimTo: -1}.encode()
	ofNewerKind := bytes.Clone(position)
	ofNewerKind[4] = 99 // after version, tag and length
	for name, ext := range map[string][]byte{
		"newer version":          {99},
		"unknown field":          {extVersion, 99, 0, 0},
		"unknown field, later":   append(bytes.Clone(position), 99, 0, 0),
		"position of newer kind": ofNewerKind,
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, vfs.NewMem())
			p := r.open()
			defer r.close(p)
			applied, err := p.machine.Apply([]replica.Entry{
				{Index: 7, Data: batchOf(t, 0, nil, "a")}, {Index: 8, Data: batchOf(t, 1, nil, "b"), Extensions: ext}, {Index: 9, Data: batchOf(t, 2, nil, "c")},
			})
			if applied != 1 || !errors.Is(err, ErrEntry) {
				t.Errorf("%d applied, %v", applied, err)
			}
			if got := p.Bounds().HighWatermark; got != 1 {
				t.Errorf("the high watermark is %d", got)
			}
		})
	}
}
