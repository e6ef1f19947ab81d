package pipeline

import (
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// The headers in which the dead letter of a timer holds the result that was refused. As its value, the result would count as
// input when the letter is replayed.
const (
	headerResultKey   = "wasmill.result.key"
	headerResultValue = "wasmill.result.value"
)

// windowResults is what a run knows about the results of the stages with StageSpec.ClosesWindows.
type windowResults struct {
	passed   bool // such a stage precedes the current one
	applying bool // a failure concerns one result, and not its timer
	refused  int  // failures of the current stage that do not undo their call
}

// closesWindow reports whether the current call is a timer of a stage with StageSpec.ClosesWindows.
func (r *run) closesWindow() bool { return r.call.Timer && r.current.closesWindows }

// isWindowResult reports whether record i of r.from comes of such a timer.
func (r *run) isWindowResult(i int) bool {
	return r.closesWindow() || r.windows.passed && !r.call.Timer && r.isTimed(i)
}

// applyWindowResults is record for such a timer. A refused result affects neither the other results nor the state: the timer does not
// fire again, so its window would never close.
func (r *run) applyWindowResults(i int, results []abi.Action) {
	in, failed := r.outcome.In, r.outcome.Failed
	r.windows.applying = true
	for k := range results {
		if made := results[k].Record; made != nil && r.current.policy == abi.OnErrorDeadLetter {
			r.from.records[i].Headers = []record.RecordHeader{header(headerResultKey, string(made.Key)), header(headerResultValue, string(made.Value))}
		}
		r.record(i, results[k:k+1])
	}
	r.windows.applying = false
	r.windows.refused += r.outcome.Failed - failed
	r.outcome.In = in + 1
}

// windowRemedy returns how to end the pause that a failure on record i causes whatever on_error is, or "" if on_error applies. See failBy
// for ofResults.
func (r *run) windowRemedy(i int, ofResults bool) string {
	const correct = "; correct the stage or its destination and resume the derivation"
	switch {
	case r.closesWindow() && !r.windows.applying:
		return correct
	case r.isWindowResult(i) && (r.current.policy == abi.OnErrorDrop || r.current.policy == abi.OnErrorPause):
		return correct + ", or pass the result with on_error=dead_letter"
	case !r.isWindowResult(i) && ofResults && r.current.pauseCode != 0:
		return correct
	}
	return ""
}
