package broker

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// TestManyVersionsAtOnce: a derivation takes many versions at once, also while a partition of its source is damaged, and
// the last of them derives.
func TestManyVersionsAtOnce(t *testing.T) {
	b := start(t, Options{})
	b.derivations.DerivationWait = time.Hour // however slow the machine is
	stages := pushCommands(t, b)
	makeTopic(t, b, "source", 2)
	makeTopic(t, b, "derived", 1)
	defer move(t, b, "source", 1, catalog.Place{Damage: errcode.New(errcode.StorageFailed, "damaged")})()
	var all sync.WaitGroup
	for i := range metadata.MaxRetiredDerivations + 4 {
		stage := stages[0]
		stage.Config = fmt.Appendf(nil, `{"version":%d}`, i)
		all.Go(func() {
			spec := api.DerivationSpec{Topic: "source", Output: "derived", Stages: []api.Stage{stage}}
			if _, _, err := b.PutDerivation(t.Context(), "d", spec, nil); err != nil {
				t.Errorf("version %d: %v", i, err)
			}
		})
	}
	all.Wait()
	put(t, b, "source", 0, "k")
	await(t, b, "derived", 0, "k")
}
