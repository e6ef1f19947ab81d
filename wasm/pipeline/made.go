package pipeline

import (
	"fmt"

	"github.com/wasmill/wasmill/wasm/engine"
)

// stateWeight is what a changed byte of state counts for: the checkpoint copies it.
const stateWeight = 2

// A run that has added more than splitCheckpointBytes to the next checkpoint is split. If it has only one source record, further timers
// wait for the next one, and further records fail beyond maxCheckpointBytes.
const splitCheckpointBytes, maxCheckpointBytes = 40 << 20, 48 << 20

// growth is the most that the run has added to the next checkpoint, in bytes. s may be nil.
func (s *State) growth() int {
	if s == nil {
		return 0
	}
	return s.Table.Growth()
}

// made is how much memory the run takes for what it made, in bytes. Copies of records share theirs, but not the notes on them.
func (r *run) made() int {
	const notes = 256 // of each record
	records := len(r.to.records) + len(r.out.Own) + len(r.out.Routed)
	if r.from.sources != nil {
		records += len(r.from.records)
	}
	return r.out.arena.Used() + r.out.sharingBytes() + notes*records + stateWeight*r.written
}

// hold counts what the run has made as memory of modules, unless it is little: a run may wait for an instance with it, and there
// is no bound to their number.
func (r *run) hold() error {
	const little = 4 << 20
	more := int64(r.made()) - r.held
	if more < little {
		return nil
	}
	if !r.current.pool.Hold(more) {
		return fmt.Errorf("%s: %w: it made %d bytes of records", r.current.label, engine.ErrFull, r.made())
	}
	r.held += more
	return nil
}
