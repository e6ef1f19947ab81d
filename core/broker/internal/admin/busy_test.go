package admin_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// TestManyVersionsAtOnce: a derivation takes many versions at once, also while a partition of its source is damaged, and
// the last of them derives.
func TestManyVersionsAtOnce(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	b.Parts.Derivations.DerivationWait = time.Hour // however slow the machine is
	stages := brokertest.PushCommands(t, b)
	brokertest.MakeTopic(t, b, "source", 2)
	brokertest.MakeTopic(t, b, "derived", 1)
	defer brokertest.Move(t, b, "source", 1, catalog.Place{Damage: errcode.New(errcode.StorageFailed, "damaged")})()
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
	brokertest.Put(t, b, "source", 0, "k")
	brokertest.Await(t, b, "derived", 0, "k")
}
