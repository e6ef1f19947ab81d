package admin

import (
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// A follower that has just started reports no lag, because it does not know the end of its partition.
func TestADerivationHasNotCaughtUpWhileItsTailHasNoLeader(t *testing.T) {
	for led, want := range map[int32]api.DerivationProgress{0: {NextOffset: 4, Lag: 1}, 1: {NextOffset: 5}} {
		info := api.Derivation{Progress: []api.DerivationProgress{{NextOffset: 5}}}
		if addTail(&info, &metadata.Shuffle{}, 1, led, []api.DerivationProgress{{}}); info.Progress[0] != want {
			t.Errorf("with %d leaders, the progress is %+v, want %+v", led, info.Progress[0], want)
		}
	}
}
