package pipeline

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
)

func TestEachRecordHasOneOutcome(t *testing.T) {
	const filtered, stored, dead, rejected, failed = OutcomeFiltered, OutcomeStored, OutcomeDeadLettered, OutcomeRejected, OutcomeFailed
	f := newFixture(t, nil)
	for _, c := range []struct {
		place             abi.Place
		policy            abi.OnError
		want              []Outcome
		discarded, paused int
	}{
		{abi.PlaceWrite, abi.OnErrorReject, []Outcome{stored, filtered, stored, rejected, failed, failed}, 0, 0},
		{abi.PlaceWrite, abi.OnErrorDrop, []Outcome{stored, filtered, stored, rejected, failed, failed}, 2, 0},
		{abi.PlaceDerivation, abi.OnErrorDrop, []Outcome{stored, filtered, stored, rejected, failed, failed}, 3, 0},
		{abi.PlaceDerivation, abi.OnErrorSkip, []Outcome{stored, filtered, stored, rejected, stored, stored}, 1, 0},
		{abi.PlaceDerivation, abi.OnErrorDeadLetter, []Outcome{stored, filtered, stored, dead, dead, dead}, 0, 0},
		{abi.PlaceDerivation, abi.OnErrorPause, []Outcome{stored, filtered, stored, rejected, failed, failed}, 0, 3},
	} {
		// The last record is routed by the first stage and fails in the second.
		r := mustRun(t, f.compile(t, c.place, f.commands(2, c.policy)...), input("kk", "kd", "xk", "kr", "bk", "cb"))
		discarded, paused := 0, 0
		for _, fault := range r.Faults {
			if fault.Discarded {
				discarded++
			}
			if fault.Paused {
				paused++
			}
		}
		if !slices.Equal(r.outcomes, c.want) || discarded != c.discarded || paused != c.paused {
			t.Errorf("%s, %s: outcomes %v with %d discarded and %d paused", c.place, c.policy, r.outcomes, discarded, paused)
		}
	}
}
