package resume

import (
	"errors"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

var (
	// ErrUnrecorded means that a dead letter does not say which stages it has passed.
	ErrUnrecorded = errors.New("the dead letter does not record which stages it has passed")
	// ErrChanged means that no stage continues the work of those that a dead letter has passed.
	ErrChanged = errors.New("the stages differ from those that the dead letter has passed")
)

// Letter is what a dead letter's headers say about its failure.
type Letter struct {
	Stage  int    // index of the stage that failed
	Module string // of that stage, as name@version
	Passed string // value of HeaderPassed
}

// FailedIn reports whether a stage runs the module that failed, in any version.
func (l Letter) FailedIn(s metadata.Stage) bool {
	name, _, _ := strings.Cut(l.Module, "@")
	return s.Module == name
}

// Find returns the index of the first stage that a dead letter must run. The letter has passed every stage before that
// index, in the same order and with the same settings. own says that the stages are the current version of those that
// wrote the letter, rather than another topic's.
func Find(l Letter, stages []metadata.Stage, own bool) (int, error) {
	if l.Stage == 0 || len(stages) == 0 {
		return 0, nil
	}
	if l.Passed == "" || l.Stage >= abi.MaxStages || strings.Count(l.Passed, ",")+1 != l.Stage {
		return 0, ErrUnrecorded
	}
	next := 0
	var gone []string // modules of the passed stages that have no match
	for passed := range strings.SplitSeq(l.Passed, ",") {
		if next < len(stages) && fingerprint(stages[next]) == passed {
			next++
			continue
		}
		module, _, _ := strings.Cut(passed, ":")
		gone = append(gone, module)
	}
	if len(gone) == 0 || next == len(stages) {
		return next, nil
	}
	// A module that is still there was moved or reconfigured, and would run twice. Any other stage before the one that
	// failed may be a replacement that does the same work.
	repeats := func(s metadata.Stage) bool { return slices.Contains(gone, s.Module) }
	if slices.ContainsFunc(stages[next:], repeats) || own && !l.FailedIn(stages[next]) {
		return 0, ErrChanged
	}
	return next, nil
}

// Covers reports whether every stage of want has an equal one in have.
func Covers(have, want []metadata.Stage) bool {
	return !slices.ContainsFunc(want, func(w metadata.Stage) bool {
		return !slices.ContainsFunc(have, func(h metadata.Stage) bool { return fingerprint(h) == fingerprint(w) })
	})
}
